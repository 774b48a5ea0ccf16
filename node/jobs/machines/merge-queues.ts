/** Merges the providers' reports into one row for each job. */
import { DEFAULT_TERM_MS } from '../../../protocol/limits.ts'
import type { JobId, Requirements } from '../../../protocol/messages/messages.ts'
import { omitUndefined } from '../../core/given.ts'
import type { MachineView, NetworkQueue, QueueJob, QueueMachine, ReportedJob } from '../machine-schema.ts'
import { forecast, type ReceivedQueue, type Slot } from './forecast.ts'
import { rowIdOf } from './queue-report.ts'

export interface OwnJob {
  job: JobId
  name: string
  needs: Requirements
  isWaiting: boolean
  needsConfirmation?: boolean
  givesUpAt?: number | undefined
}

/** A job as one provider reports it. */
type Part = ReportedJob & Pick<ReceivedQueue, 'peer' | 'at'>

export function mergeQueues(
  machines: readonly MachineView[],
  received: readonly ReceivedQueue[],
  ownJobs: readonly OwnJob[],
  nowAt: number
): NetworkQueue {
  const current = machines.filter(({ isOnline, notOffered }) => isOnline && notOffered !== 'no-answer')
  const queues = current.flatMap(({ peer }) => received.find((queue) => queue.peer === peer) ?? [])
  const slots = forecast(queues, nowAt)
  const parts = queues.flatMap(({ peer, at, jobs }) => jobs.map((job) => ({ ...job, peer, at })))
  const rows = new Map<string, QueueJob>()
  for (const [id, same] of Map.groupBy(parts, ({ id }) => id))
    rows.set(id, { ...rowOf(same, [...slots.values()]), ...slots.get(id) })
  for (const { job, name, needs, isWaiting, needsConfirmation = false, givesUpAt } of ownJobs) {
    const id = rowIdOf(job)
    const row = rows.get(id) ?? (isWaiting || needsConfirmation ? unreportedRow(id, needs) : undefined)
    if (row === undefined) continue
    rows.set(id, needsConfirmation ? asUnconfirmed(row, { job, name }) : asOwn(row, { job, name }, givesUpAt))
  }
  const timeOf = (job: QueueJob): number => (job.state === 'running' ? job.untilAt : job.startAt) ?? Number.MAX_VALUE
  return {
    at: nowAt,
    machines: machines.flatMap((machine) => machineOf(machine, queues) ?? []),
    jobs: [...rows.values()].sort((a, b) => a.state.localeCompare(b.state) || timeOf(a) - timeOf(b))
  }
}

export function asOwn(row: QueueJob, own: NonNullable<QueueJob['own']>, givesUpAt: number | undefined): QueueJob {
  return { ...row, own, ...(row.state === 'waiting' && omitUndefined({ givesUpAt })) }
}

/** Busy providers may still queue such a job, but it waits for its user and not for them, so it has no estimate. */
export function asUnconfirmed(
  { id, gpus, isTotal, nodes, maxTimeMs }: QueueJob,
  own: NonNullable<QueueJob['own']>
): QueueJob {
  const size = { gpus, nodes, ...omitUndefined({ isTotal }) }
  return { id, state: 'waiting', own, ...size, maxTimeMs, isReserved: false, needsConfirmation: true, machines: [] }
}

function rowOf(parts: readonly Part[], slots: readonly Slot[]): QueueJob {
  // A job that has just started may still be queued elsewhere.
  const leases = parts.filter(({ leftMs }) => leftMs !== undefined)
  const { id, count, maxTimeMs, nodes: asked } = leases[0] ?? (parts[0] as Part)
  const user = parts.find((part) => part.user !== undefined)?.user
  const nodes = Math.max(asked, leases.length)
  const row = { id, ...omitUndefined({ user }), gpus: count * nodes, ...totalOf(parts), nodes, maxTimeMs }
  const since = (some: readonly Part[]): number => Math.min(...some.map(({ at, ageMs }) => at - ageMs))
  if (leases.length > 0) {
    const untilAt = Math.max(...leases.map((lease) => endOf(lease, slots)))
    const machines = leases.map(({ peer, gpus }) => ({ peer, gpus }))
    const yielding = leases.some(({ isYielding }) => isYielding) && { isYielding: true as const }
    return { ...row, state: 'running', startAt: since(leases), untilAt, isReserved: false, ...yielding, machines }
  }
  const backfillMs = parts.flatMap((part) => part.backfillMs ?? []).sort((a, b) => b - a)[nodes - 1]
  const isReserved = parts.some((part) => part.isReserved)
  return {
    ...row,
    state: 'waiting',
    queuedAt: since(parts),
    isReserved,
    ...(parts.some(({ isLimited }) => isLimited) && { isLimited: true }),
    ...omitUndefined({ backfillMs }),
    machines: []
  }
}

function totalOf(
  parts: ReadonlyArray<{ totalGpus?: number | undefined }>
): { gpus: number; isTotal: true } | undefined {
  const [gpus] = parts.flatMap(({ totalGpus }) => totalGpus ?? [])
  return gpus === undefined ? undefined : { gpus, isTotal: true }
}

/** A map's worker ends before its time limit if a waiting job is expected on its GPUs. */
function endOf({ peer, gpus, at, leftMs = 0 }: Part, slots: readonly Slot[]): number {
  const successors = slots.filter(({ machines }) =>
    machines.some((each) => each.peer === peer && each.gpus.some((gpu) => gpus.includes(gpu)))
  )
  return Math.min(at + leftMs, ...successors.map(({ startAt }) => startAt))
}

/** An own job that no provider reports. */
function unreportedRow(id: string, needs: Requirements): QueueJob {
  const { nodes, gpus, termMs } = needs
  const total = (gpus?.count ?? 0) * nodes
  return {
    id,
    state: 'waiting',
    gpus: total,
    ...totalOf([needs]),
    nodes,
    maxTimeMs: termMs,
    isReserved: false,
    machines: []
  }
}

/** Undefined for a machine that is no provider. */
function machineOf(machine: MachineView, queues: readonly ReceivedQueue[]): QueueMachine | undefined {
  const { peer, name, notOffered, units } = machine
  const queue = queues.find((one) => one.peer === peer)
  if (notOffered === 'disabled' && !queue?.jobs.length) return undefined
  const gpus = units.filter(({ model }) => model !== 'cpu').length
  const unknown = queue === undefined ? whyUnknown(machine) : undefined
  const { omitted, backfillMs } = queue ?? {}
  const free = queue !== undefined &&
    notOffered === undefined &&
    hasFreeGpu(queue, gpus) && { hasFreeGpu: true as const }
  return { peer, name, gpus, ...free, ...omitUndefined({ notOffered, unknown, omitted, backfillMs }) }
}

/** Whether a job with the default time limit would find a GPU. A provider reports `backfillMs` if all are reserved. */
function hasFreeGpu({ jobs, opensInMs, closesInMs = Infinity, backfillMs }: ReceivedQueue, gpus: number): boolean {
  const held = new Set(jobs.flatMap((job) => (job.leftMs === undefined ? [] : job.gpus.filter((gpu) => gpu < gpus))))
  return held.size < gpus && backfillMs === undefined && opensInMs === 0 && closesInMs >= DEFAULT_TERM_MS
}

function whyUnknown({ isOnline, notOffered, warnings, use }: MachineView): QueueMachine['unknown'] {
  if (!isOnline) return 'offline'
  if (notOffered === 'no-answer') return 'no-answer'
  if (warnings.includes('outdated')) return 'outdated'
  return use === undefined ? 'not-shared' : 'no-answer'
}
