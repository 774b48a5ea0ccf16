/** Estimates when and where queued jobs start, if every job runs until its time limit and no other job arrives. */
import type { PeerId } from '../../../protocol/messages/messages.ts'
import { fitsIn } from '../../../protocol/provider/hours.ts'
import type { QueueJob, QueueReport, ReportedJob } from '../machine-schema.ts'

/** Bounds the work. Later jobs get no estimate. */
const MAX_ESTIMATES = 128

/** A provider's report, with the local time of its arrival. */
export interface ReceivedQueue extends QueueReport {
  peer: PeerId
  at: number
}

interface Interval {
  startAt: number
  untilAt: number
  isRunning?: boolean
}

export type Slot = Interval & Pick<QueueJob, 'machines'>

interface Schedule {
  peer: PeerId
  opensAt: number
  closesAt: number
  /** The jobs that are still to be placed, in the provider's order. */
  waiting: Map<string, ReportedJob>
  /** When each GPU is taken. */
  taken: Map<number, Interval[]>
}

/** The slots of the waiting jobs by row ID. Each provider keeps its own order, and later jobs fill the gaps. */
export function forecast(queues: readonly ReceivedQueue[], nowAt: number): Map<string, Slot> {
  const running = new Set(queues.flatMap(({ jobs }) => jobs.flatMap((job) => (job.leftMs === undefined ? [] : job.id))))
  const schedules = queues.flatMap((queue) => scheduleOf(queue, running, nowAt) ?? [])
  const slots = new Map<string, Slot>()
  for (let round = 0; round < MAX_ESTIMATES; round++) {
    const byFirstJob = Map.groupBy(
      schedules.filter(({ waiting }) => waiting.size > 0),
      ({ waiting }) => waiting.keys().next().value as string
    )
    const [next] = [...byFirstJob]
      .map(([id, where]) => ({ id, slot: earliestSlot(id, where) }))
      .sort((a, b) => (a.slot?.startAt ?? Number.MAX_VALUE) - (b.slot?.startAt ?? Number.MAX_VALUE))
    if (next === undefined) break
    // No job is first at enough providers if these disagree about the order of gangs.
    const slot = next.slot ?? earliestSlot(next.id, schedules)
    for (const { waiting } of schedules) waiting.delete(next.id)
    if (slot === undefined) continue
    slots.set(next.id, slot)
    for (const { peer, taken } of schedules)
      for (const gpu of slot.machines.find((machine) => machine.peer === peer)?.gpus ?? [])
        taken.set(gpu, [...(taken.get(gpu) ?? []), slot])
  }
  return slots
}

function scheduleOf(queue: ReceivedQueue, running: ReadonlySet<string>, nowAt: number): Schedule | undefined {
  const { peer, at, jobs, opensInMs, closesInMs = Infinity } = queue
  if (opensInMs === undefined) return undefined
  const taken = jobs.flatMap(({ gpus, leftMs, isService = false }) => {
    if (leftMs === undefined) return []
    const lease = { startAt: 0, untilAt: isService ? Infinity : at + leftMs, isRunning: true }
    return gpus.map((gpu): [number, Interval[]] => [gpu, [lease]])
  })
  const waiting = jobs.filter(({ id, gpus }) => !running.has(id) && gpus.length > 0)
  return {
    peer,
    opensAt: Math.max(nowAt, at + opensInMs),
    closesAt: at + closesInMs,
    waiting: new Map(waiting.map((job) => [job.id, job])),
    taken: new Map(taken)
  }
}

function earliestSlot(id: string, schedules: readonly Schedule[]): Slot | undefined {
  const candidates = schedules
    .flatMap((schedule) => {
      const job = schedule.waiting.get(id)
      return job === undefined ? [] : { ...schedule, job }
    })
    .sort((a, b) => Number(b.job.isReserved === true) - Number(a.job.isReserved === true))
  if (candidates[0] === undefined) return undefined
  const { nodes, maxTimeMs } = candidates[0].job
  const [totalGpus] = candidates.flatMap(({ job }) => job.totalGpus ?? [])
  const times = new Set(candidates.map(({ opensAt }) => opensAt))
  for (const { taken } of candidates) for (const { untilAt } of [...taken.values()].flat()) times.add(untilAt)
  for (const startAt of [...times].filter(Number.isFinite).sort((a, b) => a - b)) {
    const untilAt = startAt + maxTimeMs
    const overlaps = (other: Interval): boolean => other.startAt < untilAt && startAt < other.untilAt
    const machines = candidates.flatMap(({ peer, opensAt, closesAt, taken, job }) => {
      if (startAt < opensAt || !fitsIn({ termMs: maxTimeMs }, closesAt - startAt)) return []
      const isFree = (gpu: number): boolean =>
        !taken.get(gpu)?.some((other) => overlaps(other) && !(other.isRunning && job.yielded?.includes(gpu)))
      const free = job.gpus.filter(isFree)
      return free.length < job.count ? [] : { peer, gpus: free.slice(0, totalGpus ?? job.count) }
    })
    const chosen = totalGpus === undefined ? firstOf(machines, nodes) : largestOf(machines, totalGpus)
    if (chosen !== undefined) return { startAt, untilAt, machines: chosen }
  }
  return undefined
}

function firstOf(machines: Slot['machines'], nodes: number): Slot['machines'] | undefined {
  return machines.length < nodes ? undefined : machines.slice(0, nodes)
}

/** The fewest machines that have a total of GPUs. */
function largestOf(machines: Slot['machines'], totalGpus: number): Slot['machines'] | undefined {
  const chosen: Slot['machines'] = []
  let missing = totalGpus
  for (const { peer, gpus } of machines.toSorted((a, b) => b.gpus.length - a.gpus.length)) {
    chosen.push({ peer, gpus: gpus.slice(0, missing) })
    missing -= gpus.length
    if (missing <= 0) return chosen
  }
  return undefined
}
