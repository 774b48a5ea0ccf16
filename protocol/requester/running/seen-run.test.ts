import test from 'ava'
import { NORMAL_SPREAD, type SeenRun } from '../../market/speeds.ts'
import { EndCause, type SpeedNote } from '../../messages/messages.ts'
import { leaseEnd, result } from '../_messages.ts'
import { bidOf, JOB, Script, signed, specOf, submitOf } from '../_script.ts'
import { seenRun } from './seen-run.ts'

const progress = (number: number, step: number) =>
  ({ type: 'progress', job: 'j-0123456789abcdef', attempt: 1, epoch: 7, number, metrics: {}, step }) as const
const family = 'resnet'

test('steps that the program reported become a speed, which goes with the signature under the receipt', (t) => {
  const script = new Script().running(['p1'], specOf({}, { family }))
  // The first seconds count for nothing: programs load their data then.
  script.pass(30_000).receive('p1', progress(1, 100)).pass(10_000).receive('p1', progress(2, 150))
  script.receive('p1', leaseEnd(script, 'p1', {}, {}))
  const [ack] = script.sent('leaseEndAck')
  const { from, body } = ack?.body.signature?.body.speed ?? {}
  t.is(from, 'me')
  t.like(body, { provider: 'p1', family, gpus: 1, stepsPerSecond: 5 })
})

test('a job without a family, steps or enough time says nothing about speed', (t) => {
  const seen = (needs: { family?: string }, steps: number[], everyMs = 10_000) => {
    const script = new Script().running(['p1'], specOf({}, needs))
    for (const [at, step] of steps.entries()) script.pass(everyMs).receive('p1', progress(at + 1, step))
    return seenRun(script.job(), script.state.progress[script.job().job])
  }
  t.is(seen({ family }, [1, 2])?.stepsPerSecond, 0.1)
  t.is(seen({}, [1, 2]), undefined)
  t.is(seen({ family }, [0, 0]), undefined)
  t.is(seen({ family }, [1, 2], 1_000), undefined)
})

test('a requester that was away when the program ended learns the speed from before, and the time from the receipt', (t) => {
  const script = new Script().running(['p1'], specOf({}, { family }))
  script.receive('p1', progress(1, 100)).pass(10_000).receive('p1', progress(2, 150))
  // The laptop sleeps for ten hours. Its monotonic clock stands still.
  script.wallMs += 36_000_000
  script.receive('p1', { ...result(script), lastReport: { number: 9, metrics: {}, step: 4_500 } })
  script.report({ type: 'resultFetched', job: JOB, attempt: 1, missing: [] })
  const seen = () => seenRun(script.job(), script.state.progress[JOB])
  t.is(seen()?.runMs, undefined, 'the receipt has not come yet')
  script.receive('p1', leaseEnd(script, 'p1', {}, { endedAt: 900_000 }))
  t.like(seen(), { stepsPerSecond: 5, runMs: 900_000 })
  t.is(script.sent('leaseEndAck')[0]?.body.signature?.body.speed?.body.stepsPerSecond, 5)
})

test('a provider does not seem faster than the time that it bills', (t) => {
  const script = new Script().running(['p1'], specOf({}, { family })).pass(60_000)
  script
    .receive('p1', leaseEnd(script, 'p1', {}, { endedAt: 1, unitMs: 60_000, signedUnitMs: 60_000 }))
    .receive('p1', result(script))
  script.report({ type: 'resultFetched', job: JOB, attempt: 1, missing: [] })
  t.is(seenRun(script.job(), undefined)?.runMs, 60_000)
})

test('earlier runs and what others wrote decide between providers of equal price', (t) => {
  const spec = specOf({}, { family })
  const firstOf = (
    runs: SeenRun[],
    notes: Record<string, Array<[by: string, note: SpeedNote]>> = {},
    onlyProved = false
  ) => {
    const script = new Script({ onlyProved })
      .report({ type: 'pastRuns', runs })
      .input(submitOf(spec))
      .candidates(['a', 'b', 'c'])
    for (const peer of ['a', 'b', 'c'])
      script.receive(peer, bidOf({ name: peer, speeds: (notes[peer] ?? []).map(([by, note]) => signed(by, note)) }))
    return script.job().plan[0]?.peer
  }
  const run = (provider: string, stepsPerSecond: number) => ({ family, gpu: '', gpus: 1, provider, stepsPerSecond })
  for (const quick of ['a', 'b', 'c'])
    t.is(firstOf(['a', 'b', 'c'].map((peer) => run(peer, peer === quick ? 3 : 1))), quick)
  const note = (provider: string, stepsPerSecond: number): SpeedNote => ({
    type: 'speedNote',
    ...run(provider, stepsPerSecond)
  })
  const told = (quick: string) =>
    Object.fromEntries(['a', 'b', 'c'].map((peer) => [peer, [['x', note(peer, peer === quick ? 3 : 1)]]])) as Record<
      string,
      Array<[string, SpeedNote]>
    >
  for (const quick of ['a', 'b', 'c']) t.is(firstOf([], told(quick)), quick)
  // Among strangers no note counts, nobody's own word does anywhere, and neither does a note about somebody else.
  const before = firstOf([])
  for (const quick of ['a', 'b', 'c']) t.is(firstOf([], told(quick), true), before)
  for (const peer of ['a', 'b', 'c']) {
    t.is(firstOf([], { [peer]: [[peer, note(peer, 99)]] }), before)
    t.is(firstOf([], { [peer]: [['x', note('other', 99)]] }), before)
  }
})

test('how far an expected time was off is measured with the spread that its range was made with', (t) => {
  // Earlier expectations were twice as far off as they should have been, so ranges are twice as wide now.
  const runs = Array.from({ length: 40 }, (): SeenRun => {
    return { family, gpu: '', gpus: 1, provider: 'p1', runMs: 100_000, surprise: 2 * NORMAL_SPREAD }
  })
  const script = new Script().report({ type: 'pastRuns', runs }).running(['p1'], specOf({}, { family }))
  const [row] = script.job().plan
  const { expected } = row ?? {}
  if (row === undefined || expected === undefined) return t.fail('no expected time')
  t.is(expected.spread, 2 * NORMAL_SPREAD)
  // The run takes the longest time of its range.
  script.monoMs += expected.mostMs
  script.wallMs += expected.mostMs
  script.receive('p1', leaseEnd(script, 'p1', {}, { endedAt: expected.mostMs }))
  script.receive('p1', result(script, EndCause.succeeded))
  script.report({ type: 'resultFetched', job: JOB, attempt: 1, missing: [] })
  const { surprise = 0 } = seenRun(script.job(), undefined) ?? {}
  t.true(Math.abs(surprise - 2 * NORMAL_SPREAD) < 0.01, String(surprise))
  const { spread: _, ...older } = expected
  const job = { ...script.job(), plan: [{ ...row, expected: older }] }
  t.is(seenRun(job, undefined)?.surprise, undefined, 'a stored plan may lack its spread')
})
