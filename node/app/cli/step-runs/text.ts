/** Steps in words. */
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

/** All steps in a table, in the order of their file. */
export function stepTable(sink: Sink, { steps }: StepsView, now: number): string {
  return tableOf(sink, steps, [
    { head: 'STEP', least: 8, cell: ({ name }) => plain(name) },
    { head: 'AFTER', leaveOut: 2, least: 8, cell: ({ after }) => after.map(plain).join(', ') },
    { head: 'STATE', least: 12, wraps: true, cell: (step) => painted(sink, step) },
    { head: 'PROVIDER', leaveOut: 1, least: 8, cell: ({ provider = '' }) => plain(provider) },
    {
      head: 'TOOK',
      right: true,
      cell: ({ startedAt, endedAt = now }) => (startedAt === undefined ? '' : duration(endedAt - startedAt))
    },
    ...costColumn(steps)
  ])
}

/** What the job of a step does, by its phase. */
const DOING: Readonly<Record<string, string>> = {
  running: 'running',
  finishing: 'saving the result',
  ended: 'saving the result',
  waiting: 'waiting for a provider'
}

/** `running`, `looking for a provider`, `failed: exit code 1` */
export function stateText({ phase, doing, reason, unreachableSinceAt, waitsFor }: StepView): string {
  if (unreachableSinceAt !== undefined) return unreachableText(unreachableSinceAt)
  const why = reason === '' ? '' : `: ${plain(reason)}`
  if (phase !== StepPhase.running) return `${phase}${why}`
  if (waitsFor !== undefined) return plain(waitsForText(waitsFor))
  return `${DOING[doing] ?? 'starting'}${doing === 'waiting' ? why : ''}`
}

/** How far a map is, and what keeps it: `, 12 of 100 pieces done`. */
function piecesText({ phase, doing, pieces, reason }: StepView): string {
  if (pieces === undefined || phase !== StepPhase.running) return ''
  const failed = pieces.failed === 0 ? '' : `, ${pieces.failed} failed`
  return `, ${pieces.done} of ${pieces.pieces} pieces done${failed}${reason === '' || doing === 'waiting' ? '' : `: ${plain(reason)}`}`
}

function painted({ colors }: Sink, step: StepView): string {
  const text = `${stateText(step)}${piecesText(step)}`
  if (step.phase === StepPhase.done) return colors.green(text)
  if (step.phase === StepPhase.failed) return colors.red(text)
  return step.phase === StepPhase.running ? colors.cyan(text) : colors.dim(text)
}

export function headline({ colors }: Sink, view: StepsView, now: number): string {
  const { name, state, steps, openedAt, endedAt, note } = view
  const done = steps.filter(({ phase }) => phase === StepPhase.done).length
  const took = `after ${duration((endedAt ?? now) - openedAt)}`
  const why = note === undefined ? '' : `; ${colors.yellow(plain(note))}`
  const cost = view.cost === undefined ? '' : `; cost: ${costText(view)}`
  return `${colors.bold(plain(name))}: ${state}, ${done} of ${steps.length} steps done ${took}${cost}${why}`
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

/** Lines without a terminal tell of these. A step passes through all others within seconds. */
const TOLD = /^(running|unreachable|waiting for |done|failed|skipped|stopped)/

/**
 * One line for each step that is in another state than was told before, and one for a new note.
 * @param told what was told of each step, and the note under an empty name
 */
export function changes(told: Map<string, string>, view: StepsView): string[] {
  const { note = '' } = view
  const notes = note === '' || note === told.get('') ? [] : [plain(note)]
  told.set('', note)
  const steps = view.steps.flatMap((step) => {
    const state = stateText(step)
    if (told.get(step.name) === state || !TOLD.test(state)) return []
    told.set(step.name, state)
    const where =
      (step.provider ?? '') === '' || step.phase === StepPhase.skipped ? '' : ` on ${plain(step.provider ?? '')}`
    return `${plain(step.name)}: ${state}${where}`
  })
  return [...notes, ...steps]
}
