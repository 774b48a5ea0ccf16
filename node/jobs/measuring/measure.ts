/**
 * Benchmarks a provider's units. All of them multiply matrices at the same time, so that one GPU cannot pose as two.
 * This node measures the time itself and recomputes a random row, since a provider could lie about both.
 */
import { hash, randomInt } from 'node:crypto'
import { createInterface } from 'node:readline'
import type { Duplex } from 'node:stream'
import { setImmediate as pause } from 'node:timers/promises'

/** The modulus of the matrix entries in `units.py`. */
const PRIME = 61
const HASH_BYTES = 8
/** Sized so that a CPU or a GPU needs a few tenths of a second. */
const BENCHMARK_SIZES = { cpu: { size: 512, rounds: 4 }, cuda: { size: 4096, rounds: 4 } } as const
const REPETITIONS = 3

export interface Measurement {
  units: number
  /** The speed of the slowest unit while all were working, one value per repetition. */
  teraflops: number[]
}

/** The provider returned a wrong product or a malformed response. */
export class WrongProductError extends Error {}

/** @param now monotonic clock, ms */
export async function measure(connection: Duplex, now: () => number = () => performance.now()): Promise<Measurement> {
  connection.on('error', () => {})
  const reader = createInterface({ input: connection })
  connection.once('close', () => reader.close())
  const lines = reader[Symbol.asyncIterator]()
  const readResponse = async (): Promise<Array<Record<string, unknown>>> => {
    const { value, done } = await lines.next()
    if (done === true) throw new Error('the provider ended the measurement')
    return JSON.parse(value) as Array<Record<string, unknown>>
  }
  try {
    const units = await readResponse()
    const { size, rounds } = units.every(({ device }) => device === 'cuda') ? BENCHMARK_SIZES.cuda : BENCHMARK_SIZES.cpu
    const teraflops: number[] = []
    let task = { seed: 0, size, rounds }
    let digests: Array<Record<string, unknown>> = []
    for (let repetition = 0; repetition < REPETITIONS; repetition++) {
      task = { seed: randomInt(2 ** 30), size, rounds }
      const start = now()
      connection.write(`${JSON.stringify({ multiply: task })}\n`)
      digests = await readResponse()
      teraflops.push((2 * size ** 3 * rounds) / ((now() - start) * 1e9))
    }
    const round = randomInt(rounds)
    const row = randomInt(size)
    connection.write(`${JSON.stringify({ row: { round, row } })}\n`)
    const rowResponses = await readResponse()
    const rightMatrix = matrixOf(task.seed, size)
    for (let unit = 0; unit < units.length; unit++) {
      const digest = (digests[unit]?.['digests'] as unknown[] | undefined)?.[round]
      const expected = productRow(task.seed + 1 + 1000 * unit + round, rightMatrix, size, row)
      if (!isValidRow(rowResponses[unit], { digest, row, expected }))
        throw new WrongProductError(`unit ${unit + 1} of ${units.length} returned a wrong matrix product`)
      await pause()
    }
    return { units: units.length, teraflops }
  } finally {
    connection.destroy()
  }
}

/** The row must be correct, and must match the digest that the provider committed to earlier. */
function isValidRow(
  response: Record<string, unknown> | undefined,
  { digest, row, expected }: { digest: unknown; row: number; expected: Buffer }
): boolean {
  const [hashes, receivedRow] = [response?.['hashes'], response?.['row']].map((text) =>
    Buffer.from(String(text), 'base64')
  )
  if (hashes === undefined || receivedRow === undefined || !receivedRow.equals(expected)) return false
  const rowHash = hashes.subarray(row * HASH_BYTES, (row + 1) * HASH_BYTES)
  return (
    hash('sha256', hashes) === digest && hash('sha256', receivedRow, 'buffer').subarray(0, HASH_BYTES).equals(rowHash)
  )
}

/** Generates the same matrix entries as `units.py`. */
function matrixEntry(seed: number, index: number): number {
  let x = (Math.imul(index, 2_654_435_761) + seed) >>> 0
  x = Math.imul(x ^ (x >>> 15), 2_246_822_519) >>> 0
  return ((x ^ (x >>> 13)) >>> 0) % PRIME
}

function matrixOf(seed: number, size: number): Uint8Array {
  const matrix = new Uint8Array(size * size)
  for (let index = 0; index < matrix.length; index++) matrix[index] = matrixEntry(seed, index)
  return matrix
}

function productRow(leftSeed: number, rightMatrix: Uint8Array, size: number, row: number): Buffer {
  const sums = new Float64Array(size)
  for (let k = 0; k < size; k++) {
    const factor = matrixEntry(leftSeed, row * size + k)
    for (let column = 0; column < size; column++)
      sums[column] = (sums[column] as number) + factor * (rightMatrix[k * size + column] as number)
  }
  return Buffer.from(sums.map((sum) => sum % PRIME))
}
