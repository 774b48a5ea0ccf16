/**
 * Measures the units of a provider: all of them multiply matrices at the same time, so that one GPU cannot pass for two. This
 * node takes the time itself and computes a random row again, since a provider can lie about both.
 */
import { hash, randomInt } from 'node:crypto'
import { createInterface } from 'node:readline'
import type { Duplex } from 'node:stream'
import { setImmediate as pause } from 'node:timers/promises'

/** What `units.py` multiplies. */
const PRIME = 61
const HASH_BYTES = 8
/** The processor and a GPU need some tenths of a second for this. */
const WORK = { cpu: { size: 512, rounds: 4 }, cuda: { size: 4096, rounds: 4 } } as const
const TIMES = 3

export interface Measurement {
  units: number
  /** The speed of the slowest unit while all of them worked, one value for each time. */
  teraflops: number[]
}

/** A provider that computes something else, or does not answer as it should. */
export class WrongProductError extends Error {}

/** @param now monotonic clock, ms */
export async function measure(connection: Duplex, now: () => number = () => performance.now()): Promise<Measurement> {
  connection.on('error', () => {})
  const reader = createInterface({ input: connection })
  connection.once('close', () => reader.close())
  const lines = reader[Symbol.asyncIterator]()
  const next = async (): Promise<Array<Record<string, unknown>>> => {
    const { value, done } = await lines.next()
    if (done === true) throw new Error('the provider ended the measurement')
    return JSON.parse(value) as Array<Record<string, unknown>>
  }
  try {
    const units = await next()
    const { size, rounds } = units.every(({ device }) => device === 'cuda') ? WORK.cuda : WORK.cpu
    const teraflops: number[] = []
    let asked = { seed: 0, size, rounds }
    let digests: Array<Record<string, unknown>> = []
    for (let time = 0; time < TIMES; time++) {
      asked = { seed: randomInt(2 ** 30), size, rounds }
      const start = now()
      connection.write(`${JSON.stringify({ multiply: asked })}\n`)
      digests = await next()
      teraflops.push((2 * size ** 3 * rounds) / ((now() - start) * 1e9))
    }
    const round = randomInt(rounds)
    const row = randomInt(size)
    connection.write(`${JSON.stringify({ row: { round, row } })}\n`)
    const answers = await next()
    const right = matrixOf(asked.seed, size)
    for (let unit = 0; unit < units.length; unit++) {
      const digest = (digests[unit]?.['digests'] as unknown[] | undefined)?.[round]
      const expected = productRow(asked.seed + 1 + 1000 * unit + round, right, size, row)
      if (!isRight(answers[unit], { digest, row, expected }))
        throw new WrongProductError(`unit ${unit + 1} of ${units.length} returned a wrong matrix product`)
      await pause()
    }
    return { units: units.length, teraflops }
  } finally {
    connection.destroy()
  }
}

/** The row must be right, and must have been there when the digest came. */
function isRight(
  answer: Record<string, unknown> | undefined,
  { digest, row, expected }: { digest: unknown; row: number; expected: Buffer }
): boolean {
  const [hashes, given] = [answer?.['hashes'], answer?.['row']].map((text) => Buffer.from(String(text), 'base64'))
  if (hashes === undefined || given === undefined || !given.equals(expected)) return false
  const own = hashes.subarray(row * HASH_BYTES, (row + 1) * HASH_BYTES)
  return hash('sha256', hashes) === digest && hash('sha256', given, 'buffer').subarray(0, HASH_BYTES).equals(own)
}

/** The same entries as in `units.py`. */
function entry(seed: number, at: number): number {
  let x = (Math.imul(at, 2_654_435_761) + seed) >>> 0
  x = Math.imul(x ^ (x >>> 15), 2_246_822_519) >>> 0
  return ((x ^ (x >>> 13)) >>> 0) % PRIME
}

function matrixOf(seed: number, size: number): Uint8Array {
  const matrix = new Uint8Array(size * size)
  for (let at = 0; at < matrix.length; at++) matrix[at] = entry(seed, at)
  return matrix
}

function productRow(left: number, right: Uint8Array, size: number, row: number): Buffer {
  const sums = new Float64Array(size)
  for (let k = 0; k < size; k++) {
    const factor = entry(left, row * size + k)
    for (let column = 0; column < size; column++)
      sums[column] = (sums[column] as number) + factor * (right[k * size + column] as number)
  }
  return Buffer.from(sums.map((sum) => sum % PRIME))
}
