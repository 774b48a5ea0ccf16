import { setTimeout as delay } from 'node:timers/promises'
import test from 'ava'
import type { SwarmEvent } from '../../../../protocol/effects.ts'
import type { Report } from '../../../../protocol/inputs.ts'
import { EndCause } from '../../../../protocol/messages/messages.ts'
import { strictError } from '../../environment/check/findings.ts'
import { LayerError, LayerErrorCode } from '../../environment/errors.ts'
import { RayError, RayErrorCode } from '../../runtime/errors.ts'
import { LeaseReports } from './reports.ts'

/** The reports of a lease, under a clock that only `pass` moves. */
function testReports(holdEndMs = 0) {
  const sent: Report[] = []
  const events: SwarmEvent[] = []
  const stopping = new AbortController()
  let now = 0
  const reports = new LeaseReports({
    effect: { lease: 'j-1/2', job: 'j-1', attempt: 2, epoch: 7 },
    signal: stopping.signal,
    holdEndMs,
    clock: { monoMs: () => now, wallMs: () => now },
    report: (report) => void sent.push(report),
    emit: (event) => void events.push(event)
  })
  const pass = (ms: number): void => {
    now += ms
  }
  return { reports, sent, events, stopping, pass }
}

test('reports contain lease and epoch, and after the first failure only `stopped` follows', (t) => {
  const { reports, sent } = testReports()
  reports.send({ type: 'workReady' })
  reports.fail(EndCause.preparing, new Error('no route\nline 1\nline 2'))
  reports.fail(EndCause.runtimeFailed, new Error('again'))
  reports.send({ type: 'headListening' })
  reports.stopped({ output: undefined, log: undefined })
  const of = { lease: 'j-1/2', epoch: 7 }
  t.deepEqual(sent, [
    { type: 'workReady', ...of },
    { type: 'workFailed', ...of, cause: EndCause.preparing, detail: 'no route', lastLines: ['line 1', 'line 2'] },
    { type: 'stopped', ...of, output: undefined, log: undefined }
  ])
})

test('a failed installation is reported with its code, and with what it concerns', (t) => {
  const missing = (message: string) => new LayerError(LayerErrorCode.missing, message)
  for (const [error, expected] of [
    [missing('no torch==2.13.0+cu126 in the index'), { reasonCode: 'packages', diagnosis: { isTorchBuild: true } }],
    [missing('no torch==2.13.0 in the index'), { reasonCode: 'packages', diagnosis: undefined }],
    [missing('no six in the index\nfetched torch==2.13.0+cu126'), { reasonCode: 'packages', diagnosis: undefined }],
    [strictError(['no a', 'no b']), { reasonCode: 'strict', diagnosis: { differences: ['no a', 'no b'] } }]
  ] as const) {
    const { reports, sent } = testReports()
    reports.fail(EndCause.environmentFailed, error)
    t.like(sent, [expected])
  }
})

test('once the work is to stop, only `stopped` is reported', (t) => {
  const { reports, sent, stopping } = testReports()
  stopping.abort()
  reports.send({ type: 'workReady' })
  reports.fail(EndCause.preparing, new Error('aborted'))
  reports.stopped({ output: undefined, log: undefined })
  t.deepEqual(
    sent.map(({ type }) => type),
    ['stopped']
  )
})

test('a failure of watched work is reported, and Ray’s own error decides the cause if memory ran out', async (t) => {
  const { reports, sent } = testReports()
  const work = Promise.reject(new RayError(RayErrorCode.outOfMemory, 'killed'))
  reports.watch(work, EndCause.runtimeFailed)
  await t.throwsAsync(work)
  t.like(sent, [{ type: 'workFailed', cause: EndCause.outOfMemory, detail: 'killed' }])
})

test('if Ray dies while it starts, the cause allows the provider to try again', async (t) => {
  const { reports, sent } = testReports()
  const work = Promise.reject(new RayError(RayErrorCode.died, 'the Ray node exited: raylet ended'))
  reports.watch(work, EndCause.runtimeFailed)
  await t.throwsAsync(work)
  t.like(sent, [{ type: 'workFailed', cause: EndCause.notStarted }])
})

test('the duration of a step is written to the event log only if it succeeds', async (t) => {
  const { reports, events, pass } = testReports()
  t.is(await reports.timeStep('archive', async () => Promise.resolve(pass(5)).then(() => 'done')), 'done')
  await t.throwsAsync(reports.timeStep('pack', async () => await Promise.reject(new Error('no'))))
  t.deepEqual(events, [{ event: 'span', job: 'j-1', attempt: 2, epoch: 7, step: 'archive', startMono: 0, ms: 5 }])
})

test('an end that is held back counts only if the lease does not stop meanwhile', async (t) => {
  const outcome = { cause: EndCause.succeeded, exitCode: 0, signal: '', peer: 'me', detail: '', lastLines: [] }
  const running = testReports(1)
  const stopped = testReports(1)
  for (const { reports } of [running, stopped]) {
    reports.send({ type: 'programExited', outcome })
    reports.fail(EndCause.runtimeFailed, new Error('Ray died'))
  }
  stopped.stopping.abort()
  await delay(1)
  t.like(running.sent, [{ type: 'programExited' }, { type: 'workFailed' }])
  t.deepEqual(stopped.sent, [])
})
