import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import type { SwarmEvent } from '../../../protocol/effects.ts'
import { EndCause } from '../../../protocol/messages/messages.ts'
import { finish, result } from '../../../protocol/requester/_messages.ts'
import { JOB } from '../../../protocol/requester/_script.ts'
import { CHANNEL, Payer } from '../../../protocol/requester/payment/_paying.ts'
import { DAY_MS } from '../../core/text/duration.ts'
import { MeasuredProviders } from '../measuring/measured-providers.ts'
import { Trust } from './trust.ts'

const usd = (micro: number) => ({ micro, currency: 'USD' })

/** A requester whose job has run at `p1` for 100 s, which costs 0.10 USD. */
function paying(t: ExecutionContext) {
  const dir = mkdtempSync(join(tmpdir(), 'swarm-trust-'))
  t.teardown(() => rmSync(dir, { recursive: true }))
  const file = join(dir, 'trust.json')
  const payer = new Payer(CHANNEL)
  const now = (): number => payer.wallMs
  let listener = (_: SwarmEvent): void => {}
  const emit = (event: SwarmEvent): void => listener(event)
  const subscribe = (next: typeof listener) => {
    listener = next
    return () => {}
  }
  const measured = new MeasuredProviders({
    file: join(dir, 'measured.json'),
    areStrangers: false,
    find: async () => [],
    now,
    emit,
    connect: async () => await Promise.reject(new Error('busy'))
  })
  const open = (): Trust =>
    new Trust({
      file,
      now,
      measured,
      measureGpus: true,
      events: { emit, subscribe },
      stateOf: () => ({ requester: payer.state }),
      report: (report) => void payer.report(report)
    })
  const trust = open()
  payer.running(['p1']).work(100)
  emit({ event: 'payment:signed' })
  const end = (cause: EndCause, micro = 100_000): void => {
    payer.receive('p1', finish(payer, cause)).receipt(micro).receive('p1', result(payer, cause))
    payer.report({ type: 'resultFetched', job: JOB, attempt: 1, missing: [] })
    t.is(payer.job().state, 'ended')
    emit({ event: 'job:ended' })
  }
  /** Also restarts the node's part. */
  const after = (days: number) => {
    payer.wallMs += days * DAY_MS
    return open().view().providers[0]
  }
  return { file, payer, trust, measured, open, emit, end, after }
}

for (const cause of [EndCause.succeeded, EndCause.stopped])
  test(`a job that ${cause} raises the allowance by half of its cost, once`, (t) => {
    const { payer, end, after } = paying(t)
    end(cause)
    t.deepEqual(payer.state.trust?.ceilingsMicro, { p1: 1_150_000 })
    t.like(after(0), { paidMicro: 100_000, allowanceMicro: 1_050_000, leftMicro: 1_050_000 })
  })

for (const cause of [EndCause.failed, EndCause.providerLost])
  test(`the outcome ${cause} uses up the allowance for a day, whatever the receipt says`, (t) => {
    const { end, after } = paying(t)
    end(cause)
    t.like(after(0.9), { allowanceMicro: 1_000_000, leftMicro: 900_000, violation: undefined })
    t.like(after(0.1), { allowanceMicro: 1_000_000, leftMicro: 1_000_000 })
  })

test('a job that its allowance stops earns trust only on the next day', (t) => {
  const { payer, end, after } = paying(t)
  t.regex(payer.work(2_000).job().unpaid ?? '', /swarm trust p1/)
  end(EndCause.stopped, 940_000)
  t.like(after(0), { allowanceMicro: 1_000_000, leftMicro: 60_000 })
  t.like(after(1), { allowanceMicro: 1_470_000, leftMicro: 1_470_000 })
})

for (const [kind, event] of Object.entries({
  'double-lease': { event: 'promise:broken' },
  'false-gpu': { event: 'provider:measured', verdict: 'slow' },
  'wrong-result': { event: 'provider:wrong' }
}))
  test(`${kind} removes history and override, and the provider is a newcomer after three days`, (t) => {
    const { payer, trust, emit, end, after } = paying(t)
    end(EndCause.succeeded)
    trust.set({ peer: 'p1', allowance: usd(9_000_000) })
    trust.set({ peer: 'p2', allowance: usd(9_000_000) })
    emit({ ...event, peer: 'p1' })
    t.like(payer.state.trust, { ceilingsMicro: { p1: 0, p2: 9_000_000 }, proven: ['p2'] })
    t.like(after(2), { leftMicro: 0, violation: { kind } })
    t.like(after(1), { goodMicro: 0, leftMicro: 1_000_000 })
    after(11)
    t.is(payer.state.trust?.proven, undefined)
  })

test('a violation stops the running job, which earns nothing', (t) => {
  const { payer, measured, end, after } = paying(t)
  measured.foundWrong('p1')
  t.true(payer.work(22).job().stopAsked)
  end(EndCause.succeeded)
  t.like(after(3), { goodMicro: 0 })
})

test('a busy GPU is no violation, and a provider that was never paid cannot shut out newcomers', (t) => {
  const { payer, emit } = paying(t)
  emit({ event: 'provider:measured', verdict: 'busy', peer: 'p1' })
  emit({ event: 'provider:measured', verdict: 'slow', peer: 'p2' })
  t.like(payer.state.trust, { ceilingsMicro: { p1: 1_000_000, p2: 0 }, proven: undefined })
})

test('trust in one currency is none in another', (t) => {
  const { payer, trust, end } = paying(t)
  end(EndCause.succeeded)
  payer.report({ type: 'wallet', wallet: { chain: 'local', currency: 'TEST', address: '0xme' } })
  t.deepEqual(trust.view().providers, [])
  t.throws(() => trust.set({ peer: 'p1', allowance: usd(1) }), { message: /pays in TEST/ })
})

test('a journal that has lost the payments does not enlarge the allowance', (t) => {
  const { payer, end, after } = paying(t)
  end(EndCause.succeeded)
  payer.state = new Payer(CHANNEL).state
  t.like(after(0), { paidMicro: 0, leftMicro: 1_050_000 })
})

test('a damaged file is an error', (t) => {
  const { file, open } = paying(t)
  const text = readFileSync(file, 'utf8')
  for (const damaged of ['', text.slice(0, 50), text.replace('goodMicro', 'gooDMicro')]) {
    writeFileSync(file, damaged)
    t.throws(open, { message: /trust.json is damaged/ })
  }
})

test('if the file cannot be written, an override fails and a violation still counts', (t) => {
  const { file, trust, measured } = paying(t)
  rmSync(file)
  mkdirSync(file)
  t.throws(() => trust.set({ peer: 'p1', allowance: usd(9_000_000) }))
  t.like(trust.view().providers, [{ allowanceMicro: 1_000_000 }])
  measured.foundWrong('p1')
  t.like(trust.view().providers, [{ allowanceMicro: 0 }])
})
