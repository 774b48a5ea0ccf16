import test from 'ava'
import { EndCause, RefusalCode } from '../messages/messages.ts'
import { leaseEnd, refusal } from './_messages.ts'
import { bidOf, Script, specOf, submitOf } from './_script.ts'

const patient = specOf({ waitMs: 600_000 })

/** Passes time in which nobody answers, until the job does something else. `known` have adverts that fit. */
function nobodyAnswers(script: Script, ms: number, known: string[] = []): Script {
  for (let passedMs = 0; passedMs < ms && script.job().state !== 'ended'; passedMs += 1_000) {
    if (script.job().state === 'offered') script.candidates(known)
    script.pass(1_000)
  }
  return script
}

test('a job that may wait goes on asking while a provider that was busy is away, and uses it when it is back', (t) => {
  const script = new Script().input(submitOf(patient)).candidates(['p1'])
  script.receive('p1', refusal(RefusalCode.busy, { final: false, retryAfterMs: 1_000 })).pass(1_000)
  nobodyAnswers(script, 300_000)
  t.like(script.job(), { failures: 0, outcome: undefined })
  for (let i = 0; i < 100 && script.job().state !== 'offered'; i++) script.pass(1_000)
  script
    .candidates(['p1'])
    .receive('p1', bidOf({ attempt: script.job().attempt }))
    .pass(101)
  t.is(script.job().state, 'awarding')
})

test('so does a job whose Award was refused because another job was faster', (t) => {
  const script = new Script().offered(['p1'], patient)
  script.receive('p1', refusal(RefusalCode.busy, { of: 'award', final: false }))
  t.like(nobodyAnswers(script, 300_000).restart().job(), { failures: 0, outcome: undefined })
})

test('it ends when its time is over, and says what it found last', (t) => {
  const script = new Script().offered(['p1'], patient)
  const startMs = script.wallMs
  script.receive('p1', refusal(RefusalCode.busy, { of: 'award', final: false }))
  nobodyAnswers(script, 700_000)
  t.is(script.job().outcome?.cause, 'no-provider')
  t.regex(script.job().outcome?.detail ?? '', /0 seen/)
  const tookMs = (script.job().endedAt ?? 0) - startMs
  t.true(tookMs >= 600_000 && tookMs < 610_000, `${tookMs}`)
})

test('it does not wait for a provider that cannot run it', (t) => {
  const script = new Script().offered(['p1'], patient).grant('p1').lease('p1')
  script.receive('p1', leaseEnd(script, 'p1', { cause: EndCause.preparing, detail: 'no space is left' }))
  t.regex(nobodyAnswers(script, 60_000).job().outcome?.detail ?? '', /no space is left/)
})

test('it asks a silent provider for as long as there is an advert of it, which may be testing its GPUs', (t) => {
  const script = nobodyAnswers(new Script().input(submitOf(patient)), 300_000, ['p1'])
  t.like(script.job(), { failures: 0, outcome: undefined })
  t.is(nobodyAnswers(script, 100_000).job().outcome?.cause, 'no-provider')
  const hasty = nobodyAnswers(new Script().input(submitOf()), 20_000, ['p1'])
  t.is(hasty.job().outcome?.cause, 'no-provider', 'without --wait')
})

test('without --wait, a job briefly waits for a provider where the last job has just failed', (t) => {
  const waitedMs = (peer: string, retryAfterMs: number): number => {
    const script = new Script().offered(['p1']).grant('p1').lease('p1')
    script.receive('p1', leaseEnd(script, 'p1', { cause: EndCause.preparing }))
    const job = 'second'
    const startMs = nobodyAnswers(script, 60_000).input(submitOf(specOf(), job)).wallMs
    for (let i = 0; i < 600 && script.state.jobs[job]?.state !== 'ended'; i++) {
      const about = { job, attempt: script.state.jobs[job]?.attempt ?? 0 }
      script.report({ type: 'candidates', ...about, peers: [{ peer, name: peer }], seen: 1, matched: 1, failed: [] })
      script.receive(peer, refusal(RefusalCode.busy, { ...about, final: false, retryAfterMs })).pass(100)
    }
    return script.wallMs - startMs
  }
  t.true(Math.abs(waitedMs('p1', 2_000) - 10_000) < 2_000)
  t.true(waitedMs('p2', 2_000) < 2_000, 'another provider')
  t.true(waitedMs('p1', 60_000) < 2_000, 'busy with a long job')
})
