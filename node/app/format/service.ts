/** Formats the status of services for the CLI. */
import type { ReplicaView } from '../../workloads/base/replicas/plan.ts'
import type { BatchView, ServiceView } from '../../workloads/serving/setup.ts'
import { formatTotal } from '../../core/text/money.ts'
import { rateText } from './cost.ts'
import { plain } from './text.ts'
import { count, dateTime, duration, roughly } from './units.ts'
import type { Sink } from '../terminal/output.ts'

/**
 * Whether a rollout is over: enough replicas of the latest generation are ready, or it failed, or it was rolled back
 * (`takenBack`).
 */
export function isSettled({ state, replicas, generation, wanted, takenBack }: ServiceView): boolean {
  const ready = replicas.filter((replica) => replica.state === 'ready' && replica.generation === generation)
  return state === 'failed' || takenBack !== undefined || ready.length >= wanted
}

/** Why a settled rollout did not succeed, or undefined if it did. */
export function rolloutFailure({ name, state, note, takenBack }: ServiceView): string | undefined {
  if (state === 'failed') return `${plain(name)} is not running: ${plain(note)}`
  if (takenBack === undefined) return undefined
  return `${plain(name)} keeps running its previous version because the new one failed to run: ${plain(takenBack)}`
}

/** What a paid service costs per hour. Just after an update, that includes the replicas that it replaces. */
export function serviceRateText(view: ServiceView): string {
  const isReplacing = view.replicas.some(({ generation }) => generation !== view.generation)
  return isReplacing
    ? `it costs ${rateText(view)} during the update; \`swarm serve list\` shows the rate afterwards`
    : `it costs ${rateText(view)}, also while it is idle`
}

/** The warm hours and their cost at the highest stated price: `mon-fri 8-24: 80 hours a week, up to 32.00 USD`. */
export function warmText({ warm, range, state, prices = [], unitsPerJob = 1, budget }: ServiceView): string {
  if (warm === undefined) return ''
  const hours = plain(warm.hours)
  if (state === 'resting') return `${hours}: no effect while the service is suspended`
  if (range?.min !== 0) return `${hours}: no effect, because the minimum keeps a replica at all times`
  const weekText = (hoursPerWeek: number): string => {
    const costs = prices.flatMap(({ highestMicro, currency }) => {
      const limitMicro = budget !== undefined && budget.currency === currency ? budget.mostMicroPerHour : Infinity
      const microPerHour = Math.min(highestMicro * unitsPerJob, limitMicro)
      return microPerHour === 0 ? [] : formatTotal(Math.ceil(microPerHour * hoursPerWeek), currency)
    })
    const time = `${count(Math.round(hoursPerWeek * 10) / 10, 'hour')} a week`
    return costs.length === 0 ? time : `${time} for up to ${plain(costs.join(' or '))}`
  }
  const week = weekText(warm.hoursPerWeek)
  return warm.hours === 'auto' ? `auto: ${week} so far, and at most ${weekText(7 * 24)}` : `${hours}: ${week}`
}

/** When the current warm hours end, or the next ones begin. */
export function warmUntilText({ warm, range }: ServiceView): string {
  if (warm?.untilAt === undefined || range?.min !== 0) return ''
  return `${warm.isOpen ? 'now, until' : 'next from'} ${dateTime(warm.untilAt)}`
}

/** A short description of a replica: where it runs, and its state if it is not ready. */
export function replicaText({ job, providers, state }: ReplicaView): string {
  const where = providers.length === 0 ? job : providers.map(plain).join(' and ')
  return state === 'ready' ? where : `${where} (${state})`
}

/** The activity of a replica that is not ready, and its duration: `fetching model: 26 % of 8.0 GB, for 2 min`. */
export function replicaActivityText({ doing, sinceAt }: Pick<ReplicaView, 'doing' | 'sinceAt'>, now?: number): string {
  if (doing === undefined) return ''
  const ms = now === undefined || sinceAt === undefined ? 0 : now - sinceAt
  return ms < 1000 ? plain(doing) : `${plain(doing)}, for ${roughly(ms)}`
}

/** Why a service is not ready: its first starting replica's activity, or the error. `now` adds the duration. */
export function serviceActivityText({ state, note, replicas }: ServiceView, now?: number): string {
  const isBusy = ({ doing, state: replicaState }: ReplicaView): boolean =>
    doing !== undefined && replicaState !== 'leaving'
  const replica = replicas.find(isBusy) ?? (state === 'starting' ? replicas[0] : undefined)
  if (replica === undefined || state === 'failed') return plain(note)
  const where = replica.providers.map(plain).join(' and ')
  return `${where === '' ? '' : `${where}: `}${replicaActivityText(replica, now)}`
}

/** Prints the URL and API key for local clients of a service. */
export function printAddress(err: Sink, access: { address: string; key: string }, { name, url }: ServiceView): void {
  const { address, key } = access
  err.line(`  export OPENAI_BASE_URL=${address} OPENAI_API_KEY=${key}`)
  err.line(`  the model name is ${name}; the program's other endpoints are under ${url}/`)
}

/** A batch's progress: `batch_1: 120 of 2000 lines, from anna`. */
export function batchText({ batch, key, total, done, waits }: BatchView): string {
  const senderText = key === undefined ? [] : [`from ${plain(key)}`]
  return [`${batch}: ${done} of ${total} lines`, ...senderText, ...(waits === undefined ? [] : [plain(waits)])].join(
    ', '
  )
}

export function timeToFirstByteText({ firstByteMs }: ReplicaView): string {
  return firstByteMs === undefined ? '' : duration(firstByteMs)
}
