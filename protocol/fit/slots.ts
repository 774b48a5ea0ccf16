/**
 * Packed jobs share a CPU unit (README, section 6.3). Each leases a slot, such as `cpu:0/2`, with the cores and memory
 * that it requested. Receipts and proofs treat a slot like any other unit.
 */
import type { Requirements, UnitId, UnitOffer } from '../messages/messages.ts'
import { isGpu } from './units.ts'

export type SlotNeeds = Pick<Requirements, 'gpus' | 'cpus' | 'memoryMib' | 'packed'>
/** A unit or slot that is in use. */
export type UnitInUse = Pick<UnitOffer, 'unit' | 'cpus' | 'memoryMib'>

const SLOT = /^(cpu:\d+)\/(\d{1,4})$/
/** Tolerance for floating-point error in sums of fractional cores. */
const CORE_TOLERANCE = 1e-9

/** The unit that a slot is part of. Any other id is returned as it is. */
export function wholeUnitOf(unit: UnitId): UnitId {
  return SLOT.exec(unit)?.[1] ?? unit
}

export function isSlot(unit: UnitId): boolean {
  return SLOT.test(unit)
}

/** An upper bound on the other jobs in the unit at offer time, read from the first slot's number (see `nextSlot`). */
export function neighboursOf(units: ReadonlyArray<Pick<UnitInUse, 'unit'>>): number {
  return Number(SLOT.exec(units[0]?.unit ?? '')?.[2] ?? 0)
}

/**
 * The CPU unit that a packed job can share. Undefined if the job is not packed, needs GPUs, declares no cores or
 * memory, or needs all of either.
 */
export function sharedUnitFor(needs: SlotNeeds, units: readonly UnitOffer[]): UnitOffer | undefined {
  if (needs.packed !== true || needs.gpus !== undefined || !(needs.cpus > 0 && needs.memoryMib > 0)) return undefined
  return units.find((unit) => !isGpu(unit) && needs.cpus < unit.cpus && needs.memoryMib < unit.memoryMib)
}

/** How many such jobs fit into an empty unit. */
export function slotCount(needs: SlotNeeds, { cpus, memoryMib }: UnitOffer): number {
  return Math.floor(Math.min((cpus + CORE_TOLERANCE) / needs.cpus, memoryMib / needs.memoryMib))
}

/** A slot of `parentUnit` with an unused number. `fitsBeside` says whether there is room for it. */
export function nextSlot(
  { cpus, memoryMib }: SlotNeeds,
  parentUnit: UnitOffer,
  taken: readonly UnitInUse[]
): UnitOffer {
  const used = new Set(taken.flatMap(({ unit }) => (wholeUnitOf(unit) === parentUnit.unit ? [unit] : [])))
  let number = used.size
  while (used.has(`${parentUnit.unit}/${number}`)) number++
  return { ...parentUnit, unit: `${parentUnit.unit}/${number}`, cpus, memoryMib }
}

/** Whether two units or slots cannot be leased at the same time, whatever their sizes. */
export function overlaps(one: UnitId, other: UnitId): boolean {
  return one === other || wholeUnitOf(one) === other || wholeUnitOf(other) === one
}

/** Whether a provider can lease `wanted` while `taken` are in use. */
export function fitsBeside(
  wanted: UnitInUse,
  taken: readonly UnitInUse[],
  { units, maxSlots = 0 }: { units: readonly UnitOffer[]; maxSlots?: number }
): boolean {
  if (taken.some(({ unit }) => overlaps(unit, wanted.unit))) return false
  if (!isSlot(wanted.unit)) return true
  const parentUnit = units.find(({ unit }) => unit === wholeUnitOf(wanted.unit))
  if (parentUnit === undefined) return false
  const slots = [wanted, ...taken.filter(({ unit }) => wholeUnitOf(unit) === parentUnit.unit)]
  const total = (field: 'cpus' | 'memoryMib'): number => slots.reduce((sum, slot) => sum + slot[field], 0)
  return (
    slots.length <= maxSlots &&
    total('cpus') <= parentUnit.cpus + CORE_TOLERANCE &&
    total('memoryMib') <= parentUnit.memoryMib
  )
}
