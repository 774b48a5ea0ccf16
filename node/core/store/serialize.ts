/**
 * `serialize` of `node:v8` for a large state, in slices, so that the node can do other work in between. `deserialize` reads
 * the result as it reads any other, also in version 0.1.0.
 */
import { deepStrictEqual } from 'node:assert'
import { setImmediate as yieldToEventLoop } from 'node:timers/promises'
import { DefaultSerializer, deserialize, serialize } from 'node:v8'

const SLICE_MS = 10
/** How deep the tables of leases and jobs lie in a snapshot. Everything below is written in one piece. */
const TABLE_DEPTH = 5
/** How V8 marks the begin and the end of an object. Its properties lie between, and their number behind. */
const BEGIN = Buffer.from('o')
const END = Buffer.from('{')
/** Has what a snapshot has: tables, rows below them, byte arrays, and text that V8 aligns. */
const SAMPLE = { hash: Uint8Array.of(1), a: { b: { c: { d: { row: ['ü€', { key: Uint8Array.of(2, 3) }] } } } }, z: 1 }

let checked: Promise<void> | undefined

/**
 * Resolves with the bytes in pieces, because joining them takes time too. If slices are not possible, all is written at
 * once: the value may have more than plain data, or this version of V8 other marks.
 * @param value nobody changes it meanwhile
 * @param sliceMs how long a slice may take. 0: each part of the tables is a slice
 */
export async function serializeInSlices(value: unknown, sliceMs = SLICE_MS): Promise<Buffer[]> {
  checked ??= checkMarks()
  try {
    await checked
    return await slicesOf(value, sliceMs)
  } catch {
    return [serialize(value)]
  }
}

/** Rejects if `deserialize` does not read what is written here. */
async function checkMarks(): Promise<void> {
  deepStrictEqual(deserialize(Buffer.concat(await slicesOf(SAMPLE, 0))), SAMPLE)
}

async function slicesOf(value: unknown, sliceMs: number): Promise<Buffer[]> {
  const slices: Buffer[] = []
  let out = new DefaultSerializer()
  let sinceMs = performance.now()
  const write = async (part: unknown, depth: number): Promise<void> => {
    if (performance.now() - sinceMs >= sliceMs) {
      // One for everything would sort the objects that it has seen again after each garbage collection.
      slices.push(out.releaseBuffer())
      out = new DefaultSerializer()
      await yieldToEventLoop()
      sinceMs = performance.now()
    }
    if (depth === TABLE_DEPTH || !isPlain(part)) return void out.writeValue(withoutSharing(part))
    const entries = Object.entries(part)
    out.writeRawBytes(BEGIN)
    for (const [key, property] of entries) {
      out.writeValue(key)
      await write(property, depth + 1)
    }
    out.writeRawBytes(END)
    out.writeUint32(entries.length)
  }
  out.writeHeader()
  await write(value, 0)
  return [...slices, out.releaseBuffer()]
}

function isPlain(value: unknown): value is Record<string, unknown> {
  return Object.prototype.toString.call(value) === '[object Object]'
}

/**
 * A copy in which no object appears twice. V8 would refer to the first one by its number, and it has not counted the
 * objects that were begun above.
 */
function withoutSharing(value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return value
  if (Array.isArray(value)) return value.map(withoutSharing)
  if (value instanceof Uint8Array) return value.subarray()
  if (!isPlain(value)) throw new TypeError(`a slice cannot have a ${value.constructor.name}`)
  // The spread keeps a key `__proto__` as a property, which the assignment then changes.
  const copy = { ...value }
  for (const key of Object.keys(copy)) copy[key] = withoutSharing(copy[key])
  return copy
}
