/** The queue of a made-up lab: 26 GPUs, and 40 jobs that wait. */
import { HOUR_MS } from '../../core/text/duration.ts'
import type { NetworkQueue, QueueJob } from '../../jobs/machine-schema.ts'

const GPUS = { attic: 2, tower: 4, rack: 4, den: 1, loft: 1, 'ws-1': 4, 'ws-2': 4, 'ws-3': 2, 'ws-5': 2 }

export function shownQueue(theirText?: string): NetworkQueue {
  const at = Date.now()
  const users = [theirText ?? 'anna', 'ben', undefined, 'chiara', 'dmitri']
  const lanes = Object.entries(GPUS).flatMap(([peer, length]) =>
    Array.from({ length }, (_, gpu) => ({ peer, gpu, freeAt: at }))
  )
  const jobs: QueueJob[] = []
  const add = (used: typeof lanes, hours: number, changes: Partial<QueueJob> = {}): void => {
    const startAt = Math.max(...used.map(({ freeAt }) => freeAt))
    const maxTimeMs = hours * HOUR_MS
    for (const lane of used) lane.freeAt = startAt + maxTimeMs
    const machines = Array.from(
      Map.groupBy(used, ({ peer }) => peer),
      ([peer, same]) => ({ peer, gpus: same.map(({ gpu }) => gpu) })
    )
    jobs.push({
      id: String(jobs.length),
      state: startAt === at ? 'running' : 'waiting',
      user: users[jobs.length % users.length],
      gpus: used.length,
      nodes: machines.length,
      maxTimeMs,
      startAt,
      untilAt: startAt + maxTimeMs,
      isReserved: false,
      machines,
      ...changes
    })
  }
  add(lanes.slice(0, 2), 9, { own: { job: 'j-0000000000000000', name: 'train-vit' } })
  add(lanes.slice(2, 5), 3, { hosted: { job: 'j-00000000000000aa', requester: 'peer', isVerified: false } })
  add(lanes.slice(6, 10), 2.5, { isYielding: true })
  for (const [index, lane] of lanes.slice(10).entries()) add([lane], 4 + ((index * 5) % 17))
  add(lanes.slice(2, 10), 12, { isReserved: true })
  const own = { job: 'j-0000000000000001', name: 'ablation' }
  for (let index = 0; index < 39; index++) {
    const firstFree = lanes.toSorted((a, b) => a.freeAt - b.freeAt).slice(0, 1)
    add(firstFree, 1 + ((index * 7) % 24), index === 2 ? { own, backfillMs: 3 * HOUR_MS, givesUpAt: at + HOUR_MS } : {})
  }
  const machines = Object.entries(GPUS).map(([peer, gpus]) => ({ peer, name: peer, gpus }))
  return { at, jobs, machines: [...machines, { peer: 'ws-4', name: 'ws-4', gpus: 2, unknown: 'outdated' }] }
}
