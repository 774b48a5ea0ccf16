/** What the command line says of services. */
import type { ReplicaView } from '../../workloads/base/replicas/plan.ts'
import type { BatchView, ServiceView } from '../../workloads/serving/setup.ts'
import { plain } from './text.ts'
import { duration, roughly } from './units.ts'
import type { Sink } from '../terminal/output.ts'

/** Whether all replicas have the newest program and take requests, or that program does not run. */
export function isSettled({ state, replicas, generation, wanted, takenBack }: ServiceView): boolean {
  const ready = replicas.filter((replica) => replica.state === 'ready' && replica.generation === generation)
  return state === 'failed' || takenBack !== undefined || ready.length >= wanted
}

/** A replica in a few words: where it runs, and its state if it is not ready. */
export function replicaText({ job, providers, state }: ReplicaView): string {
  const where = providers.length === 0 ? job : providers.map(plain).join(' and ')
  return state === 'ready' ? where : `${where} (${state})`
}

/** What a replica does that takes no requests, and for how long: `fetching model: 26 % of 8.0 GB, for 2 min`. */
export function doingText({ doing, sinceAt }: Pick<ReplicaView, 'doing' | 'sinceAt'>, now?: number): string {
  if (doing === undefined) return ''
  const ms = now === undefined || sinceAt === undefined ? 0 : now - sinceAt
  return ms < 1000 ? plain(doing) : `${plain(doing)}, for ${roughly(ms)}`
}

/**
 * What a service does that is not ready: what its first starting replica does, or what is wrong.
 * @param now adds for how long
 */
export function nowText({ state, note, replicas }: ServiceView, now?: number): string {
  const isBusy = ({ doing, state: one }: ReplicaView): boolean => doing !== undefined && one !== 'leaving'
  const shown = replicas.find(isBusy) ?? (state === 'starting' ? replicas[0] : undefined)
  if (shown === undefined || state === 'failed') return plain(note)
  const where = shown.providers.map(plain).join(' and ')
  return `${where === '' ? '' : `${where}: `}${doingText(shown, now)}`
}

/** How programs of this machine use a service. */
export function printAddress(err: Sink, access: { address: string; key: string }, { name, url }: ServiceView): void {
  const { address, key } = access
  err.line(`  export OPENAI_BASE_URL=${address} OPENAI_API_KEY=${key}`)
  err.line(`  the model name is ${name}; the program's other endpoints are under ${url}/`)
}

/** How far a batch is: `batch_1: 120 of 2000 lines, of anna`. */
export function batchText({ batch, key, total, done, waits }: BatchView): string {
  const whose = key === undefined ? [] : [`from ${plain(key)}`]
  return [`${batch}: ${done} of ${total} lines`, ...whose, ...(waits === undefined ? [] : [plain(waits)])].join(', ')
}

/** How long requests wait for the first byte of an answer. */
export function firstByte({ firstByteMs }: ReplicaView): string {
  return firstByteMs === undefined ? '' : duration(firstByteMs)
}
