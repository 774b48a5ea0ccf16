/** `swarm tune list`, `show`, `stop`, `remove` and `schema`. */
import { responseJson, type ApiClient } from '../../http/client.ts'
import { shortNumber } from '../../../workloads/studies/tables.ts'
import type { StudyView } from '../../../workloads/studies/view.ts'
import type { Invocation } from '../../command/command.ts'
import { requestCommand, connect } from '../../connection/connect.ts'
import { printTable } from '../../format/table.ts'
import { plain } from '../../format/text.ts'
import { ago } from '../../format/units.ts'
import { type Output, printJson, warn } from '../../terminal/output.ts'
import {
  cachedModelWarnings,
  missingOutputs,
  printHazards,
  printMissingOutputs,
  printPackageChanges
} from '../../job-text/summary.ts'
import { studySummary } from './table.ts'
import { costColumn } from '../../format/cost.ts'
import { placeColumn } from '../../format/place.ts'
import { workloadListCommand } from '../places/workload-list.ts'

const fetchList = async (client: ApiClient) => await responseJson(client.studies.$get())

export const listStudies = workloadListCommand('studies', fetchList, (list, output, hasDeputy) => {
  const { studies, damaged = [] } = list
  for (const { message } of damaged) warn(output.err, plain(message))
  if (studies.length + damaged.length === 0) return output.err.line('no studies yet; start one: swarm tune study.yaml')
  if (studies.length === 0) return
  printTable(output.out, studies, [
    { head: 'STUDY', least: 8, cell: ({ name }) => plain(name) },
    ...placeColumn(hasDeputy),
    { head: 'STATE', cell: ({ state }) => state },
    { head: 'TRIALS', leaveOut: 2, right: true, cell: ({ trials, wanted }) => `${trials.length}/${wanted}` },
    { head: 'BEST', least: 10, right: true, cell: bestText },
    ...costColumn(studies),
    { head: 'STARTED', leaveOut: 1, cell: ({ openedAt }) => ago(openedAt, Date.now()) }
  ])
})

function bestText({ trials, best, metric }: StudyView): string {
  const value = trials.find(({ number }) => number === best)?.value
  return value === undefined ? '' : `${plain(metric)} ${shortNumber(value)}`
}

export async function showStudy(invocation: Invocation<object>): Promise<void> {
  const { output, args } = invocation
  const client = await connect(invocation)
  const view = await responseJson(client.studies[':study'].$get({ param: { study: args[0] ?? '' } }))
  await printStudy(client, output, view)
  if (!output.json && view.state === 'interrupted')
    output.err.line(output.err.colors.dim(`it is not running; resume it with: swarm tune resume ${view.name}`))
}

/** Stops a running study and its trials. The files that they have written are downloaded. */
export async function stopStudy(invocation: Invocation<object>): Promise<void> {
  const { output, args } = invocation
  const param = { study: args[0] ?? '' }
  const client = await connect(invocation)
  let view = await responseJson(client.studies[':study'].$get({ param }))
  if (view.state !== 'running') {
    if (output.json) return printJson(output, view)
    return output.err.line(`${view.name} is not running: it is ${view.state}`)
  }
  view = await responseJson(client.studies[':study'].stop.$post({ param }))
  output.err.line(`stopping ${view.name} and its trials …`)
  while (view.state === 'running') {
    const query = { since: String(view.version) }
    view = await responseJson(client.studies[':study'].wait.$get({ param, query }))
  }
  await printStudy(client, output, view)
}

/** Prints the state of a study, and lists any missing output files of its best trial. */
export async function printStudy(client: ApiClient, output: Output, view: StudyView): Promise<void> {
  if (output.json) printJson(output, view)
  else output.out.line(studySummary(output.out, view))
  const best = view.trials.find(({ number }) => number === view.best)
  if (best?.job === undefined) return
  printHazards(output.err, view, view.state === 'completed')
  const result = await responseJson(client.jobs[':job'].result.$post({ param: { job: best.job }, json: {} })).catch(
    () => undefined
  )
  // There is no result if the trial is still running or its job's record was deleted.
  if (result === undefined) return
  // Each trial installs its own packages, so the other trials can have different package changes.
  const changes = new Set(result.packageChanges)
  const warnings = new Set<string>()
  for (const job of new Set(view.trials.flatMap((trial) => trial.job ?? []))) {
    const trialJob = await responseJson(client.jobs[':job'].$get({ param: { job } })).catch(() => undefined)
    for (const change of trialJob?.packageChanges ?? []) changes.add(change)
    for (const warning of cachedModelWarnings(trialJob)) warnings.add(warning)
  }
  for (const warning of warnings) warn(output.err, warning)
  printPackageChanges(output.err, [...changes])
  printMissingOutputs(
    output.err,
    missingOutputs(result).map((missing) => `trial ${best.number}, ${missing}`)
  )
}

export const removeStudy = requestCommand((client, study) =>
  client.studies[':study'].$delete({ param: { study } })
).telling((_removed, { err }, study) => err.line(`removed the study ${study}; its files were kept`))

export async function showSchema({ output }: Invocation<object>): Promise<void> {
  const { studyJsonSchema } = await import('../../submit/study/study-schema.ts')
  output.out.line(JSON.stringify(studyJsonSchema(), null, 2))
}
