/**
 * `swarm pipeline list`, `show`, `stop` and `remove`. The API calls a pipeline `steps`. Each command sends one request,
 * and its `telling` callback prints the response as text.
 */
import { StepPhase } from '../../../../protocol/steps/order.ts'
import { requestCommand } from '../../connection/connect.ts'
import { printTable } from '../../format/table.ts'
import { plain } from '../../format/text.ts'
import { ago } from '../../format/units.ts'
import { summary } from './text.ts'
import { costColumn } from '../../format/cost.ts'
import { placeColumn } from '../../format/place.ts'
import { type ApiClient, responseJson } from '../../http/client.ts'
import { workloadListCommand } from '../places/workload-list.ts'
import { partPriceLines } from '../../job-text/prices.ts'
import { warn } from '../../terminal/output.ts'

const fetchList = async (client: ApiClient) => await responseJson(client.steps.$get())

export const listSteps = workloadListCommand('steps', fetchList, (list, output, hasDeputy) => {
  const { steps, damaged = [] } = list
  for (const { message } of damaged) warn(output.err, plain(message))
  if (steps.length + damaged.length === 0) return output.err.line('no pipelines yet; start one: swarm run steps.yaml')
  if (steps.length === 0) return
  printTable(output.out, steps, [
    { head: 'PIPELINE', least: 8, cell: ({ name }) => plain(name) },
    ...placeColumn(hasDeputy),
    { head: 'STATE', cell: ({ state }) => state },
    {
      head: 'DONE',
      right: true,
      cell: ({ steps: all }) => `${all.filter(({ phase }) => phase === StepPhase.done).length}/${all.length}`
    },
    ...costColumn(steps),
    { head: 'STARTED', leaveOut: 1, cell: ({ openedAt }) => ago(openedAt, Date.now()) }
  ])
})

export const showSteps = requestCommand((client, steps) => client.steps[':steps'].$get({ param: { steps } })).telling(
  (view, { out }) =>
    out.line(
      [summary(out, view), ...partPriceLines(view.steps.map((step) => ({ ...step, state: view.state })))].join('\n')
    )
)

export const stopSteps = requestCommand((client, steps) =>
  client.steps[':steps'].stop.$post({ param: { steps } })
).telling((view, { out, err }) => {
  out.line(summary(out, view))
  err.line('finished steps are kept; `swarm run` with the same file runs the rest')
})

export const removeSteps = requestCommand((client, steps) =>
  client.steps[':steps'].$delete({ param: { steps } })
).telling((_removed, { err }, steps) => err.line(`removed the pipeline ${steps}; its results were kept`))
