/** Generates fuzz inputs: mutated samples, and random sequences of the format's tokens. */
import fc from 'fast-check'

/** Describes a parser's input format to the generator. */
export interface InputFormat {
  /** Seed inputs. The first must parse without an error. */
  samples: ReadonlyArray<string | Uint8Array>
  /** Meaningful tokens, such as separators and keywords. */
  words?: readonly string[]
  /** The maximum input size that the parser's caller allows. */
  maxBytes: number
}

/** Byte values that overflow, or are special in many formats. */
const SPECIAL_BYTES = [0, 1, 0x20, 0x7f, 0x80, 0xff]
const SPECIAL_TOKENS = [
  '0',
  '-1',
  '1e999',
  '999999999999999999999',
  'NaN',
  '1.5',
  '__proto__',
  'constructor',
  '\uFEFF',
  '\u0000',
  '\n',
  ' ',
  '"'
]
/** One in this many repeat mutations fills the input up to its maximum size, to expose quadratic run time. */
const FULL_REPEAT_ONE_IN = 200

type Edit = readonly [kind: number, at: number, length: number, value: number]

/** Returns a fast-check arbitrary, so that a failure shrinks to a few edits. */
export function inputsOf({ samples, words = [], maxBytes }: InputFormat): fc.Arbitrary<Buffer> {
  const bases = samples.map((sample) => Buffer.from(sample as string))
  const tokens = [...words, ...SPECIAL_TOKENS].map((word) => Buffer.from(word))
  const number = fc.nat(0xffff)
  const edits = fc.array(fc.tuple(fc.nat(6), number, fc.nat(40), number), { minLength: 1, maxLength: 5 })
  const mutate = (sample: number, changes: readonly Edit[]): Buffer =>
    changes.reduce<Buffer>(
      (bytes, edit) => applyEdit(bytes, edit, bases, tokens, maxBytes),
      bases[sample] ?? Buffer.alloc(0)
    )
  const mutated = fc.tuple(fc.nat(bases.length - 1), edits).map(([sample, changes]) => mutate(sample, changes))
  const tokenSequences = fc
    .array(fc.nat(tokens.length - 1), { maxLength: 40 })
    .map((indexes) =>
      Buffer.concat(indexes.map((position) => tokens[position] ?? Buffer.alloc(0))).subarray(0, maxBytes)
    )
  return fc.oneof({ weight: 4, arbitrary: mutated }, { weight: 1, arbitrary: tokenSequences })
}

/** An input of adjustable length: a sample in which one part is repeated. */
interface GrowingInput {
  description: string
  maxRepeats: number
  withRepeats: (repeats: number) => Buffer
}

export function growingInputsOf({ samples, words = [], maxBytes }: InputFormat): fc.Arbitrary<GrowingInput> {
  const wordOrLength = fc.oneof(fc.constantFrom(...words, ...SPECIAL_TOKENS), fc.integer({ min: 1, max: 40 }))
  return fc.tuple(fc.nat(samples.length - 1), fc.nat(), wordOrLength).map(([index, position, repeated]) => {
    const sample = Buffer.from(samples[index] as string)
    const at = position % (sample.length + 1)
    const part = typeof repeated === 'string' ? Buffer.from(repeated) : sample.subarray(at, at + repeated)
    return {
      description: `${JSON.stringify(part.toString('latin1'))} repeated at byte ${at} of sample ${index}`,
      maxRepeats: Math.floor(Math.max(0, maxBytes - sample.length) / Math.max(1, part.length)),
      withRepeats: (repeats) =>
        Buffer.concat([sample.subarray(0, at), Buffer.alloc(part.length * repeats, part), sample.subarray(at)])
    }
  })
}

/**
 * Applies one mutation. By `kind`: 0 deletes bytes, 1 repeats bytes, 2 inserts a token, 3 replaces bytes with a token,
 * 4 sets a special byte, 5 flips a bit, and 6 splices in the end of another sample.
 */
function applyEdit(
  bytes: Buffer,
  [kind, position, length, value]: Edit,
  bases: readonly Buffer[],
  tokens: readonly Buffer[],
  maxBytes: number
): Buffer {
  const at = Math.floor((position / 0x10000) * (bytes.length + 1))
  const before = bytes.subarray(0, at)
  const after = bytes.subarray(at)
  const joined = (...parts: readonly Uint8Array[]): Buffer => Buffer.concat(parts).subarray(0, maxBytes)
  switch (kind) {
    case 0:
      return joined(before, after.subarray(length))
    case 1: {
      const part = after.subarray(0, Math.max(1, length))
      const maxRepeats = Math.floor((maxBytes - bytes.length) / Math.max(1, part.length))
      const times = value % FULL_REPEAT_ONE_IN === 0 ? maxRepeats : Math.min(maxRepeats, value % 8)
      return joined(before, Buffer.alloc(part.length * Math.max(0, times), part), after)
    }
    case 2:
      return joined(before, tokens[value % tokens.length] ?? Buffer.alloc(0), after)
    case 3:
      return joined(before, tokens[value % tokens.length] ?? Buffer.alloc(0), after.subarray(length))
    case 4:
      return joined(before, Buffer.from([SPECIAL_BYTES[value % SPECIAL_BYTES.length] ?? 0]), after.subarray(1))
    case 5:
      return joined(before, Buffer.from([(after[0] ?? 0) ^ (1 << (value % 8))]), after.subarray(1))
    default: {
      const other = bases[value % bases.length] ?? Buffer.alloc(0)
      return joined(before, other.subarray(Math.floor((position / 0x10000) * other.length)))
    }
  }
}
