/**
 * An incremental version of `serialize` from `node:v8` for large states, which yields to the event loop between slices.
 * The output can be read by the ordinary `deserialize`.
 */
import { deepStrictEqual } from 'node:assert'
import { setImmediate as yieldToEventLoop } from 'node:timers/promises'
import { DefaultSerializer, deserialize, serialize } from 'node:v8'

const SLICE_MS = 10
/** The nesting depth of the lease and job tables in a snapshot. Deeper values are serialized in one piece. */
const TABLE_DEPTH = 5
/** V8's tags for the start and end of an object. Its properties go between them, and the property count follows. */
const BEGIN = Buffer.from('o')
const END = Buffer.from('{')
/** A self-test value with the features of a snapshot: nested tables, rows, byte arrays, and strings that V8 aligns. */
const SAMPLE = { hash: Uint8Array.of(1), a: { b: { c: { d: { row: ['ü€', { key: Uint8Array.of(2, 3) }] } } } }, z: 1 }

let formatCheck: Promise<void> | undefined

/**
 * Resolves with the bytes in chunks, because joining them takes time too. Falls back to a single `serialize` if the
 * value is not plain data, or this version of V8 uses different tags.
 * @param value must not be mutated until this resolves
 * @param sliceMs the time budget of a slice. With 0, each table entry is its own slice
 */
export async function serializeInSlices(value: unknown, sliceMs = SLICE_MS): Promise<Buffer[]> {
  formatCheck ??= checkFormat()
  try {
    await formatCheck
    return await slicesOf(value, sliceMs)
  } catch {
    return [serialize(value)]
  }
}

/** Rejects unless `deserialize` can read this module's output. */
async function checkFormat(): Promise<void> {
  deepStrictEqual(deserialize(Buffer.concat(await slicesOf(SAMPLE, 0))), SAMPLE)
}

async function slicesOf(value: unknown, sliceMs: number): Promise<Buffer[]> {
  const slices: Buffer[] = []
  let serializer = new DefaultSerializer()
  let sliceStartMs = performance.now()
  const write = async (part: unknown, depth: number): Promise<void> => {
    if (performance.now() - sliceStartMs >= sliceMs) {
      // Start a new serializer. A single one would reindex all the objects it has seen after each garbage collection.
      slices.push(serializer.releaseBuffer())
      serializer = new DefaultSerializer()
      await yieldToEventLoop()
      sliceStartMs = performance.now()
    }
    if (depth === TABLE_DEPTH || !isPlain(part)) return void serializer.writeValue(withoutSharing(part))
    const entries = Object.entries(part)
    serializer.writeRawBytes(BEGIN)
    for (const [key, property] of entries) {
      serializer.writeValue(key)
      await write(property, depth + 1)
    }
    serializer.writeRawBytes(END)
    serializer.writeUint32(entries.length)
  }
  serializer.writeHeader()
  await write(value, 0)
  return [...slices, serializer.releaseBuffer()]
}

function isPlain(value: unknown): value is Record<string, unknown> {
  return Object.prototype.toString.call(value) === '[object Object]'
}

/**
 * A deep copy in which no object appears twice. V8 would encode a repeat as a back-reference by number, and its
 * numbering misses the objects that were written as raw bytes.
 */
function withoutSharing(value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return value
  if (Array.isArray(value)) return value.map(withoutSharing)
  if (value instanceof Uint8Array) return value.subarray()
  if (!isPlain(value)) throw new TypeError(`a slice cannot have a ${value.constructor.name}`)
  // The spread keeps a `__proto__` key as an own property, so the assignment below does not set the prototype.
  const copy = { ...value }
  for (const key of Object.keys(copy)) copy[key] = withoutSharing(copy[key])
  return copy
}
