/** `swarm network usage` reports a month's GPU hours by person and by machine. */
import { csvLine } from '../../../core/text/csv.ts'
import type { GpuTime, NetworkUsage } from '../../../jobs/usage/schema.ts'
import type { Invocation } from '../../command/command.ts'
import { ExitCode } from '../../command/exit-codes.ts'
import { monthOf } from '../../command/month.ts'
import { connect } from '../../connection/connect.ts'
import { machineName, peerText } from '../../format/machines.ts'
import { gpuHoursText, noUsageText, shareText, uncountedLines } from '../../format/network-usage.ts'
import { type ColumnOf, printTable } from '../../format/table.ts'
import { HOUR_MS } from '../../format/units.ts'
import { responseJson } from '../../http/client.ts'
import { type Output, printJson, type Sink, warn } from '../../terminal/output.ts'

export async function showUsage(invocation: Invocation<{ month?: string; csv?: true }>): Promise<ExitCode> {
  const { flags, output } = invocation
  const month = monthOf(flags.month, new Date())
  const client = await connect(invocation)
  const query = { fromAt: String(month.fromAt), toAt: String(month.toAt) }
  const usage = await responseJson(client.network.usage.$get({ query }))
  const uncounted = uncountedLines(usage)
  if (output.json) printJson(output, { month: month.name, ...usage })
  else if (flags.csv === true) printCsv(output.out, usage, month.name)
  else printTables(output, usage, month.name)
  if (!output.json) for (const line of uncounted) warn(output.err, line)
  return uncounted.length === 0 ? ExitCode.ok : ExitCode.badResult
}

function printTables({ out, err }: Output, usage: NetworkUsage, month: string): void {
  if (usage.people.length === 0) return err.line(noUsageText(usage, month))
  const hours: Array<ColumnOf<GpuTime>> = [
    { head: 'GPU HOURS', right: true, cell: ({ gpuMs }) => gpuHoursText(gpuMs) },
    { head: 'SHARE', right: true, leaveOut: 1, cell: ({ gpuMs }) => shareText(gpuMs, usage.gpuMs) },
    { head: 'STILL RUNNING', right: true, cell: ({ runningGpuMs: ms }) => (ms === 0 ? '' : gpuHoursText(ms)) }
  ]
  printTable(out, usage.people, [{ head: 'PERSON', least: 8, cell: ({ person }) => peerText(person) }, ...hours])
  out.line()
  printTable(out, usage.machines, [
    { head: 'MACHINE', least: 8, cell: machineName },
    { head: 'OWNER', least: 8, cell: ({ owner }) => peerText(owner) },
    ...hours
  ])
  const scope = usage.onlyOf === undefined ? '' : "; only admins see other people's"
  err.line(`${gpuHoursText(usage.gpuMs)} GPU hours in ${month}${scope}`)
}

/** One row for each person on each machine, so that a sheet can group by either. */
function printCsv(out: Sink, { machines }: NetworkUsage, month: string): void {
  const inHours = (ms: number): string => (ms / HOUR_MS).toFixed(6)
  out.line(csvLine(['month', 'person', 'machine', 'owner', 'peer', 'gpuHours', 'runningGpuHours']))
  for (const machine of machines)
    for (const { person, gpuMs, runningGpuMs } of machine.people) {
      const names = [peerText(person), machineName(machine), peerText(machine.owner), machine.peer]
      out.line(csvLine([month, ...names, inHours(gpuMs), inHours(runningGpuMs)]))
    }
}
