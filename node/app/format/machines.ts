/** Formats the machine list, for the terminal and the dashboard. */
import { formatTotal } from '../../core/text/money.ts'
import type { SHARED_ALERTS } from '../../jobs/machines/report.ts'
import type { MachineDetails, MachineView } from '../../jobs/machine-schema.ts'
import type { NotOfferedCode } from '../../jobs/running/why-not-offered.ts'
import { plain } from './text.ts'
import { ago, count, hours, priceText, shortPeer } from './units.ts'

const NOT_OFFERED_TEXTS = new Map<string, string>(
  Object.entries({
    disabled: 'not a provider',
    restored: 'restored backup not confirmed',
    draining: 'draining',
    price: 'invalid price',
    'disk-full': 'disk full',
    'disk-read-only': 'disk read-only',
    'no-runtime': 'cannot run jobs',
    paused: 'paused',
    hours: 'outside its hours',
    traffic: 'traffic limit reached',
    'gpus-withheld': 'GPUs not available',
    pool: 'pool not ready',
    'not-allowed': 'not offered to you',
    'no-advert': 'offers nothing',
    'no-answer': 'no answer yet'
  } satisfies Record<NotOfferedCode | 'not-allowed' | 'no-advert' | 'no-answer', string>)
)

/** Reasons for not being offered that indicate a fault, rather than the owner's choice. */
const FAULTS: ReadonlySet<string> = new Set<NotOfferedCode>([
  'restored',
  'price',
  'disk-full',
  'disk-read-only',
  'no-runtime',
  'traffic'
])

const WARNING_TEXTS = new Map<string, string>(
  Object.entries({
    'no-relay': 'unreachable behind NAT',
    'gpu-hot': 'GPU too hot',
    'gpu-failing': 'GPU failing',
    'disk-low': 'disk nearly full',
    'memory-low': 'memory nearly full',
    'traffic-high': 'near its traffic limit',
    'fails-here': 'jobs fail there',
    'pool-fails': 'pool cannot start providers',
    'newer-version': 'update needs a restart',
    outdated: 'outdated: needs swarm update'
  } satisfies Record<(typeof SHARED_ALERTS)[number] | 'outdated', string>)
)

/** Sanitizes a peer's text: removes control characters, and bidi marks that would reverse the rest of the line. */
export function peerText(text: string): string {
  return plain(text).replace(/\p{Bidi_Control}/gu, '')
}

export function machineName({ name, peer }: Pick<MachineView, 'name' | 'peer'>): string {
  return peerText(name) || shortPeer(peer)
}

export function ownerText({ relation, friend, member, attestedImage }: MachineView): string {
  if (relation === 'self') return 'this machine'
  if (attestedImage !== undefined) return `attested with ${attestedImage}`
  return relation === 'mine' ? 'you' : peerText(friend ?? member ?? 'member')
}

export function notOfferedText(code: string): string {
  return NOT_OFFERED_TEXTS.get(code) ?? code
}

export function stateText({ isOnline, notOffered, use, units, isFromAdvert }: MachineView): string {
  if (!isOnline) return 'offline'
  if (notOffered !== undefined) return notOfferedText(notOffered)
  if (use !== undefined && use.busy > 0 && use.busy >= units.length) return 'in use'
  return isFromAdvert === true ? 'online' : 'available'
}

/**
 * Classifies a machine for display. `rest` is neutral: the machine is deliberately not offered, or known only from its
 * advert (the announcement that a provider broadcasts).
 */
export function machineHealth({ isOnline, notOffered, isFromAdvert }: MachineView): 'good' | 'rest' | 'bad' {
  if (!isOnline) return 'bad'
  if (notOffered === undefined) return isFromAdvert === true ? 'rest' : 'good'
  return FAULTS.has(notOffered) ? 'bad' : 'rest'
}

export function needsAttention(machine: MachineView): boolean {
  return machineHealth(machine) === 'bad' || machine.warnings.length > 0
}

export function contactText({ isOnline, lastContactAt }: MachineView, nowAt: number): string {
  if (isOnline) return 'now'
  return lastContactAt === undefined ? 'unknown' : ago(lastContactAt, nowAt)
}

/** `2 × A100 80GB`, or `CPU`. */
export function unitsText({ units }: MachineView): string {
  const names = units.map(({ model, memoryGb, claimed }) =>
    model === 'cpu'
      ? 'CPU'
      : `${peerText(model).toUpperCase()}${memoryGb === 0 ? '' : ` ${memoryGb}GB`}${claimed ? ' (claimed)' : ''}`
  )
  const groups = Map.groupBy(names, (name) => name)
  return [...groups].map(([name, { length }]) => (length === 1 ? name : `${length} × ${name}`)).join(', ')
}

/** Busy units and utilization: `1 of 2, 97%`. */
export function utilizationText({ use, units }: MachineView): string {
  if (use === undefined || units.length === 0) return ''
  return `${use.busy} of ${units.length}${use.utilisationPct === undefined ? '' : `, ${use.utilisationPct}%`}`
}

export function yourPriceText({ price, isFromAdvert }: MachineView): string {
  if (price === undefined) return ''
  if (price.microPerHour === 0) return 'free'
  const amount = priceText(price.microPerHour, price.currency)
  if (price.currency === undefined) return `${amount} credits`
  return isFromAdvert === true ? `up to ${amount}` : amount
}

export function warningTexts({ warnings }: MachineView): string[] {
  return warnings.map((code) => WARNING_TEXTS.get(code) ?? code)
}

/** `12 machines: 11 online, 1 offline` */
export function machinesLine(machines: readonly MachineView[]): string {
  const online = machines.filter(({ isOnline }) => isOnline).length
  const offline = machines.length - online
  return `${count(machines.length, 'machine')}: ${online} online${offline === 0 ? '' : `, ${offline} offline`}`
}

export function jobLines({ jobs }: MachineDetails): string[] {
  return jobs.map(({ job, name, requester }) => peerText(`${name} (${job}) for ${requester}`))
}

export function earningsText({ month, providedMs, earned }: MachineDetails): string {
  const money = earned.map(({ micro, currency }) => formatTotal(micro, currency)).join(' and ')
  return `${hours(providedMs)} provided${money === '' ? '' : `, ${money} earned`} in ${peerText(month)}`
}

/** Explains why no jobs or earnings are shown for an online machine. */
export function noDetailsText({ isFromAdvert }: MachineView): string {
  return isFromAdvert === true
    ? 'It sends no report, because it does not know your node. This is its advert.'
    : "It sends details, jobs and earnings only to its owner's machines. Its owner marks those with `swarm own add`."
}

export const OUTDATED_MEMBERS_WARNING =
  'this node reaches no other member, so its list may be outdated: it can lack later admissions and removals'
