/**
 * Checksums of the database's rules for privacy and spending. They say which rule is damaged, also after
 * LevelDB has copied the damage into a new table.
 */
import { crc32 } from 'node:zlib'
import * as z from 'zod'
import { parseState } from '../state/parse.ts'

type Change = { type: 'put'; key: string; value: Uint8Array } | { type: 'del'; key: string }
type Prewrite = (
  change: Change & { sublevel?: { prefix: string } | undefined },
  batch: { add: (change: Change) => unknown }
) => void

interface Db {
  iterator(range: { gte: string; lt: string }): { all(): Promise<Array<[string, Uint8Array]>> }
  batch(changes: Change[], options: { sync: boolean }): Promise<void>
}

/** The whole key of a rule follows this. */
export const CHECKSUM_PREFIX = '!checksums!'

/** The keys with checksums, each with the shape without which its reader would fail. `fallback` fills what damage removed. */
const RULES = [
  {
    prefix: '!data!name ',
    what: 'the rule of dataset',
    fallback: { only: 'mine' },
    shape: () => z.object({ name: z.string(), path: z.string() })
  },
  { prefix: '!data!prints ', what: 'the list of files of dataset', shape: () => z.array(z.string()) },
  { prefix: '!data!result ', what: 'the rule of the result', shape: () => z.object({}) },
  {
    prefix: '!history!cost/',
    what: 'the cost of',
    shape: () => z.object({ jobs: z.array(z.string()), settled: z.array(z.object({})) })
  }
]

/** The hook with which every write of a rule writes its checksum, atomically. */
export const addChecksum: Prewrite = (change, batch) => {
  const key = `${change.sublevel?.prefix ?? ''}${change.key}`
  if (!RULES.some(({ prefix }) => key.startsWith(prefix))) return
  const checksumKey = CHECKSUM_PREFIX + key
  batch.add(
    change.type === 'del'
      ? { type: 'del', key: checksumKey }
      : { type: 'put', key: checksumKey, value: checksumOf(key, change.value) }
  )
}

export interface Mismatch {
  rule: string
  /** Whether it is gone or unreadable. */
  isLost: boolean
}

/**
 * Reports the rules that have changed or are gone. The readable ones stay, with new checksums, for their owner
 * to check. A rule that never had a checksum gets one.
 */
export async function checkRules(db: Db, onMismatch: (mismatches: Mismatch[]) => void): Promise<void> {
  const mismatches: Mismatch[] = []
  const repairs: Change[] = []
  for (const { prefix, what, shape, fallback } of RULES) {
    const checksums = await entriesBelow(db, CHECKSUM_PREFIX + prefix)
    const values = await entriesBelow(db, prefix)
    const schema = shape()
    for (const name of new Set([...checksums.keys(), ...values.keys()])) {
      const key = prefix + name
      const checksum = checksums.get(name)
      const bytes = Buffer.from(values.get(name) ?? [])
      if (checksum !== undefined && checksumOf(key, bytes).equals(checksum)) continue
      const parsed = parseState<object>(bytes, schema)
      const isLost = parsed === undefined
      if (checksum !== undefined || isLost) mismatches.push({ rule: `${what} ${name}`, isLost })
      const value = checksum && fallback ? Buffer.from(JSON.stringify({ ...fallback, ...parsed })) : bytes
      repairs.push(isLost ? { type: 'del', key } : { type: 'put', key, value })
    }
  }
  onMismatch(mismatches)
  await db.batch(repairs, { sync: true })
}

function checksumOf(key: string, value: Uint8Array): Buffer {
  return Buffer.from(crc32(value, crc32(key)).toString(16))
}

/** By the rest of their keys. */
async function entriesBelow(db: Db, prefix: string): Promise<Map<string, Uint8Array>> {
  const entries = await db.iterator({ gte: prefix, lt: `${prefix}\u{10ffff}` }).all()
  return new Map(entries.map(([key, value]) => [key.slice(prefix.length), value]))
}
