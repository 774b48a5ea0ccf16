/** Builds this machine's reports for other nodes' machine lists. `queue-report.ts` adds the jobs. */
import { wholeUnitOf } from '../../../protocol/fit/slots.ts'
import type { PeerId, ResourceAdvert, UnitOffer } from '../../../protocol/messages/messages.ts'
import { monthOf } from '../../../protocol/payment/money.ts'
import { isWelcome } from '../../../protocol/provider/bidding/offer.ts'
import { isExempt, configuredPrice } from '../../../protocol/provider/price.ts'
import type { ProviderLive } from '../../../protocol/provider/state.ts'
import { POOL_OF_NOTE } from '../../../protocol/pool/types.ts'
import { omitUndefined } from '../../core/given.ts'
import type { RuleName } from '../alerts/rules.ts'
import type { Earnings } from '../bills/earnings.ts'
import type { NodeStatus, ProviderView } from '../node.ts'
import {
  type MachineDetails,
  MAX_NAME_CHARS,
  MAX_ROWS,
  MAX_TEXT_CHARS,
  MAX_WARNINGS,
  type Report
} from '../machine-schema.ts'

/** The alerts about the machine itself. Alerts about the owner's jobs and wallet are private. */
export const SHARED_ALERTS = [
  'no-relay',
  'gpu-hot',
  'gpu-failing',
  'disk-low',
  'memory-low',
  'traffic-high',
  'fails-here',
  'pool-fails',
  'newer-version'
] as const satisfies RuleName[]

const CPU_MODEL = 'cpu'

export interface OwnState {
  status: NodeStatus
  /** `live` has the effective settings, which may admit fewer peers than the owner configured. */
  live: ProviderLive
  /** Whether this node is a CI runner that uses a project key. */
  isGuest: boolean
  /** Whether this node has ever granted a lease, or a machine has used one of its join tokens. */
  hasProvided?: boolean
}

/** The minimal report: only what this provider's advert or a bid would also reveal to this peer. */
export function publicReport({ status, live, isGuest }: OwnState, to: PeerId): Report {
  const { settings } = status.provider
  const isTemporary = isGuest || settings.exitsAt !== undefined || POOL_OF_NOTE in settings.notes
  const isAllowed = live.settings !== undefined && isWelcome(live.settings, to)
  const refusal = settings.offering ? 'not-allowed' : 'no-advert'
  return {
    name: status.name.slice(0, MAX_NAME_CHARS),
    version: status.version,
    units: settings.offering ? gpusOrCpu(unitsOf(settings.units)) : [],
    warnings: [],
    ...(settings.offering && isAllowed ? { price: priceFor(live, status.peer, to) } : { notOffered: refusal }),
    ...(isTemporary && { isTemporary }),
    ...(status.networkMark !== undefined && { hasToken: status.owner !== undefined })
  }
}

/**
 * The public report, plus status codes and the units' utilization by Swarm jobs. The hardware of a machine that is
 * never offered stays private.
 */
export function sharedReport(state: OwnState, to: PeerId): Report {
  const { status, live } = state
  const notOffered = status.provider.notOfferedCode
  // An idle provider does not say so, since it may get its first job at any moment.
  const hasNeverProvided = state.hasProvided === false && (notOffered === 'disabled' || notOffered === 'no-runtime')
  const report = { ...publicReport(state, to), ...(hasNeverProvided && { hasNeverProvided }) }
  const alerts = new Set(status.alerts?.map(({ rule }) => rule))
  const warnings = SHARED_ALERTS.filter((rule) => alerts.has(rule))
  if (notOffered === 'disabled') return { ...report, notOffered, warnings }
  const isAllowed = live.settings !== undefined && isWelcome(live.settings, to)
  return {
    ...report,
    units: allUnits(status.provider),
    use: utilizationOf(status.provider),
    warnings,
    ...omitUndefined({ notOffered, price: isAllowed ? priceFor(live, status.peer, to) : undefined })
  }
}

export function ownerReport(state: OwnState, to: PeerId, earnings: Earnings, nowAt: number): Report {
  const { status } = state
  return { ...sharedReport(state, to), units: allUnits(status.provider), details: detailsOf(status, earnings, nowAt) }
}

