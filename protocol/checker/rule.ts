/** Types and helpers that the rules of the event log checker share. */
import type { PeerRecord } from '../peer.ts'

/** One line of the event log (README section 12). Only the fields that the checker reads have a type. */
export interface LogLine {
  /** Wall-clock time, in ms. */
  t: number
  /** Monotonic time, in ms. */
  mono: number
  node: string
  event: string
  job?: string
  attempt?: number
  epoch?: number
  peer?: string
  [field: string]: unknown
}

/** The invariants that a log can violate (README section 11). */
export type Invariant =
  | 'I1'
  | 'I2'
  | 'I3'
  | 'I4'
  | 'I5'
  | 'I6'
  | 'I7'
  | 'I8'
  | 'I9'
  | 'I16'
  | 'I17'
  | 'I18'
  | 'I19'
  | 'I20'
  | 'I22'
  | 'I23'

/** A violated invariant, with the numbers (from 1) of the lines that show it. */
export interface Violation {
  invariant: Invariant
  message: string
  lines: number[]
}

/** What to expect of a log. */
export interface CheckOptions {
  /** Whether the log runs until the system is quiescent, so that every job must have ended. @default false */
  complete?: boolean
  /** How late a timer may fire, in ms, before a hold (a short reservation of units) counts as overdue. @default 1000 */
  slackMs?: number
}

/** A line with its number, from 1. */
export interface NumberedLine {
  line: LogLine
  at: number
}

/**
 * Checks one or more invariants. Each node's lines arrive in order, but lines of different nodes may be interleaved.
 */
export interface Rule {
  see(entry: NumberedLine): void
  end?(): void
}

/** Called for each violation that a rule finds. */
export type Report = (invariant: Invariant, message: string, ...lines: number[]) => void

export type RecordType = PeerRecord['type']

/** A journalled record, as `journal:written` and `node:restarted` show it. */
export interface RecordSummary {
  type: RecordType
  lease?: string
  job?: string
  attempt?: number
  epoch?: number
  peer?: string
}

/** The records that a line shows as journalled, either written now or found by a replay. */
export function recordsOf(line: LogLine): RecordSummary[] {
  const hasRecords = line.event === 'journal:written' || line.event === 'node:restarted'
  return hasRecords && Array.isArray(line['records']) ? (line['records'] as RecordSummary[]) : []
}

/** Returns the value for a key, creating it if it is missing. */
export function getOrCreate<V>(values: Map<string, V>, key: string, make: () => V): V {
  let value = values.get(key)
  if (value === undefined) values.set(key, (value = make()))
  return value
}

/** The units that a line names. */
export function unitsOf(line: LogLine): string[] {
  return Array.isArray(line['units']) ? (line['units'] as string[]) : []
}

/** The key `job/attempt` of a line or record. A record may have it as `lease`. */
export function leaseOf(subject: { lease?: unknown; job?: string; attempt?: number }): string {
  return typeof subject.lease === 'string' ? subject.lease : `${subject.job ?? ''}/${subject.attempt ?? 0}`
}
