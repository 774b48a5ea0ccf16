import test from 'ava'
import { applyStudy, EMPTY_STUDY, type StudyRecord } from '../../../../protocol/tune/study.ts'
import { studyCsv, studyMarkdown } from '../../../workloads/studies/tables.ts'
import { type StudyView, type TrialView, trialView } from '../../../workloads/studies/view.ts'
import type { Sink } from '../../terminal/output.ts'
import { changes, createBoard } from './board.ts'
import { headline, studySummary } from './table.ts'

const colors = new Proxy({}, { get: () => (text: string) => text })
const sink = { colors, width: 80, isTerminal: false } as unknown as Sink

function trialOf(number: number, change: Partial<TrialView> = {}): TrialView {
  const about = { params: { rate: 0.0123456789 }, providers: [], step: 0, reports: [], rungs: [], losses: 0, redone: 0 }
  return { number, phase: 'asked', reason: '', ...about, ...change }
}

function viewOf(trials: TrialView[], change: Partial<StudyView> = {}): StudyView {
  const about = {
    name: 'digits',
    state: 'running' as const,
    reason: '',
    note: '',
    metric: 'loss',
    mode: 'min' as const
  }
  const rest = { searcher: 'tpe', seed: 7, wanted: 12, slots: 3, output: '/tmp/out', openedAt: 0, steps: 0, version: 1 }
  return { ...about, ...rest, trials, ...change }
}

test('each change of a trial is one line: its start, a lost provider, its end, and whether it is the best', (t) => {
  const none = viewOf([])
  const begun = viewOf([trialOf(0, { phase: 'running', providers: ['amber-otter'] })])
  t.deepEqual(changes(sink, none, begun), ['trial  0  running on amber-otter: rate 0.0123457'])
  t.deepEqual(changes(sink, begun, begun), [])
  const lost = viewOf([trialOf(0, { phase: 'running', providers: ['amber-otter'], losses: 1, step: 3 })])
  t.deepEqual(changes(sink, begun, lost), ['trial  0  lost its provider after step 3; resuming elsewhere'])
  const done = viewOf(
    [trialOf(0, { phase: 'completed', providers: ['amber-otter'], losses: 1, step: 27, value: 0.25 })],
    { best: 0 }
  )
  t.deepEqual(changes(sink, lost, done), ['trial  0  completed: loss 0.25 at step 27, the best so far'])
  const ended = viewOf([trialOf(0, { phase: 'stopped', reason: 'the study ended: failed' })])
  t.deepEqual(changes(sink, none, ended), ['trial  0  stopped before its first report (the study ended: failed)'])
  const waiting = viewOf([], { note: 'nobody takes a trial now' })
  t.deepEqual(changes(sink, none, waiting), ['nobody takes a trial now'])
})

test('text from others cannot move the cursor', (t) => {
  const evil = trialOf(0, { phase: 'failed', providers: ['\u001b[2Jevil'], reason: 'a\u001b]0;b\u0007c' })
  const text = [...changes(sink, viewOf([]), viewOf([evil])), studySummary(sink, viewOf([evil]))].join('\n')
  t.false(text.includes('\u001b'))
  t.false(text.includes('\u0007'))
})

test('the headline shows the progress of a study, the summary its best trial', (t) => {
  const trials = [
    trialOf(0, { phase: 'completed', value: 0.5, step: 27 }),
    trialOf(1, { phase: 'stopped', value: 0.7, step: 1 }),
    trialOf(2, { phase: 'running' })
  ]
  const view = viewOf(trials, { best: 0, steps: 28, asha: { grace: 1, max: 27, eta: 3 } })
  t.is(
    headline(sink, view),
    'digits  2 of 12 trials finished · 1 running · best loss 0.5 (trial 0) · 35 % of the steps'
  )
  t.regex(studySummary(sink, { ...view, state: 'completed' }), /best +trial 0: loss 0\.5 with rate 0\.0123457/)
})

test('on a terminal, ended trials make room for those that run', (t) => {
  const written: string[] = []
  const terminal = { ...sink, isTerminal: true, write: (text: string) => void written.push(text) } as Sink
  const rowsOf = (running: number): number => {
    const ended = Array.from({ length: 20 }, (_, at) => trialOf(at, { phase: 'completed', value: at }))
    const active = Array.from({ length: running }, (_, at) => trialOf(20 + at, { phase: 'running' }))
    const view = viewOf([...ended, ...active], { best: 0 })
    const board = createBoard(terminal, view)
    board.show(view)
    board.close()
    return (written.pop() ?? '').split('\n').filter((line) => /(completed|running) /.test(line)).length
  }
  t.deepEqual([1, 14, 15, 18].map(rowsOf), [16, 16, 16, 19])
})

test('a trial whose last value is not finite says so, also after the journal has made it null', (t) => {
  for (const value of [Number.NaN, -Infinity, null as unknown as number])
    for (const as of ['completed', 'stopped'] as const) {
      const records: StudyRecord[] = [
        { type: 'trial/asked', trial: 0, params: {} },
        { type: 'trial/started', trial: 0, job: 'j-1' },
        { type: 'trial/reported', trial: 0, attempt: 1, number: 1, step: 2, value },
        { type: 'trial/halted', trial: 0, ends: as, reason: '' },
        { type: 'trial/ended', trial: 0, as, reason: '' }
      ]
      const view = viewOf(records.reduce(applyStudy, EMPTY_STUDY).trials.map((trial) => trialView(trial, undefined)))
      t.like(view.trials, [{ phase: as, isNotFinite: true, value: undefined }])
      t.regex(changes(sink, viewOf([]), view).join(), /loss NaN or inf/)
      for (const text of [studySummary(sink, view), studyMarkdown(view)]) t.regex(text, /NaN or inf[ |]+2/)
      for (const text of [studyMarkdown(view), studyCsv(view)]) t.regex(text, /reported NaN or inf/)
    }
})