/**
 * Builds a report from an advert, for a machine that refuses this node its report. It has no utilization, because an
 * advert is too stale for that.
 */
export function advertReport(advert: ResourceAdvert): Report {
  const { name, versions, units, priceMicroPerGpuHour, payment, notes } = advert
  const money = payment && { currency: payment.currency }
  return {
    name: name.slice(0, MAX_NAME_CHARS),
    version: versions.swarm.slice(0, MAX_NAME_CHARS),
    units: gpusOrCpu(unitsOf(units)),
    warnings: [],
    price: { microPerHour: priceMicroPerGpuHour, ...money },
    isFromAdvert: true,
    ...(POOL_OF_NOTE in notes && { isTemporary: true as const })
  }
}

function priceFor(live: ProviderLive, self: PeerId, to: PeerId): NonNullable<Report['price']> {
  const { priceMicroPerGpuHour, payment } = configuredPrice(live)
  if (payment === undefined) return { microPerHour: priceMicroPerGpuHour }
  const isFree = to === self || (live.settings !== undefined && isExempt(live.settings, to))
  return isFree ? { microPerHour: 0 } : { microPerHour: priceMicroPerGpuHour, currency: payment.currency }
}

function unitsOf(units: readonly UnitOffer[]): Report['units'] {
  return units.map(({ model, memoryGb, claimed }) => ({ model, memoryGb, claimed }))
}

/** All units, including withheld GPUs, which are currently not offered. The advert already reveals those in a note. */
function allUnits({ settings: { units, withheld = [] } }: ProviderView): Report['units'] {
  return gpusOrCpu([...unitsOf(units), ...withheld.map(({ model }) => ({ model, memoryGb: 0, claimed: false }))])
}

function gpusOrCpu(units: Report['units']): Report['units'] {
  const gpus = units.filter(({ model }) => model !== CPU_MODEL)
  return gpus.length === 0 ? units : gpus
}

/**
 * The utilization of the leased units. It uses only the leases' meters, so that the owner's own programs are not
 * revealed.
 */
function utilizationOf(provider: ProviderView): NonNullable<Report['use']> {
  const { leases } = provider
  const models = new Set(allUnits(provider).map(({ model }) => model))
  const leased = leases.flatMap(({ units }) => units).filter(({ model }) => models.has(model))
  // Several small jobs can share the CPU, so count each whole unit only once.
  const busy = new Set(leased.map(({ unit }) => wholeUnitOf(unit)))
  const meters = leases
    .flatMap(({ usage = [] }) => usage)
    .filter(({ unit, model }) => model !== CPU_MODEL && busy.has(unit))
  const levels = meters.flatMap(({ now }) => now.utilisationPct ?? [])
  if (levels.length === 0) return { busy: busy.size }
  const mean = levels.reduce((sum, level) => sum + level, 0) / levels.length
  return { busy: busy.size, utilisationPct: Math.min(100, Math.round(mean)) }
}

function detailsOf(
  { peer, provider, warnings, alerts = [] }: NodeStatus,
  earnings: Earnings,
  nowAt: number
): MachineDetails {
  const month = monthOf(nowAt)
  const { providedMs = 0, money = [] } = earnings.months.find((one) => one.month === month) ?? {}
  const texts = [...warnings, ...alerts.map(({ text, fix }) => (fix === '' ? text : `${text}; see: ${fix}`))]
  return {
    ...omitUndefined({ notOffered: provider.notOffered?.slice(0, MAX_TEXT_CHARS) }),
    warnings: texts.slice(0, MAX_WARNINGS).map((text) => text.slice(0, MAX_TEXT_CHARS)),
    jobs: provider.leases.slice(0, MAX_ROWS).map(({ job, name, requester, friend, knownAs, units }) => ({
      job,
      name: name.slice(0, MAX_NAME_CHARS),
      requester: requester === peer ? 'its owner' : (friend ?? knownAs ?? requester).slice(0, MAX_NAME_CHARS),
      units: units.length
    })),
    month,
    providedMs,
    earned: money.flatMap(({ currency, earnedMicro }) => (earnedMicro === 0 ? [] : { currency, micro: earnedMicro }))
  }
}
