/**
 * The journal's format: which records are kept, how a state is computed from them, and their serialization.
 * Storage is handled by `node/core/store/`.
 */
import { fromString } from 'uint8arrays/from-string'
import { toString } from 'uint8arrays/to-string'
import type { JournalRecord, StateMachine } from './state-machine.ts'

/** The version of the serialization. A reader refuses a higher one. */
export const JOURNAL_VERSION = 1

/** Whether a record goes to the journal. Volatile records only pass through `apply`. */
export function isDurable(record: JournalRecord): boolean {
  return record.volatile !== true
}

const SUMMARY_FIELDS = ['job', 'attempt', 'lease', 'epoch', 'peer', 'cause', 'seq'] as const

/** A record's summary for the `journal:written` event: its type and identifiers, without its content. */
export function recordSummary(record: JournalRecord): Record<string, string | number> & { type: string } {
  const summary: Record<string, string | number> & { type: string } = { type: record.type }
  for (const field of SUMMARY_FIELDS) {
    const value: unknown = (record as unknown as Record<string, unknown>)[field]
    if (typeof value === 'string' || typeof value === 'number') summary[field] = value
  }
  return summary
}

/** Applies the records in order, starting from `from` or the state machine's initial state. */
export function fold<S, R extends JournalRecord>(
  stateMachine: Pick<StateMachine<S, R>, 'initial' | 'apply'>,
  records: Iterable<R>,
  from?: S
): S {
  let state = from ?? stateMachine.initial()
  for (const record of records) state = stateMachine.apply(state, record)
  return state
}

/** Encodes the durable records of one transition as a line of JSON. Bytes, `undefined` and NaN are preserved. */
export function encodeRecords(records: readonly JournalRecord[]): string {
  return JSON.stringify({ version: JOURNAL_VERSION, records: records.map(toJson) })
}

/** Decodes a line from `encodeRecords`. Throws a RangeError for a newer version and a SyntaxError for anything else. */
export function decodeRecords<R extends JournalRecord>(line: string): R[] {
  const { version, records } = JSON.parse(line) as { version?: unknown; records?: unknown }
  checkVersion(version)
  if (!Array.isArray(records)) throw new SyntaxError('a journal line has no records')
  return records.map(fromJson) as R[]
}

function checkVersion(version: unknown): void {
  if (typeof version !== 'number') throw new SyntaxError('a journal line has no version')
  if (version > JOURNAL_VERSION) {
    throw new RangeError(
      `the journal has version ${version}, but this Swarm reads at most ${JOURNAL_VERSION}: start a newer version of Swarm`
    )
  }
}

/**
 * Values that JSON lacks become objects with one key: `$bytes` (base64), `$undefined`, `$number` (NaN and infinities),
 * and `$object` around an object that has a key beginning with `$` itself.
 */
function toJson(value: unknown): unknown {
  if (value === undefined) return { $undefined: true }
  if (typeof value === 'number' && !Number.isFinite(value)) return { $number: String(value) }
  if (value instanceof Uint8Array) return { $bytes: toString(value, 'base64') }
  if (Array.isArray(value)) return value.map(toJson)
  if (typeof value !== 'object' || value === null) return value
  const plain = Object.fromEntries(Object.entries(value).map(([key, field]) => [key, toJson(field)]))
  return Object.keys(plain).some((key) => key.startsWith('$')) ? { $object: plain } : plain
}

function fromJson(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(fromJson)
  if (typeof value !== 'object' || value === null) return value
  const fields = value as Record<string, unknown>
  if ('$undefined' in fields) return undefined
  if (typeof fields['$number'] === 'string') return Number(fields['$number'])
  if (typeof fields['$bytes'] === 'string') return fromString(fields['$bytes'], 'base64')
  const plain = '$object' in fields ? (fields['$object'] as Record<string, unknown>) : fields
  return Object.fromEntries(Object.entries(plain).map(([key, field]) => [key, fromJson(field)]))
}
