/** Makes inputs for a parser: changed samples, and pieces of its language in any order. */
import fc from 'fast-check'

/** What inputs for a parser are made of. */
export interface Language {
  /** Inputs that the parser knows. It reads the first without an error. */
  samples: ReadonlyArray<string | Uint8Array>
  /** Pieces that mean something to it, such as separators and keywords. */
  words?: readonly string[]
  /** The longest input that its caller lets through. */
  maxBytes: number
}

/** Numbers that overflow, or mean something to many formats. */
const BYTES = [0, 1, 0x20, 0x7f, 0x80, 0xff]
const NUMBERS = [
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
/** One in so many repetitions fills the whole input, which shows what takes time with the square of the length. */
const RARE = 200

type Edit = readonly [kind: number, at: number, length: number, value: number]

/** An arbitrary of fast-check, so that a failure shrinks to few edits. */
export function inputsOf({ samples, words = [], maxBytes }: Language): fc.Arbitrary<Buffer> {
  const bases = samples.map((sample) => Buffer.from(sample as string))
  const pieces = [...words, ...NUMBERS].map((word) => Buffer.from(word))
  const number = fc.nat(0xffff)
  const edits = fc.array(fc.tuple(fc.nat(6), number, fc.nat(40), number), { minLength: 1, maxLength: 5 })
  const change = (sample: number, changes: readonly Edit[]): Buffer =>
    changes.reduce<Buffer>(
      (bytes, edit) => edited(bytes, edit, bases, pieces, maxBytes),
      bases[sample] ?? Buffer.alloc(0)
    )
  const changed = fc.tuple(fc.nat(bases.length - 1), edits).map(([sample, changes]) => change(sample, changes))
  const built = fc
    .array(fc.nat(pieces.length - 1), { maxLength: 40 })
    .map((places) => Buffer.concat(places.map((place) => pieces[place] ?? Buffer.alloc(0))).subarray(0, maxBytes))
  return fc.oneof({ weight: 4, arbitrary: changed }, { weight: 1, arbitrary: built })
}

/** An input of any length: a sample in which one part is repeated. */
interface GrowingInput {
  description: string
  maxRepeats: number
  withRepeats: (repeats: number) => Buffer
}

export function growingInputsOf({ samples, words = [], maxBytes }: Language): fc.Arbitrary<GrowingInput> {
  const wordOrLength = fc.oneof(fc.constantFrom(...words, ...NUMBERS), fc.integer({ min: 1, max: 40 }))
  return fc.tuple(fc.nat(samples.length - 1), fc.nat(), wordOrLength).map(([index, place, repeated]) => {
    const sample = Buffer.from(samples[index] as string)
    const at = place % (sample.length + 1)
    const part = typeof repeated === 'string' ? Buffer.from(repeated) : sample.subarray(at, at + repeated)
    return {
      description: `${JSON.stringify(part.toString('latin1'))} repeated at byte ${at} of sample ${index}`,
      maxRepeats: Math.floor(Math.max(0, maxBytes - sample.length) / Math.max(1, part.length)),
      withRepeats: (repeats) =>
        Buffer.concat([sample.subarray(0, at), Buffer.alloc(part.length * repeats, part), sample.subarray(at)])
    }
  })
}

function edited(
  bytes: Buffer,
  [kind, place, length, value]: Edit,
  bases: readonly Buffer[],
  pieces: readonly Buffer[],
  maxBytes: number
): Buffer {
  const at = Math.floor((place / 0x10000) * (bytes.length + 1))
  const before = bytes.subarray(0, at)
  const after = bytes.subarray(at)
  const joined = (...parts: readonly Uint8Array[]): Buffer => Buffer.concat(parts).subarray(0, maxBytes)
  switch (kind) {
    case 0:
      return joined(before, after.subarray(length))
    case 1: {
      const part = after.subarray(0, Math.max(1, length))
      const most = Math.floor((maxBytes - bytes.length) / Math.max(1, part.length))
      const times = value % RARE === 0 ? most : Math.min(most, value % 8)
      return joined(before, Buffer.alloc(part.length * Math.max(0, times), part), after)
    }
    case 2:
      return joined(before, pieces[value % pieces.length] ?? Buffer.alloc(0), after)
    case 3:
      return joined(before, pieces[value % pieces.length] ?? Buffer.alloc(0), after.subarray(length))
    case 4:
      return joined(before, Buffer.from([BYTES[value % BYTES.length] ?? 0]), after.subarray(1))
    case 5:
      return joined(before, Buffer.from([(after[0] ?? 0) ^ (1 << (value % 8))]), after.subarray(1))
    default: {
      const other = bases[value % bases.length] ?? Buffer.alloc(0)
      return joined(before, other.subarray(Math.floor((place / 0x10000) * other.length)))
    }
  }
}
