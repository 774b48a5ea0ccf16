/** `swarm queue`: who has the GPUs of your machines, your friends' and your private network's, and who waits. */
import type { NetworkQueue, QueueJob } from '../../jobs/machine-schema.ts'
import type { Invocation } from '../command/command.ts'
import { ensureNode } from '../connection/background.ts'
import { findNode } from '../connection/connect.ts'
import { machineName, peerText, notOfferedText } from '../format/machines.ts'
import { backfillHints, gapLines, relativeTime, userText } from '../format/queue.ts'
import { printTable } from '../format/table.ts'
import { count, duration } from '../format/units.ts'
import { responseJson } from '../http/client.ts'
import { type Output, printJson } from '../terminal/output.ts'

export async function showQueue(invocation: Invocation<object>): Promise<void> {
  const { flags, output, env } = invocation
  const client = await ensureNode(await findNode(flags, env), invocation)
  const response = client.queue.$get()
  if (Number((await response).status) === 404) {
    output.err.line('the node is too old to list the queue, so these are your own jobs; update and restart it')
    return await (await import('./job/list.ts')).listJobs(invocation)
  }
  const queue = await responseJson(response)
  if (!output.json) return printQueue(output, queue)
  // Up to 0.6.0 this command was a synonym of `swarm ps`, whose fields it keeps.
  const { jobs, next } = await responseJson(client.jobs.$get({ query: {} }))
  printJson(output, { queue, jobs, next })
}

function printQueue({ out, err }: Output, queue: NetworkQueue): void {
  const { at, jobs, machines } = queue
  const names = new Map(machines.map((machine) => [machine.peer, machineName(machine)]))
  const where = (job: QueueJob): string => job.machines.map(({ peer }) => names.get(peer)).join(', ')
  if (jobs.length > 0)
    printTable(out, jobs, [
      { head: 'USER', least: 9, cell: userText },
      { head: 'JOB', least: 8, cell: ({ own }) => peerText(own?.name ?? '') },
      { head: 'STATE', cell: ({ state, isReserved }) => (isReserved ? 'reserved' : state) },
      { head: 'GPUS', right: true, cell: gpusText },
      { head: 'LIMIT', leaveOut: 1, cell: ({ maxTimeMs }) => duration(maxTimeMs) },
      { head: 'START', cell: ({ startAt }) => (startAt === undefined ? 'unknown' : relativeTime(startAt, at)) },
      { head: 'END', cell: ({ untilAt }) => (untilAt === undefined ? '' : relativeTime(untilAt, at)) },
      { head: 'MACHINES', least: 8, leaveOut: 2, cell: where }
    ])
  for (const line of [...backfillHints(queue), ...gapLines(queue)]) err.line(line)
  for (const machine of machines)
    if (machine.unknown === undefined && machine.notOffered !== undefined)
      err.line(`${machineName(machine)}: ${peerText(notOfferedText(machine.notOffered))}`)
  err.line(err.colors.dim(summaryLine(queue)))
}

function gpusText({ gpus, nodes }: QueueJob): string {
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
