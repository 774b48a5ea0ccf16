/** Fuzzes a parser. It may reject inputs only with its declared errors, and must not block the event loop for long. */
import fc from 'fast-check'
import { inputsOf, type InputFormat } from './inputs.ts'

/** A fuzz target. */
export interface Parser extends InputFormat {
  name: string
  parse: (input: Buffer) => unknown
  /**
   * The maximum CPU time without yielding to the event loop, in ms.
   * @default 50
   */
  maxMs?: number
  /** The error classes with which it may reject an input. By default it must not throw. */
  refuses?: ReadonlyArray<abstract new (...args: never[]) => Error>
}

interface FuzzOptions {
  inputs: number
  seed: number
  /** Overrides the parser's CPU time limit. */
  maxMs?: number
}

/** A fuzzing failure. The message includes the seed and the input. */
export class FuzzError extends Error {
  override readonly name: string = 'FuzzError'
}

class SlowError extends Error {}

/** The default limit. A node cannot respond to anything while a parser blocks its event loop. */
const MAX_MS = 50
/**
 * An input counts as slow only if every repetition is slow. Another process, the JIT compiler or garbage collection can
 * delay a single one.
 */
const REPETITIONS = 4
const SHOWN_CHARS = 400

/** @throws FuzzError for the first failure, with the input shrunk as far as possible */
export async function fuzz(parser: Parser, options: FuzzOptions): Promise<void> {
  const { inputs, seed, maxMs = parser.maxMs ?? MAX_MS } = options
  const property = fc.asyncProperty(inputsOf(parser), async (input) => await tryOnce(parser, input, maxMs))
  const firstRun = await fc.check(property, { numRuns: inputs, seed, endOnFailure: true })
  if (!firstRun.failed) return
  // Shrinking a slow input would take minutes, since most smaller inputs are slow too.
  const isSlow = firstRun.errorInstance instanceof SlowError
  const result = isSlow ? firstRun : await fc.check(property, { seed, path: firstRun.counterexamplePath ?? '' })
  const [input = Buffer.alloc(0)] = result.counterexample ?? []
  const cause = result.errorInstance as Error
  throw new FuzzError(
    `${parser.name}, seed ${seed}: ${cause.message}\ninput (${input.length} bytes): ${JSON.stringify(input.toString('latin1')).slice(0, SHOWN_CHARS)}`,
    { cause }
  )
}

async function tryOnce(parser: Parser, input: Buffer, maxMs: number): Promise<void> {
  const startMs = performance.now()
  await parse(parser, input)
  if (performance.now() - startMs <= maxMs) return
  let fastestMs = Infinity
  for (let i = 0; i < REPETITIONS && fastestMs > maxMs; i++)
    fastestMs = Math.min(fastestMs, await longestBlockMs(parser, input))
  if (fastestMs > maxMs)
    throw new SlowError(`it takes ${Math.round(fastestMs)} ms of CPU time, and ${maxMs} are allowed`)
}

/** The longest CPU time for which the parser blocks the event loop. */
async function longestBlockMs(parser: Parser, input: Buffer): Promise<number> {
  let longestUs = 0
  let isDone = false
  let lastUsage = process.threadCpuUsage()
  const onIteration = (): void => {
    const { user, system } = process.threadCpuUsage(lastUsage)
    longestUs = Math.max(longestUs, user + system)
    lastUsage = process.threadCpuUsage()
    if (!isDone) setImmediate(onIteration)
  }
  setImmediate(onIteration)
  await parse(parser, input)
  isDone = true
  onIteration()
  return longestUs / 1000
}

/** Runs the parser, and ignores the errors that it declares in `refuses`. */
export async function parse({ parse, refuses = [] }: Parser, input: Buffer): Promise<void> {
  try {
    await parse(input)
  } catch (error) {
    if (!refuses.some((type) => error instanceof type)) throw error
  }
}
