/** Fragments of the progress messages of `swarm run`. */
import { causeName } from '../../core/text/end-cause.ts'
import type { PlanRow } from '../../../protocol/requester/job.ts'
import type { LogEvent } from '../../core/events/events.ts'
import type { JobMember, JobView } from '../../jobs/job.ts'
import { units } from '../format/gpus.ts'
import { placed, plain } from '../format/text.ts'
import { duration, listed, priceText, shortPeer } from '../format/units.ts'

/** The relay that a pair of providers uses. Empty if it needs none. */
export function relayOf(event: LogEvent, view: JobView): string {
  if (event['kind'] !== 'relay') return ''
  const { relay, relayName } = event as { relay?: string; relayName?: string }
  return relayName === undefined ? nameOf(view, relay) : plain(relayName)
}

/** Whether the providers are connected directly or through relays, as reported so far. */
export function connection(relayed: ReadonlyMap<string, string>): string {
  const relays = [...relayed.values()].filter((relay) => relay !== '')
  if (relayed.size === 0) return ''
  if (relays.length === 0) return ' directly'
  const some = relays.length === relayed.size ? '' : ` ${relays.length} of ${relayed.size} pairs`
  return `,${some} relayed by ${listed([...new Set(relays)])}`
}

/** `lost calm-otter (1 of 2; silent for 10 s), continuing with 1` */
export function memberLost(event: LogEvent): string {
  const { name, detail, left, nodes } = event as { name?: unknown; detail?: unknown; left?: unknown; nodes?: unknown }
  const lost = Number(nodes) - Number(left)
  const why = detail === '' ? '' : `; ${plain(String(detail))}`
  return `lost ${plain(String(name))} (${lost} of ${Number(nodes)}${why}), continuing with ${Number(left)}`
}

/** For `job:lead-changed`, `job:member-added` and `job:member-joined`. */
export function memberChange(event: LogEvent): string {
  const name = plain(String(event['name']))
  if (event.event === 'job:lead-changed') return `${name} is the lead now`
  if (event.event === 'job:member-joined') return `${name} has joined the training`
  return `${name} is starting as the replacement for rank ${Number(event['rank'])}`
}

export function names({ members }: JobView): string {
  return listed(members.map(({ name }) => plain(name)))
}

export function nameOf({ members }: Pick<JobView, 'members'>, peer: string | undefined): string {
  return plain(members.find((member) => member.peer === peer)?.name ?? shortPeer(peer ?? 'a provider'))
}

export function leased({ members }: JobView, plan: readonly PlanRow[]): string {
  const spares = new Set(plan.filter(({ role }) => role === 'spare').map(({ peer }) => peer))
  return listed(
    members.map(
      ({ peer, name, units: leased, priceMicroPerGpuHour, payment }) =>
        `${plain(name)} (${units(leased)}, ${priceText(priceMicroPerGpuHour * leased.length, payment?.currency)}/h${spares.has(peer) ? ', the spare' : ''})`
    )
  )
}

export function roles({ members }: JobView): string {
  return listed(
    members.map((member) => {
      const roles = roleNames(member)
      return roles.length === 0 ? plain(member.name) : `${plain(member.name)} (${roles.join(', ')})`
    })
  )
}

export function reason(event: LogEvent): string {
  const { cause, detail, failedName } = event as { cause?: string; detail?: string; failedName?: string }
  const why = plain(detail || causeName(cause ?? '') || 'no reason given')
  // If two providers could not connect, the reason already names them.
  if (!failedName) return why
  if (why.startsWith('udp between ')) return placed(why, plain(failedName))
  return event['restart'] === true ? `lost ${plain(failedName)}: ${why}` : `${plain(failedName)}: ${why}`
}

/** What follows a failed attempt. A wait of less than a second is not mentioned. */
export function again(event: LogEvent): string {
  if (event['restart'] === true) return '; restarting on the remaining providers'
  const waitMs = Number(event['waitMs'] ?? 0)
  return waitMs < 1000 ? '; retrying' : `; retrying in ${duration(waitMs)}`
}

/** The roles of a member in words: `driver` is the protocol's name for the lead. */
export function roleNames({ roles }: Pick<JobMember, 'roles'>): string[] {
  return roles.map((role) => (role === 'driver' ? 'lead' : role))
}
