/**
 * Checksums of the database's rules for privacy and spending. They say which rule is damaged, also after
 * LevelDB has copied the damage into a new table. They have separate keys, which older releases ignore.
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

/** The keys with checksums, each with the shape without which its reader would fail. */
const RULES = [
  { prefix: '!data!name ', what: 'the rule of dataset', shape: () => z.object({ name: z.string(), path: z.string() }) },
  { prefix: '!data!prints ', what: 'the list of files of dataset', shape: () => z.array(z.string()) },
  { prefix: '!data!result ', what: 'the rule of the result', shape: () => z.object({}) },
  {
    prefix: '!history!cost/',
    what: 'the cost of',
    shape: () => z.object({ jobs: z.array(z.string()), settled: z.array(z.object({})) })
  }
]

const ruleOf = (key: string): (typeof RULES)[number] | undefined => RULES.find(({ prefix }) => key.startsWith(prefix))

/** The hook with which every write of a rule writes its checksum, atomically. */
export const addChecksum: Prewrite = (change, batch) => {
  const key = `${change.sublevel?.prefix ?? ''}${change.key}`
  if (ruleOf(key) === undefined) return
  const checksumKey = CHECKSUM_PREFIX + key
  batch.add(
    change.type === 'del'
      ? { type: 'del', key: checksumKey }
      : { type: 'put', key: checksumKey, value: checksumOf(key, change.value) }
  )
}

/**
 * Reports the rules that have changed or are gone, and then takes them as they are, since an older release may have
 * changed them. Rules without a checksum get one, and unreadable ones are removed.
 */
export async function checkRules(db: Db, onMismatch: (rules: string[]) => void): Promise<void> {
  const checksums = new Map(
    (await entriesBelow(db, CHECKSUM_PREFIX)).map(([key, sum]) => [key.slice(CHECKSUM_PREFIX.length), sum])
  )
  const listed = new Map((await Promise.all(RULES.map(({ prefix }) => entriesBelow(db, prefix)))).flat())
  const mismatches: string[] = []
  const repairs: Change[] = []
  for (const key of new Set([...checksums.keys(), ...listed.keys()])) {
    const rule = ruleOf(key)
    const checksum = checksums.get(key)
    const stored = listed.get(key)
    if (checksum && stored && checksumOf(key, stored).equals(checksum)) continue
    const value = stored && rule && parseState(Buffer.from(stored), rule.shape()) !== undefined ? stored : undefined
    if (checksum !== undefined || value === undefined)
      mismatches.push(rule ? `${rule.what} ${key.slice(rule.prefix.length)}` : 'a rule')
    repairs.push(
      value === undefined ? { type: 'del', key: rule ? key : CHECKSUM_PREFIX + key } : { type: 'put', key, value }
    )
  }
  if (mismatches.length > 0) onMismatch(mismatches)
  await db.batch(repairs, { sync: true })
}

function checksumOf(key: string, value: Uint8Array): Buffer {
  return Buffer.from(crc32(value, crc32(key)).toString(16))
}

async function entriesBelow(db: Db, prefix: string): Promise<Array<[string, Uint8Array]>> {
  return await db.iterator({ gte: prefix, lt: `${prefix}\u{10ffff}` }).all()
}
