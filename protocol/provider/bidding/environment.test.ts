import test from 'ava'
import type { JobOffer } from '../../messages/messages.ts'
import { Bench } from '../_bench.ts'
import { commitOf, JOB, NEEDS, peers, REQUESTER, SETTINGS } from '../_fixtures.ts'
import { Net } from '../_net.ts'
import { ASSUMED_BUILD_MS, MAX_REQUIREMENTS_BYTES } from '../demands.ts'

const [a, b, c] = peers as [string, string, string]

const requirements = '12'.repeat(32)
const asked = { ...NEEDS, requirements }
const about = { job: JOB, attempt: 1, name: 'train', addrs: [], trace: 't-1', oneIn: 0 }
const offer: JobOffer = { type: 'jobOffer', ...about, needs: asked }
const builder = { ...SETTINGS, builds: true }

test('a provider that builds no environments refuses the offer; one that does bids with the time that the build takes', (t) => {
  const [no] = new Bench().hear(REQUESTER, offer).sent('refusal')
  t.like(no?.body, { code: 'environment', field: 'requirements', have: 'builds none', final: true })
  const waitOf = (offered: typeof SETTINGS): number | undefined =>
    new Bench(undefined, offered).hear(REQUESTER, offer).sent('bid')[0]?.body.startWaitMs
  t.is(waitOf(builder), ASSUMED_BUILD_MS)
  t.is(waitOf({ ...builder, buildMs: 7_000, environments: ['ff'.repeat(32)] }), 7_000)
  t.is(waitOf({ ...builder, buildMs: 7_000, environments: [requirements] }), 0)
  const plain = new Bench(undefined, { ...builder, buildMs: 7_000 })
    .hear(REQUESTER, { ...offer, needs: NEEDS })
    .sent('bid')
  t.is(plain[0]?.body.startWaitMs, 0, 'a job without requirements does not wait')
})

const PRIVATE_INDEX_CASES = [
  { who: 'a stranger', answer: 'a private index' },
  { who: 'a stranger without requirements', needs: NEEDS, answer: 'bid' },
  { who: 'a friend', friends: [REQUESTER], answer: 'bid' },
  { who: 'a member of a private network', isPrivate: true, answer: 'bid' }
]

for (const { who, needs = asked, friends = [], isPrivate = false, answer } of PRIVATE_INDEX_CASES)
  test(`a provider with a private package index answers ${who} with "${answer}"`, (t) => {
    const bench = new Bench(undefined, { ...builder, allow: ['*'], friends, hasPrivateIndex: true })
    bench.report({ type: 'paymentPolicy', monthlyLimit: undefined, isPrivate })
    bench.hear(REQUESTER, { ...offer, needs })
    t.is(bench.sent('bid').length > 0 ? 'bid' : bench.sent('refusal')[0]?.body.have, answer)
  })

test('an Award is refused for the same reason, and a Commit with another file than its Award is refused', (t) => {
  const refused = new Bench().hear(REQUESTER, {
    type: 'award',
    job: JOB,
    attempt: 1,
    name: 'train',
    needs: asked,
    priceMicroPerGpuHour: 3_600_000,
    archive: { sha256: 'ab'.repeat(32), sizeBytes: 1000 },
    trace: 't-1'
  })
  t.is(refused.sent('refusal')[0]?.body.code, 'environment')
  const answer = (file: { sha256: string; sizeBytes: number } | undefined) => {
    const bench = new Bench(undefined, builder)
    const grant = bench.granted({ needs: asked })
    return bench.hear(REQUESTER, commitOf([grant], { requirements: file }))
  }
  for (const file of [
    undefined,
    { sha256: 'ff'.repeat(32), sizeBytes: 10 },
    { sha256: requirements, sizeBytes: MAX_REQUIREMENTS_BYTES + 1 }
  ])
    t.like(answer(file).sent('refusal')[0]?.body, { of: 'commit', code: 'bad-request', field: 'requirements' })
  t.is(answer({ sha256: requirements, sizeBytes: 10 }).sent('lease').length, 1)
  const unasked = new Bench(undefined, builder)
  const grant = unasked.granted()
  const file = { sha256: requirements, sizeBytes: 10 }
  t.is(
    unasked.hear(REQUESTER, commitOf([grant], { requirements: file })).sent('refusal')[0]?.body.field,
    'requirements'
  )
})

for (const failing of [a, b, c])
  test(`an environment that nobody can build ends the attempt with that cause, whoever notices it first (${failing === b ? 'the lead' : `member ${failing}`})`, (t) => {
    const net = new Net(3)
    net.withhold = (effect, node) => effect.type === 'startWork' && node === failing
    net.form()
    const detail = "requirements, line 2: 'nosuch==1': there is no such package"
    const { lease, epoch } = net.node(failing).about()
    net.report(failing, { type: 'workFailed', lease, epoch, cause: 'environment-failed', detail, lastLines: [] })
    net.wait(5_000)
    t.like(net.last('finish', b).outcome, { cause: 'environment-failed', peer: failing, detail })
    t.deepEqual(net.phases(), ['ended', 'ended', 'ended'])
    t.is(net.did('startProgram').length, 0)
    t.true(
      net.sent.every(({ body }) => body.type !== 'leaseEnd' || body.receipt === undefined),
      'unbilled'
    )
  })
