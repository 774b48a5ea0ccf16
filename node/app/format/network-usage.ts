/** Formats the usage report of a managed network, for the terminal and the dashboard. */
import type { MissingMachine, NetworkUsage } from '../../jobs/usage/schema.ts'
import { machineName, peerText } from './machines.ts'
import { count, HOUR_MS } from './units.ts'

const MISSING_TEXTS: Readonly<Record<MissingMachine['reason'], string>> = {
  'no-answer': 'did not answer',
  refused: 'refused to answer',
  'only-yours': 'reported only your own use',
  removed: 'removed from the network'
}

/** Always two decimals, so that a column lines up. */
export function gpuHoursText(gpuMs: number): string {
  const text = (gpuMs / HOUR_MS).toFixed(2)
  return gpuMs > 0 && Number(text) === 0 ? '<0.01' : text
}

export function shareText(gpuMs: number, totalMs: number): string {
  return `${Math.round((100 * gpuMs) / totalMs)}%`
}

/** Machines choose their own names, so each is shown with its owner's. */
export function ownedMachineText(machine: Omit<MissingMachine, 'reason'>): string {
  return `${machineName(machine)} (${peerText(machine.owner)})`
}

/** What the report lacks, a line for each reason. */
export function uncountedLines({ missing, departedTokenMachines }: NetworkUsage): string[] {
  const lines = [...Map.groupBy(missing, ({ reason }) => reason)].map(
    ([reason, machines]) => `not counted, ${MISSING_TEXTS[reason]}: ${machines.map(ownedMachineText).join(', ')}`
  )
  if (departedTokenMachines === 0) return lines
  return [
    ...lines,
    `not counted: ${count(departedTokenMachines, 'machine')} that used a join token in this period and left`
  ]
}

export function noUsageText({ onlyOf }: NetworkUsage, month: string): string {
  return `no GPU hours ${onlyOf === undefined ? '' : 'of yours '}were reported for ${month}`
}
