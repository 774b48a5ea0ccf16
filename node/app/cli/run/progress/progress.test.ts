import { mock } from 'node:test'
import test from 'ava'
import type { LogEvent } from '../../../../core/events/events.ts'
import { jobOf } from '../../../http/_samples.ts'
import { type Sink, processOutput } from '../../../terminal/output.ts'
import { createProgress, createReporter } from './progress.ts'
import type { Steps } from '../../../format/steps.ts'

function stage(isTerminal: boolean) {
  const printed: string[] = []
  const steps = { now: (text: string) => printed.push(`now ${text}`), note: (text: string) => printed.push(text) }
  return { printed, show: createReporter(steps as unknown as Steps, { isTerminal } as Sink) }
}

const report = (t: number, step: number, metrics: Record<string, number | null>): LogEvent =>
  ({ event: 'job:progress', t, step, metrics }) as unknown as LogEvent

test('a terminal shows each report as the current activity', (t) => {
  const { printed, show } = stage(true)
  show(report(0, 1, { loss: 0.123456, epoch: 2 }))
  show(report(500, 2, { loss: null }))
  t.deepEqual(printed, ['now step 1  loss 0.1235  epoch 2', 'now step 2  loss NaN'])
})

test('a file gets at most one report in ten seconds, without control characters from the names of metrics', (t) => {
  const { printed, show } = stage(false)
  show(report(0, 1, { 'a\u001b[2J': 1 }))
  show(report(9_999, 2, {}))
  show(report(10_000, 3, {}))
  t.is(printed.length, 2)
  t.false(printed[0]?.includes('\u001b'))
  t.is(printed[1], 'step 3')
})

test('the start of a program says how its providers are connected', (t) => {
  const done: string[] = []
  const steps = { now: () => {}, done: (_: string, text: string) => done.push(text) } as unknown as Steps
  const show = createProgress({ steps, sink: processOutput(false).err, showPlan: false })
  const view = jobOf({ nodes: 3 })
  const event = (name: string, fields = {}): LogEvent => ({
    event: name,
    t: 0,
    mono: 0,
    node: '',
    attempt: 1,
    ...fields
  })
  const start = (): string | undefined => (show(event('job:started'), view), done.at(-1))
  t.regex(start() ?? '', /^the providers are connected;/)
  show(event('network:path', { peer: 'a', other: 'b', kind: 'mapped' }), view)
  show(event('network:path', { peer: 'b', other: 'a', kind: 'mapped' }), view)
  t.regex(start() ?? '', /^the providers are connected directly;/)
  show(event('network:path', { peer: 'c', other: 'a', kind: 'relay', relay: 'r', relayName: 'kelp-puffin' }), view)
  t.regex(start() ?? '', /connected, 1 of 2 pairs relayed by kelp-puffin;/)
  show(event('network:path', { peer: 'b', other: 'a', kind: 'relay', relay: 'r' }), view)
  t.regex(start() ?? '', /connected, relayed by r and kelp-puffin;/)
})

test('a job that waits for a pool prints each cause once, as plain text', (t) => {
  const printed: string[] = []
  const steps = { now: () => {}, note: (text: string) => printed.push(text) } as unknown as Steps
  const show = createProgress({ steps, sink: processOutput(false).err, showPlan: false })
  const pending = { pending: '\x1b[2JUnschedulable' }
  const failed = { starting: 0, problem: 'exceeded quota' }
  for (const change of [{}, { expectedMs: 30_000 }, pending, pending, failed, {}, failed]) {
    const pools = [{ peer: 'p', starting: 2, expectedMs: 40_000, ...change }]
    show({ event: 'job:waiting', t: 0, mono: 0, node: '', busy: 1, calls: 1, pools }, jobOf({ nodes: 2 }))
  }
  t.deepEqual(printed, [
    'a pool is starting 2 providers (a start takes about 40 s)',
    'a pool is starting 2 providers (a start takes about 40 s), pending: Unschedulable',
    'a pool cannot start providers: exceeded quota'
  ])
})

test('a job that waits says why, who calls and for how long, once however often the providers are asked again', (t) => {
  const printed: string[] = []
  const note = (text: string): void => void printed.push(text)
  const steps = { now: () => {}, note, done: (_: string, text: string) => note(text) } as unknown as Steps
  const show = createProgress({ steps, sink: processOutput(false).err, showPlan: false })
  const say = (event: string, fields = {}): void =>
    show({ event, t: 0, mono: 0, node: '', attempt: 2, ...fields }, jobOf({ nodes: 1 }))
  for (let round = 0; round < 3; round++) {
    say('job:waiting', { busy: 7, calls: 5, untilAt: 600_000 })
    say('job:offered')
    say('job:refused', { of: 'jobOffer' })
  }
  t.deepEqual(printed, [
    'all 7 providers are busy; the job is queued and starts when one is free (waiting up to 10 min)'
  ])
  say('job:awarded')
  say('job:offered')
  t.is(printed.length, 2)
})

test("a pipe gets a line whenever a job's place in the queue changes", (t) => {
  const printed: string[] = []
  const steps = { now: () => {}, note: (text: string) => printed.push(text) } as unknown as Steps
  const show = createProgress({ steps, sink: { isTerminal: false } as Sink, showPlan: false })
  for (const place of [2, 2, 3, 2]) {
    const queue = { peer: 'p', resource: 'gpu', jobs: 4, place }
    show({ event: 'job:queue-moved', t: 0, mono: 0, node: '', busy: 1, calls: 1, queue }, jobOf({ nodes: 1 }))
  }
  t.deepEqual(
    printed,
    [2, 3, 2].map((place) => `queued: number ${place} of 4 jobs waiting for GPUs; the only provider that fits is busy`)
  )
})

test('a pipe gets a line when a long build moves on, and each minute while it does not', (t) => {
  const notes = (isTerminal: boolean): string[] => {
    const printed: string[] = []
    let second = 0
    const steps = { now: () => {}, note: (text: string) => printed.push(`${second} ${text}`) } as unknown as Steps
    const show = createProgress({ steps, sink: { isTerminal } as Sink, showPlan: false })
    const tell = (event: string, line = ''): void => show({ event, t: 0, mono: 0, node: '', line }, jobOf({}))
    mock.timers.enable({ apis: ['setInterval'] })
    tell('job:preparing', 'unpacking torch')
    for (second = 1; second < 200; second++) {
      mock.timers.tick(1000)
      if (second === 14) tell('job:preparing', 'installing the project')
      if (second === 100) tell('job:ended')
    }
    mock.timers.reset()
    return printed
  }
  t.deepEqual(notes(false), ['10 unpacking torch', '20 installing the project', '80 installing the project'])
  t.deepEqual(notes(true), [])
})
