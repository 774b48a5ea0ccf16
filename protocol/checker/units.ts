/**
 * Checks units, holds and leases in an event log. A hold is a short reservation of units before a lease. Each hold gets
 * a higher epoch (a fencing token) than earlier ones on its units. `at` is a line number of the log.
 */
import { overlaps } from '../fit/slots.ts'
import type { LogLine, NumberedLine, RecordType, Report, Rule } from './rule.ts'
import { leaseOf, recordsOf, unitsOf, getOrCreate } from './rule.ts'

/** Events that must not happen under a lease once its units have a higher epoch. */
const LEASE_ACTIONS = new Set([
  'lease:granted',
  'lease:renewed',
  'lease:revived',
  'work:started',
  'tunnel:opened',
  'program:started'
])
const HOLD_ENDS = new Set(['hold:expired', 'hold:released', 'hold:preempted', 'lease:granted'])
const HOLD_END_RECORDS = new Set<RecordType>(['provider/holdOver', 'provider/leaseGranted'])

interface Hold {
  lease: string
  epoch: number
  untilMono: number
  at: number
}

/** The units of one provider, as its log shows them. */
const newUnits = () => ({
  /** For each unit, its highest epoch and the line that granted it. */
  epochs: new Map<string, { epoch: number; at: number }>(),
  /** The units of each hold, keyed by lease and epoch. */
  granted: new Map<string, string[]>(),
  /** For each unit, the lease that is currently running on it. */
  working: new Map<string, { key: string; at: number }>(),
  leased: new Map<string, { key: string; at: number }>(),
  holds: new Map<string, Hold>(),
  /** When a simulated slow write or hang ends. The node cannot end a hold before that. */
  stalledUntilMono: 0
})
type ProviderUnits = ReturnType<typeof newUnits>

/**
 * I1: a unit has at most one running lease, and none while any of its slots has one. I2: its epochs increase. I3:
 * nothing happens under an old epoch. I8: holds end within their TTL.
 */
export function createUnitsRule(report: Report, slackMs: number): Rule {
  const nodes = new Map<string, ProviderUnits>()
  return {
    see(entry) {
      const units = getOrCreate(nodes, entry.line.node, newUnits)
      if (entry.line.event === 'node:restarted') return resetAfterRestart(units)
      endHolds(units, entry)
      checkHolds(units, entry, report, slackMs)
      checkEpochs(units, entry, report)
      checkRunning(units, entry, report)
    }
  }
}

/** A node cleans up its previous run before it logs a restart, so nothing is running or held. Epochs are kept. */
function resetAfterRestart(units: ProviderUnits): void {
  units.working.clear()
  units.leased.clear()
  units.holds.clear()
  units.stalledUntilMono = 0
}

function endHolds(units: ProviderUnits, { line }: NumberedLine): void {
  if (HOLD_ENDS.has(line.event)) units.holds.delete(keyOf(line))
  for (const record of recordsOf(line)) if (HOLD_END_RECORDS.has(record.type)) units.holds.delete(keyOf(record))
}

function checkHolds(units: ProviderUnits, { line, at }: NumberedLine, report: Report, slackMs: number): void {
  if (line.event === 'sim:write-delayed') units.stalledUntilMono = line.mono + Number(line['forMs'])
  if (line.event === 'sim:resumed') units.stalledUntilMono = line.mono
  for (const [key, hold] of units.holds) {
    if (line.mono <= Math.max(hold.untilMono, units.stalledUntilMono) + slackMs) continue
    units.holds.delete(key)
    report(
      'I8',
      `the hold of ${hold.lease} (epoch ${hold.epoch}) is ${line.mono - hold.untilMono} ms past its TTL`,
      hold.at,
      at
    )
  }
  if (line.event !== 'hold:granted') return
  const ttlMs = Number(line['holdTtlMs'] ?? 0)
  units.holds.set(keyOf(line), { lease: leaseOf(line), epoch: line.epoch ?? 0, untilMono: line.mono + ttlMs, at })
}

function checkEpochs(units: ProviderUnits, { line, at }: NumberedLine, report: Report): void {
  const epoch = line.epoch ?? 0
  if (line.event === 'hold:granted') {
    for (const unit of unitsOf(line)) {
      const last = units.epochs.get(unit)
      if (last !== undefined && epoch <= last.epoch) {
        report('I2', `unit ${unit} was granted under epoch ${epoch} after ${last.epoch}`, last.at, at)
      } else units.epochs.set(unit, { epoch, at })
    }
    units.granted.set(keyOf(line), unitsOf(line))
  } else if (LEASE_ACTIONS.has(line.event)) {
    const affectedUnits = unitsOf(line).length > 0 ? unitsOf(line) : (units.granted.get(keyOf(line)) ?? [])
    for (const unit of affectedUnits) {
      const current = units.epochs.get(unit)
      if (current === undefined || epoch >= current.epoch) continue
      report('I3', `${line.event} on unit ${unit} under epoch ${epoch}, which is at ${current.epoch}`, current.at, at)
    }
  }
}

function checkRunning(units: ProviderUnits, entry: NumberedLine, report: Report): void {
  const { line } = entry
  if (line.event === 'lease:granted') occupy(units.leased, entry, 'leased', report)
  if (line.event === 'work:started') occupy(units.working, entry, 'running', report)
  if (line.event === 'work:stopped' || line.event === 'lease:ended') {
    vacate(units.working, keyOf(line))
    if (line.event === 'lease:ended') vacate(units.leased, keyOf(line))
  }
  for (const record of recordsOf(line)) {
    if (record.type !== 'provider/leaseEnded') continue
    vacate(units.leased, keyOf(record))
    vacate(units.working, keyOf(record))
  }
}

function occupy(
  occupants: ProviderUnits['working'],
  { line, at }: NumberedLine,
  stateName: string,
  report: Report
): void {
  for (const unit of unitsOf(line)) {
    const [, other] = [...occupants].find(([taken, { key }]) => overlaps(taken, unit) && key !== keyOf(line)) ?? []
    if (other !== undefined)
      report('I1', `unit ${unit} is ${stateName} for ${other.key} and ${keyOf(line)} at once`, other.at, at)
    occupants.set(unit, { key: keyOf(line), at })
  }
}

function vacate(occupants: ProviderUnits['working'], key: string): void {
  for (const [unit, row] of occupants) if (row.key === key) occupants.delete(unit)
}

function keyOf(subject: Pick<LogLine, 'epoch' | 'job' | 'attempt'> & { lease?: unknown }): string {
  return `${leaseOf(subject)}@${subject.epoch ?? 0}`
}
