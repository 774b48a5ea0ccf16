/** Formats a pipeline and its steps for the terminal. */
import { StepPhase } from '../../../../protocol/steps/order.ts'
import { StepsState, type StepsView, type StepView } from '../../../workloads/pipelines/setup.ts'
import { tableOf } from '../../format/table.ts'
import { plain } from '../../format/text.ts'
import { duration } from '../../format/units.ts'
import type { Sink } from '../../terminal/output.ts'
import { shortPath } from '../../job-text/summary.ts'
import { waitsForText } from '../../../core/text/waits-for.ts'
import { unreachableText } from '../../../core/text/unreachable.ts'
import { costColumn, costText, limitText } from '../../format/cost.ts'

/** A table of all steps, in the order of the pipeline file. */
export function stepTable(sink: Sink, { steps }: StepsView, now: number): string {
  return tableOf(sink, steps, [
    { head: 'STEP', least: 8, cell: ({ name }) => plain(name) },
    { head: 'AFTER', leaveOut: 2, least: 8, cell: ({ after }) => after.map(plain).join(', ') },
    { head: 'STATE', least: 12, wraps: true, cell: (step) => coloredState(sink, step) },
    { head: 'PROVIDER', leaveOut: 1, least: 8, cell: ({ provider = '' }) => plain(provider) },
    {
      head: 'TOOK',
      right: true,
      cell: ({ startedAt, endedAt = now }) => (startedAt === undefined ? '' : duration(endedAt - startedAt))
    },
    ...costColumn(steps)
  ])
}

/** Status text for a running step, keyed by the phase of its job (the step's `doing` field). */
const JOB_PHASE_TEXTS: Readonly<Record<string, string>> = {
  running: 'running',
  finishing: 'saving the result',
  ended: 'saving the result',
  waiting: 'waiting for a provider'
}

/** A step's state, such as `running`, `waiting for a provider` or `failed: exit code 1`. */
export function stateText({ phase, doing, reason, unreachableSinceAt, waitsFor }: StepView): string {
  if (unreachableSinceAt !== undefined) return unreachableText(unreachableSinceAt)
  const suffix = reason === '' ? '' : `: ${plain(reason)}`
  if (phase !== StepPhase.running) return `${phase}${suffix}`
  if (waitsFor !== undefined) return plain(waitsForText(waitsFor))
  return `${JOB_PHASE_TEXTS[doing] ?? 'starting'}${doing === 'waiting' ? suffix : ''}`
}

/** The progress of a map step, and the reason for any delay: `, 12 of 100 pieces done`. */
function piecesText({ phase, doing, pieces, reason }: StepView): string {
  if (pieces === undefined || phase !== StepPhase.running) return ''
  const failed = pieces.failed === 0 ? '' : `, ${pieces.failed} failed`
  return `, ${pieces.done} of ${pieces.pieces} pieces done${failed}${reason === '' || doing === 'waiting' ? '' : `: ${plain(reason)}`}`
}

function coloredState({ colors }: Sink, step: StepView): string {
  const text = `${stateText(step)}${piecesText(step)}`
  if (step.phase === StepPhase.done) return colors.green(text)
  if (step.phase === StepPhase.failed) return colors.red(text)
  return step.phase === StepPhase.running ? colors.cyan(text) : colors.dim(text)
}

export function headline({ colors }: Sink, view: StepsView, now: number): string {
  const { name, state, steps, openedAt, endedAt, note } = view
  const done = steps.filter(({ phase }) => phase === StepPhase.done).length
  const elapsed = `after ${duration((endedAt ?? now) - openedAt)}`
  const suffix = note === undefined ? '' : `; ${colors.yellow(plain(note))}`
  const cost = view.cost === undefined ? '' : `; cost: ${costText(view)}`
  return `${colors.bold(plain(name))}: ${state}, ${done} of ${steps.length} steps done ${elapsed}${cost}${suffix}`
}

/** The state of all steps, and where their results are. */
export function summary(sink: Sink, view: StepsView): string {
  const lines = [headline(sink, view, Date.now()), '', stepTable(sink, view, Date.now())]
  const failed = view.steps.filter(({ phase }) => phase === StepPhase.failed)
  if (view.state !== StepsState.running) lines.push('', `results  ${shortPath(view.output)}`)
  if (limitText(view) !== '') lines.push(`limit    ${limitText(view)}`)
  for (const warning of view.warnings ?? []) lines.push(`warning  ${plain(warning)}`)
  for (const { job, map, name } of failed)
    if (job !== undefined) lines.push(`log      swarm job logs ${job}  (${plain(name)})`)
    else if (map !== undefined) lines.push(`pieces   swarm map show ${map}  (${plain(name)})`)
  return lines.join('\n')
}

/** The states that are printed when the output is not a terminal. All other states last only seconds. */
const REPORTED_STATES = /^(running|unreachable|waiting for |done|failed|skipped|stopped)/

/**
 * Returns one line for each step whose state changed since the last report, and one for a new note.
 * @param lastReported the last reported state of each step, and the last note under the key ''; updated in place
 */
export function changes(lastReported: Map<string, string>, view: StepsView): string[] {
  const { note = '' } = view
  const notes = note === '' || note === lastReported.get('') ? [] : [plain(note)]
  lastReported.set('', note)
  const steps = view.steps.flatMap((step) => {
    const state = stateText(step)
    if (lastReported.get(step.name) === state || !REPORTED_STATES.test(state)) return []
    lastReported.set(step.name, state)
    const providerSuffix =
      (step.provider ?? '') === '' || step.phase === StepPhase.skipped ? '' : ` on ${plain(step.provider ?? '')}`
    return `${plain(step.name)}: ${state}${providerSuffix}`
  })
  return [...notes, ...steps]
}
