/** `swarm queue`: who has the GPUs of your machines, your friends' and your private network's, and who waits. */
import type { NetworkQueue, QueueJob } from '../../jobs/machine-schema.ts'
import type { Invocation } from '../command/command.ts'
import { ensureNode } from '../connection/background.ts'
import { findNode } from '../connection/connect.ts'
import { machineName, peerText, notOfferedText } from '../format/machines.ts'
import { giveUpLines, giveUpWarnings } from '../format/give-up.ts'
import {
  backfillHints,
  confirmationHints,
  gapLines,
  relativeTime,
  shortUserText,
  stateText,
  totalText,
  userText,
  userTotals,
  LIMITED_NOTE,
  YIELDING_NOTE
} from '../format/queue.ts'
import { type ColumnOf, printTable, wrapped } from '../format/table.ts'
import { count, duration } from '../format/units.ts'
import { responseJson } from '../http/client.ts'
import { type Output, printJson, type Sink } from '../terminal/output.ts'

/** Below this width, job IDs leave room for only one time in each row. */
const WIDE_COLUMNS = 100
const JOB_ID_CHARS = 18

export async function showQueue(invocation: Invocation<object>): Promise<void> {
  const { flags, output, env } = invocation
  const client = await ensureNode(await findNode(flags, env), invocation)
  const queue = await responseJson(client.queue.$get())
  if (output.json) printJson(output, { queue, totals: userTotals(queue) })
  else printQueue(output, queue)
}

function printQueue({ out, err }: Output, queue: NetworkQueue): void {
  const { jobs, machines } = queue
  if (jobs.length > 0) {
    printTable(out, jobs, columnsOf(out, queue))
    err.line()
    printTable(err, userTotals(queue), [
      { head: 'TOTAL', least: 9, cell: ({ user }) => user },
      { head: 'RUNNING', cell: ({ running }) => totalText(running) },
      { head: 'WAITING', cell: ({ waiting }) => totalText(waiting) }
    ])
    err.line()
  }
  for (const line of giveUpLines(giveUpWarnings(queue))) err.line(err.colors.yellow(line))
  for (const line of confirmationHints(queue)) err.line(err.colors.yellow(line))
  if (jobs.some(({ isYielding }) => isYielding)) err.line(YIELDING_NOTE)
  if (jobs.some(({ isLimited }) => isLimited)) err.line(LIMITED_NOTE)
  for (const line of [...backfillHints(queue), ...gapLines(queue)])
    err.line(err.isTerminal ? wrapped(line, err.width) : line)
  for (const machine of machines)
    if (machine.unknown === undefined && machine.notOffered !== undefined)
      err.line(`${machineName(machine)}: ${peerText(notOfferedText(machine.notOffered))}`)
  err.line(err.colors.dim(summaryLine(queue)))
}

function columnsOf(out: Sink, { at, jobs, machines }: NetworkQueue): Array<ColumnOf<QueueJob>> {
  const names = new Map(machines.map((machine) => [machine.peer, machineName(machine)]))
  const where = (job: QueueJob): string => job.machines.map(({ peer }) => names.get(peer)).join(', ')
  const start = ({ startAt }: QueueJob): string => (startAt === undefined ? 'unknown' : relativeTime(startAt, at))
  const end = ({ untilAt }: QueueJob): string => (untilAt === undefined ? '' : relativeTime(untilAt, at))
  const hasIds = jobs.some(({ own, hosted }) => own === undefined && hosted !== undefined)
  const times =
    hasIds && out.isTerminal && out.width < WIDE_COLUMNS
      ? [{ head: 'START/END', cell: (job: QueueJob) => (job.state === 'running' ? `ends ${end(job)}` : start(job)) }]
      : [
          { head: 'START', cell: start },
          { head: 'END', cell: end }
        ]
  return [
    { head: 'USER', least: 12, cell: out.isTerminal ? shortUserText : userText },
    {
      head: 'JOB',
      least: hasIds ? JOB_ID_CHARS : 8,
      cell: ({ own, hosted }) => peerText(own?.name ?? hosted?.job ?? '')
    },
    { head: 'STATE', cell: stateText },
    { head: 'GPUS', right: true, cell: gpusText },
    { head: 'LIMIT', leaveOut: 1, cell: ({ maxTimeMs }) => duration(maxTimeMs) },
    ...times,
    { head: 'MACHINES', least: 8, leaveOut: 2, cell: where }
  ]
}

function gpusText({ gpus, nodes, isTotal }: QueueJob): string {
  if (isTotal === true) return String(gpus)
  return `${nodes > 1 ? `${nodes} × ` : ''}${gpus / nodes || 'CPU'}`
}

function summaryLine({ jobs, machines }: NetworkQueue): string {
  const known = machines.filter(({ unknown }) => unknown === undefined)
  if (known.length === 0) return 'no provider reports its queue to you; `swarm ps` lists your own jobs'
  const running = jobs.filter(({ state }) => state === 'running')
  const inUse = running.flatMap((job) => job.machines.flatMap(({ gpus }) => gpus)).length
  const total = known.reduce((sum, { gpus }) => sum + gpus, 0)
  const use = total === 0 ? `${count(running.length, 'job')} running` : `${inUse} of ${count(total, 'GPU')} in use`
  const note = jobs.length === 0 ? '`swarm ps` lists your own jobs' : 'times are estimates from time limits'
  return `${use}, ${count(jobs.length - running.length, 'job')} waiting; ${note}`
}
