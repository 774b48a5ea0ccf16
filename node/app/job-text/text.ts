/** Fragments of the progress messages of `swarm run`. */
import { causeName } from '../../core/text/end-cause.ts'
import type { PlanRow } from '../../../protocol/requester/job.ts'
import type { LogEvent } from '../../core/events/events.ts'
import type { JobMember, JobView } from '../../jobs/job.ts'
import { units } from '../format/gpus.ts'
import { withProviderName, plain } from '../format/text.ts'
import { duration, listed, priceText, shortPeer } from '../format/units.ts'
import { ReasonCode, type Reason } from '../../../protocol/messages/messages.ts'

/** The relay that a pair of providers uses. Empty if it needs none. */
export function relayOf(event: LogEvent, view: JobView): string {
  if (event['kind'] !== 'relay') return ''
  const { relay, relayName } = event as { relay?: string; relayName?: string }
  return relayName === undefined ? nameOf(view, relay) : plain(relayName)
}

/**
 * Says whether the providers are connected directly or through relays, as reported so far. `relayed` maps each pair of
 * providers to its relay, or to '' if direct.
 */
export function connectionText(relayed: ReadonlyMap<string, string>): string {
  const relays = [...relayed.values()].filter((relay) => relay !== '')
  if (relayed.size === 0) return ''
  if (relays.length === 0) return ' directly'
  const pairCount = relays.length === relayed.size ? '' : ` ${relays.length} of ${relayed.size} pairs`
  return `,${pairCount} relayed by ${listed([...new Set(relays)])}`
}

/** `lost calm-otter (1 of 2; silent for 10 s), continuing with 1` */
export function memberLostText(event: LogEvent, { maxNodes, sync }: JobView): string {
  const { name, detail, left, nodes } = event as { name?: unknown; detail?: unknown; left?: unknown; nodes?: unknown }
  const why = detail === '' ? '' : ` (${plain(String(detail))})`
  if (event['cause'] === 'not-started' && sync === undefined) return `${plain(String(name))} could not join${why}`
  if (maxNodes !== undefined) return `lost ${plain(String(name))}${why}, continuing with ${Number(left)}`
  const lost = Number(nodes) - Number(left)
  const detailText = detail === '' ? '' : `; ${plain(String(detail))}`
  return `lost ${plain(String(name))} (${lost} of ${Number(nodes)}${detailText}), continuing with ${Number(left)}`
}

/** For `job:lead-changed`, and the `job:member-` events other than a loss. */
export function memberChangeText(event: LogEvent, { sync }: JobView): string {
  const name = plain(String(event['name']))
  if (event.event === 'job:lead-changed') return `${name} is the lead now`
  if (event.event === 'job:member-unreachable') return `${name} is unreachable; the job waits for it`
  if (event.event === 'job:member-reachable') return `${name} is reachable again`
  if (event.event === 'job:member-passed-over')
    return `a provider is not added, because its ${event['limit'] === 'allowance' ? 'allowance' : 'time'} could run out before the job ends; a shorter --max-time or --min-nodes would admit it`
  if (event.event === 'job:member-returned')
    return `returned ${name}, which was idle; continuing with ${Number(event['left'])}`
  if (event.event === 'job:member-joined') return `${name} has joined the ${sync ? 'training' : 'cluster'}`
  if (sync === undefined) return `adding ${name} as a worker`
  return `${name} is starting as the replacement for rank ${Number(event['rank'])}`
}

export function memberNamesText({ members }: JobView): string {
  return listed(members.map(({ name }) => plain(name)))
}

export function nameOf({ members }: Pick<JobView, 'members'>, peer: string | undefined): string {
  return plain(members.find((member) => member.peer === peer)?.name ?? shortPeer(peer ?? 'a provider'))
}

export function leasedText({ members }: JobView, plan: readonly PlanRow[]): string {
  const spares = new Set(plan.filter(({ role }) => role === 'spare').map(({ peer }) => peer))
  return listed(
    members.map(
      ({ peer, name, units: leased, priceMicroPerGpuHour, payment }) =>
        `${plain(name)} (${units(leased)}, ${priceText(priceMicroPerGpuHour * leased.length, payment?.currency)}/h${spares.has(peer) ? ', the spare' : ''})`
    )
  )
}

export function memberRolesText({ members }: JobView): string {
  return listed(
    members.map((member) => {
      const roles = roleNames(member)
      return roles.length === 0 ? plain(member.name) : `${plain(member.name)} (${roles.join(', ')})`
    })
  )
}

/** Says why an attempt failed, and on which provider. */
export function reason(event: LogEvent): string {
  const {
    cause = '',
    detail = '',
    reasonCode,
    failedName
  } = event as Partial<Reason> & { cause?: string; failedName?: string }
  const detailText = plain(detail || causeName(cause) || 'no reason given')
  // If two providers could not connect, the reason already names them.
  if (!failedName) return detailText
  if (reasonCode === ReasonCode.noTunnel) return withProviderName(detailText, plain(failedName))
  return event['restart'] === true ? `lost ${plain(failedName)}: ${detailText}` : `${plain(failedName)}: ${detailText}`
}

/** Says what happens after a failed attempt. A delay of less than a second is not mentioned. */
export function retryText(event: LogEvent): string {
  if (event['restart'] === true) return '; restarting on the remaining providers'
  const waitMs = Number(event['waitMs'] ?? 0)
  return waitMs < 1000 ? '; retrying' : `; retrying in ${duration(waitMs)}`
}

/** Display names of a member's roles. `driver` is the protocol's name for the lead. */
export function roleNames({ roles }: Pick<JobMember, 'roles'>): string[] {
  return roles.map((role) => (role === 'driver' ? 'lead' : role))
}
