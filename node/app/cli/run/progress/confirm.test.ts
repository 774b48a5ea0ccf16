import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import type { ApiClient } from '../../../http/client.ts'
import type { JobView } from '../../../../jobs/job.ts'
import { AcceptedProviders } from './accepted-providers.ts'
import { createConfirmer } from './confirm.ts'

/** A job whose plans cost `prices`, one each attempt. While the user thinks about the first, the last one replaces it. */
async function answersOf(reply: boolean, ...prices: Array<number | object[] | { event: string }>) {
  let attempt = 1
  const asked: number[] = []
  const sent: Array<{ attempt: number; accept: boolean }> = []
  const view = () => ({ phase: 'planned', attempt }) as JobView
  const client = {
    jobs: {
      ':job': {
        $get: async () => Response.json(view()),
        confirm: {
          $post: async ({ json: { accept } }: { json: { accept: boolean } }) => {
            sent.push({ attempt, accept })
            return Response.json(view())
          }
        }
      }
    }
  } as unknown as ApiClient
  const confirm = createConfirmer(client, { line: () => {} } as never, 'j-1', async () => {
    asked.push(attempt)
    attempt = prices.length
    return reply
  })
  for (const [at, price] of prices.entries()) {
    const plan = typeof price === 'number' ? [{ role: 'member', priceMicroPerGpuHour: price }] : price
    const event = { attempt: at + 1, ...(Array.isArray(plan) ? { event: 'job:planned', plan } : plan) }
    attempt = Math.max(attempt, at + 1)
    await confirm(event as never, view(), new AbortController().signal)
  }
  return { asked, sent }
}

test('a yes counts for the plan that was shown, and a dearer one that has replaced it is asked about', async (t) => {
  t.deepEqual(await answersOf(true, 100), { asked: [1], sent: [{ attempt: 1, accept: true }] })
  t.deepEqual(await answersOf(true, 100, 9_000), { asked: [1, 2], sent: [{ attempt: 2, accept: true }] })
  t.deepEqual(await answersOf(true, 100, 9_000, 90), { asked: [1], sent: [{ attempt: 3, accept: true }] })
})

test('who agrees while the providers are busy is not asked again when one of them calls', async (t) => {
  for (const reply of [true, false]) {
    const questions: string[] = []
    const view = {
      phase: 'waiting',
      attempt: 1,
      waiting: { busy: 1, calls: 1, why: '' }
    } as JobView
    const planned = { ...view, phase: 'planned', attempt: 2 } as JobView
    const $post = async () => Response.json(planned)
    const job = { $get: async () => Response.json(planned), confirm: { $post } }
    const client = { jobs: { ':job': job } } as unknown as ApiClient
    const confirm = createConfirmer(client, { line: () => {} } as never, 'j-1', async (_, question) => {
      questions.push(question)
      return reply
    })
    const { signal } = new AbortController()
    for (let round = 0; round < 2; round++) await confirm({ event: 'job:waiting', attempt: 1 } as never, view, signal)
    await confirm({ event: 'job:planned', attempt: 2, plan: [] } as never, planned, signal)
    t.is(questions.length, reply ? 1 : 2)
  }
})

test('a no ends the job, whichever plan it has by now', async (t) => {
  t.deepEqual((await answersOf(false, 100, 90)).sent[0], { attempt: 2, accept: false })
})

test('a yes to credits is no yes to money', async (t) => {
  const paid = { role: 'member', priceMicroPerGpuHour: 1, payment: { currency: 'USD' } }
  t.deepEqual((await answersOf(true, 100, [paid])).asked, [1, 2])
  t.deepEqual((await answersOf(true, 100, [{ ...paid, role: 'spare' }])).asked, [1, 2])
  t.deepEqual((await answersOf(true, [paid], [paid])).asked, [1])
  t.deepEqual((await answersOf(true, [paid], 0)).asked, [1])
})

const FRIEND = { role: 'member', relation: 'friend', priceMicroPerGpuHour: 0, versions: {} }
const STARTED = { event: 'job:started' }
const STRANGER = { ...FRIEND, relation: 'stranger' }
const WEAK = { versions: { sandbox: 'process', lacks: 'network' } }

const PLANS: Record<string, [plan: object[], isAsked: boolean]> = {
  "a friend's machine": [[FRIEND], false],
  'her own machine, whatever its sandbox': [[{ ...FRIEND, relation: 'mine', ...WEAK }], false],
  'a member of her private network': [[{ ...STRANGER, isNetworkMember: true }], false],
  'a stranger': [[STRANGER], true],
  'a stranger who may replace a friend': [[FRIEND, { ...STRANGER, role: 'reserve' }], true],
  'a provider of unknown relation': [[{ ...FRIEND, relation: undefined }], true],
  credits: [[{ ...FRIEND, priceMicroPerGpuHour: 1 }], true],
  'a paid spare': [[FRIEND, { ...FRIEND, role: 'spare', priceMicroPerGpuHour: 1, payment: {} }], true],
  "a friend's weak sandbox": [[{ ...FRIEND, ...WEAK }], true]
}

