/** Tries a parser with many inputs. It may refuse them with its own error, and has to be quick. */
import fc from 'fast-check'
import { inputsOf, type Language } from './inputs.ts'

/** A parser to try. */
export interface Parser extends Language {
  name: string
  parse: (input: Buffer) => unknown
  /**
   * Most CPU time in a row, in ms.
   * @default 50
   */
  maxMs?: number
  /** The errors by which it refuses an input. By default it must not throw. */
  refuses?: ReadonlyArray<abstract new (...args: never[]) => Error>
}

interface FuzzOptions {
  inputs: number
  seed: number
  /** Replaces the parser's limit of CPU time. */
  maxMs?: number
}

/** An input that the parser did not stand. The message has the seed and the input. */
export class FuzzError extends Error {
  override readonly name: string = 'FuzzError'
}

class SlowError extends Error {}

/** While a parser takes longer, its node answers nobody. */
const MAX_MS = 50
/** An input counts as slow if it is so each time: another process, the compiler or a collection can delay one. */
const REPETITIONS = 4
const SHOWN_CHARS = 400

/** @throws FuzzError for the first failure, made as small as possible */
export async function fuzz(parser: Parser, options: FuzzOptions): Promise<void> {
  const { inputs, seed, maxMs = parser.maxMs ?? MAX_MS } = options
  const property = fc.asyncProperty(inputsOf(parser), async (input) => await tryOnce(parser, input, maxMs))
  const found = await fc.check(property, { numRuns: inputs, seed, endOnFailure: true })
  if (!found.failed) return
  // To shrink a slow input would take minutes, since most of the smaller ones are slow too.
  const isSlow = found.errorInstance instanceof SlowError
  const result = isSlow ? found : await fc.check(property, { seed, path: found.counterexamplePath ?? '' })
  const [input = Buffer.alloc(0)] = result.counterexample ?? []
  const cause = result.errorInstance as Error
  throw new FuzzError(
    `${parser.name}, seed ${seed}: ${cause.message}\ninput (${input.length} bytes): ${JSON.stringify(input.toString('latin1')).slice(0, SHOWN_CHARS)}`,
    { cause }
  )
}

async function tryOnce(parser: Parser, input: Buffer, maxMs: number): Promise<void> {
  const began = performance.now()
  await parse(parser, input)
  if (performance.now() - began <= maxMs) return
  let least = Infinity
  for (let i = 0; i < REPETITIONS && least > maxMs; i++) least = Math.min(least, await longestBlockMs(parser, input))
  if (least > maxMs) throw new SlowError(`it takes ${Math.round(least)} ms of CPU time, and ${maxMs} are allowed`)
}

/** The most CPU time that the parser takes before it lets the event loop go on. */
async function longestBlockMs(parser: Parser, input: Buffer): Promise<number> {
  let longestUs = 0
  let isOver = false
  let before = process.threadCpuUsage()
  const onIteration = (): void => {
    const { user, system } = process.threadCpuUsage(before)
    longestUs = Math.max(longestUs, user + system)
    before = process.threadCpuUsage()
    if (!isOver) setImmediate(onIteration)
  }
  setImmediate(onIteration)
  await parse(parser, input)
  isOver = true
  onIteration()
  return longestUs / 1000
}

/** Ignores the errors by which the parser refuses an input. */
export async function parse({ parse, refuses = [] }: Parser, input: Buffer): Promise<void> {
  try {
    await parse(input)
  } catch (error) {
    if (!refuses.some((type) => error instanceof type)) throw error
  }
}
