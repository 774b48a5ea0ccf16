/**
 * Allocates whole units, or a slot (a share of the CPU unit), to a job. Units may already be taken by leases, by holds
 * (granted to a job before its lease), or by reservations for queued jobs.
 */
import { loadsPtx } from '../fit/nvidia.ts'
import { fitsBeside, nextSlot, sharedUnitFor, type UnitInUse } from '../fit/slots.ts'
import { selectUnits } from '../fit/units.ts'
import type { ProviderSettings } from '../provider-settings.ts'
import type { Requirements, UnitOffer } from '../messages/messages.ts'
import { takesUnits } from './lease-phases.ts'
import type { Reservation } from './queue-state.ts'
import type { LeaseRow } from './state.ts'
import type { Transition } from './transition.ts'
import { isUnderTest, rows } from './units.ts'

/**
 * The units occupied by holds, leases and the given reservations.
 * @param isPreemptible selects the holds and leases to treat as free
 */
export function takenUnits(
  transition: Pick<Transition, 'state'>,
  reservations: readonly Reservation[],
  isPreemptible?: (row: LeaseRow) => boolean
): UnitInUse[] {
  const taken: UnitInUse[] = []
  for (const row of rows(transition)) if (takesUnits(row.phase) && !isPreemptible?.(row)) taken.push(...row.grant.units)
  for (const { units, needs } of reservations)
    for (const unit of units)
      if (!taken.some((each) => each.unit === unit)) taken.push({ unit, cpus: needs.cpus, memoryMib: needs.memoryMib })
  return taken
}

/** Whether every unit is taken as a whole, so that no job fits. */
export function isFull({ units }: ProviderSettings, taken: readonly UnitInUse[]): boolean {
  return units.every(({ unit }) => taken.some((each) => each.unit === unit))
}

/** The unit on which the job would get a slot, or undefined if it gets whole units. */
export function sharedUnit({ units, maxSlots = 0 }: ProviderSettings, needs: Requirements): UnitOffer | undefined {
  return maxSlots > 1 ? sharedUnitFor(needs, units) : undefined
}

/** The provider's units, without the GPUs for which its driver cannot compile the job's kernels. */
export function usableUnits({ units, versions }: ProviderSettings, { gpus }: Requirements): UnitOffer[] {
  return gpus?.ptx === undefined ? units : units.filter(({ compute }) => loadsPtx(gpus, compute, versions.driver ?? ''))
}

/** What one node of a job would lease while `taken` are in use. Undefined if it does not fit. */
export function allocate(
  settings: ProviderSettings,
  needs: Requirements,
  taken: readonly UnitInUse[]
): UnitOffer[] | undefined {
  const isTesting = isUnderTest(settings)
  const shared = sharedUnit(settings, needs)
  if (shared === undefined) {
    const free = usableUnits(settings, needs).filter((unit) => !isTesting(unit) && fitsBeside(unit, taken, settings))
    const units = selectUnits(needs, free, settings.units)
    return ncclLimit(settings, needs, units) === undefined ? units : undefined
  }
  const slot = nextSlot(needs, shared, taken)
  return !isTesting(shared) && fitsBeside(slot, taken, settings) ? [slot] : undefined
}

/** If NCCL could not start on these units, describes what the provider can lease instead. Otherwise undefined. */
export function ncclLimit(
  { together = [], withoutNccl = [] }: ProviderSettings,
  { gpus, nodes, maxNodes = nodes }: Requirements,
  units: readonly UnitOffer[] = []
): string | undefined {
  if (gpus === undefined) return undefined
  if (gpus.count * maxNodes > 1 && units.some(({ unit }) => withoutNccl.includes(unit)))
    return '1 for single-node jobs, as NCCL cannot start'
  const { length } = units.filter(({ unit }) => together.includes(unit))
  return length > 0 && length < together.length ? `${together.length} only together, as NCCL fails on fewer` : undefined
}

/**
 * Which of the preemptible holds and leases, as selected by `isPreemptible`, must end so that `units` can be leased.
 */
export function displacedBy(
  transition: Transition,
  settings: ProviderSettings,
  units: readonly UnitOffer[],
  isPreemptible: (row: LeaseRow) => boolean
): LeaseRow[] {
  const keptUnits = takenUnits(transition, [], isPreemptible)
  const displaced: LeaseRow[] = []
  for (const row of rows(transition).filter(isPreemptible)) {
    if (units.every((unit) => fitsBeside(unit, [...keptUnits, ...row.grant.units], settings)))
      keptUnits.push(...row.grant.units)
    else displaced.push(row)
  }
  return displaced
}