for (const [title, [plan, isAsked]] of Object.entries(PLANS))
  test(`${isAsked ? 'a' : 'no'} question for ${title}`, async (t) => {
    t.deepEqual(await answersOf(true, plan), { asked: isAsked ? [1] : [], sent: [{ attempt: 1, accept: true }] })
  })

test('after a start without a question, a restart waits for an answer only if it costs something', async (t) => {
  t.deepEqual((await answersOf(true, [FRIEND], STARTED, [{ ...FRIEND, priceMicroPerGpuHour: 1 }])).asked, [3])
  t.deepEqual((await answersOf(true, [FRIEND], STARTED, [STRANGER])).asked, [])
  t.deepEqual((await answersOf(true, [FRIEND], STARTED, [{ ...FRIEND, ...WEAK }])).asked, [])
})

test('until the job has started, every plan is judged like the first', async (t) => {
  t.deepEqual((await answersOf(true, [FRIEND], [FRIEND, { ...STRANGER, role: 'spare' }])).asked, [2])
})

test('a free start needs a yes if autoscaling may add providers that charge', async (t) => {
  const growing = (highestCost: object[]) => ({ event: 'job:planned', plan: [FRIEND], range: { highestCost } })
  t.deepEqual((await answersOf(true, growing([{ currency: 'USD', microPerHour: 1 }]))).asked, [1])
  t.deepEqual((await answersOf(true, growing([]))).asked, [])
})

for (const [title, plan, ownsJob, expected] of [
  ['`job wait` confirms a free plan', FRIEND, false, ['confirm']],
  ['`job wait` leaves a job that needs an answer', STRANGER, false, ['the plan was not confirmed']],
  ['`run` cancels a job that needs an answer', STRANGER, true, ['stop', 'the job was not started']]
] as const)
  test(`in the background, ${title}`, async (t) => {
    const happened: string[] = []
    const view = { phase: 'planned', attempt: 1 } as JobView
    const route = (name: string) => ({ $post: async () => Response.json(happened.push(name)) })
    const routes = { $get: async () => Response.json(view), confirm: route('confirm'), stop: route('stop') }
    const client = { jobs: { ':job': routes } } as unknown as ApiClient
    const confirm = createConfirmer(client, {} as never, 'j-1', async () => t.fail(), { mayAsk: () => false, ownsJob })
    const event = { event: 'job:planned', attempt: 1, plan: [plan] }
    await confirm(event as never, view, new AbortController().signal).catch((error: Error) =>
      happened.push(error.message.replace(/,.*/, ''))
    )
    t.deepEqual(happened, [...expected])
  })

test('a provider, token or pool without the paths is asked about once, and never in a testnet', async (t) => {
  const dataDir = mkdtempSync(join(tmpdir(), 'swarm-confirm-'))
  t.teardown(() => rmSync(dataDir, { recursive: true }))
  const view = { phase: 'planned', attempt: 1 } as JobView
  const answer = (body: object) => async () => Response.json(body)
  const isAsked = async (row: object, network = 'lab', reply = true): Promise<boolean> => {
    const client = {
      jobs: { ':job': { $get: answer(view), confirm: { $post: answer(view) } } },
      people: { tokens: { $get: answer({ tokens: [{ id: 't', machines: [{ peer: 'pod-1' }, { peer: 'pod-2' }] }] }) } },
      status: { $get: answer({ network }) }
    } as unknown as ApiClient
    let questions = 0
    const options = { acceptedProviders: new AcceptedProviders(client, dataDir) }
    const confirm = createConfirmer(client, {} as never, 'j-1', async () => ++questions > 0 && reply, options)
    const free = { role: 'member', relation: 'mine', priceMicroPerGpuHour: 0, name: 'box', versions: {} }
    const plan = [{ ...free, lacksPaths: true, ...row }]
    await confirm({ event: 'job:planned', attempt: 1, plan } as never, view, new AbortController().signal)
    return questions > 0
  }
  t.false(await isAsked({ peer: 'a' }, 'testnet-1'))
  t.true(await isAsked({ peer: 'a' }, 'lab', false))
  for (const [first, second] of [
    [{ peer: 'a' }, { peer: 'a' }],
    [{ peer: 'pod-1' }, { peer: 'pod-2' }],
    [
      { peer: 'node-1', pool: 'p' },
      { peer: 'node-2', pool: 'p' }
    ]
  ] as const)
    t.deepEqual([await isAsked(first), await isAsked(second)], [true, false])
})
