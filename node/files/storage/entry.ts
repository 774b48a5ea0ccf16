/**
 * Schemas for the entries of a job's storage (the file store for its checkpoints) and for changes to them. Both need
 * validation, since they also come from other nodes.
 */
import * as z from 'zod'
import { JobApiRefusal } from '../job-api/route.ts'

const COUNT = z.int().min(0)

const ENTRY = z
  .object({
    /** Path without a leading slash: `run-1/checkpoint_2/model.pt`. */
    key: z.string().refine(isKey),
    /** Digest of the bytes; empty for a folder. */
    sha256: z.string().regex(/^([0-9a-f]{64})?$/),
    sizeBytes: COUNT,
    /** The time when a member received it, in epoch ms. */
    at: z.int()
  })
  .refine(({ key, sha256, sizeBytes }) => (key.endsWith('/') ? sha256 === '' && sizeBytes === 0 : sha256 !== ''))
/** One file, or a folder that was created explicitly: its key ends in `/` and it has no bytes. */
export type StorageEntry = z.infer<typeof ENTRY>

const OP = z.union([
  z.object({ op: z.literal('put'), entry: ENTRY }),
  z.object({ op: z.literal('delete'), key: z.string(), deep: z.boolean() })
])
/** One change. A `deep` delete removes everything below the key too. */
export type StorageOp = z.infer<typeof OP>

const VERSION = z.object({ attempt: COUNT, seq: COUNT })
/**
 * The version of a storage. `seq` counts the changes. A later attempt always wins, so a partitioned node that continued
 * alone never overrides the next attempt.
 */
export type StorageVersion = z.infer<typeof VERSION>

/** Negative if `a` is older. */
export function compareVersions(a: StorageVersion, b: StorageVersion): number {
  return a.attempt - b.attempt || a.seq - b.seq
}

/** The maximum length of a key, and its maximum number of components. */
const MAX_KEY_BYTES = 1024
const MAX_DEPTH = 32

/**
 * Validates a key from a program: no empty, `.` or `..` components and no control characters. Throws `JobApiRefusal`
 * 400.
 */
export function checkKey(text: string): string {
  const key = text.replace(/^\/+/, '')
  if (isKey(key)) return key
  throw new JobApiRefusal(400, `${JSON.stringify(text.slice(0, 200))} is not a path in the storage`)
}

function isKey(key: string): boolean {
  const parts = key.replace(/\/$/, '').split('/')
  return (
    parts.length <= MAX_DEPTH &&
    Buffer.byteLength(key) <= MAX_KEY_BYTES &&
    parts.every((part) => part !== '' && part !== '.' && part !== '..' && !/\p{Cc}/u.test(part))
  )
}

/** Whether a value from another node is an entry. */
export function isEntry(value: unknown): value is StorageEntry {
  return ENTRY.safeParse(value).success
}

/** Whether a value from another node is a change. */
export function isOp(value: unknown): value is StorageOp {
  return OP.safeParse(value).success
}

/** Whether a value from another node is a version. */
export function isVersion(value: unknown): value is StorageVersion {
  return VERSION.safeParse(value).success
}

const INDEX = z.object({ version: VERSION, entries: z.array(ENTRY) })
/** The version and entries of one copy of a storage. */
export type StorageIndex = z.infer<typeof INDEX>

/** Parses an index that another node sent. Returns undefined if it is invalid. */
export function indexIn(value: unknown): StorageIndex | undefined {
  return INDEX.safeParse(value).data
}

/**
 * The keys in `allKeys` that a delete removes: the key itself, as a file or folder, and with `deep` everything below
 * it.
 */
export function keysOf({ key, deep }: Extract<StorageOp, { op: 'delete' }>, allKeys: Iterable<string>): string[] {
  const folder = key.endsWith('/') ? key : `${key}/`
  return [...allKeys].filter((each) => each === key || each === folder || (deep && each.startsWith(folder)))
}
