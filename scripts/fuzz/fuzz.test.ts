import test from 'ava'
import fc from 'fast-check'
import { growsQuadratically } from '../../node/core/_growth.ts'
import { fuzz, FuzzError, parse, type Parser } from './fuzz.ts'
import { growingInputsOf } from './inputs.ts'
import { PARSERS } from './parsers.ts'

const INPUTS = 2_000
const GROWING_INPUTS = 15
const seed = Number(process.env['SWARM_FUZZ_SEED'] ?? Date.now() % 2 ** 31)

async function findQuadraticInput(parser: Parser, inputSeed: number): Promise<string | undefined> {
  const inputs = fc.sample(growingInputsOf(parser), { numRuns: GROWING_INPUTS, seed: inputSeed })
  for (const { description, maxRepeats, withRepeats } of inputs)
    if (await growsQuadratically((repeats) => parse(parser, withRepeats(repeats)), maxRepeats)) return description
  return undefined
}

// One after the other, because the CPU time of each is measured.
for (const parser of PARSERS) {
  test.serial(`only its own errors, and no quadratic time: ${parser.name}`, async (t) => {
    t.log(`seed ${seed}`)
    await parser.parse(Buffer.from(parser.samples[0] as string))
    // Limits in milliseconds depend on the machine, so only `npm run fuzz` checks them.
    await t.notThrowsAsync(fuzz(parser, { inputs: INPUTS, seed, maxMs: Infinity }))
    t.is(await findQuadraticInput(parser, seed), undefined)
  })
}

test.serial('a failure is reported with its seed and a small input', async (t) => {
  const broken = {
    name: 'broken',
    samples: ['abc'.repeat(50)],
    words: ['!'],
    maxBytes: 1000,
    parse: (input: Buffer) => {
      if (input.includes('!')) throw new TypeError('no !')
    }
  }
  const error = await t.throwsAsync(fuzz(broken, { inputs: 2_000, seed: 5, maxMs: Infinity }), {
    instanceOf: FuzzError
  })
  t.regex(error?.message ?? '', /^broken, seed 5: no !\ninput \(\d+ bytes\): "/)
})

test.serial('a regular expression that takes quadratic time is reported', async (t) => {
  const quadratic = {
    name: 'quadratic',
    samples: ['abc'],
    maxBytes: 20 * 1024,
    parse: (input: Buffer) => /\w+!/.test(input.toString())
  }
  t.regex((await findQuadraticInput(quadratic, 5)) ?? '', /^"\w+" repeated/)
})

test.serial('slow work that takes linear time is not reported', async (t) => {
  const words = (count: number): string => `${'a'.repeat(2048)} `.repeat(count)
  t.false(await growsQuadratically((count) => /\w+!/.test(words(count)), 48))
})

test.serial('a parser that exceeds its limit of CPU time is reported', async (t) => {
  const spin = (): void => {
    const before = process.threadCpuUsage()
    while (process.threadCpuUsage(before).user < 2_000);
  }
  const slow = { name: 'slow', samples: ['abc'], maxBytes: 100, maxMs: 1, parse: spin }
  await t.throwsAsync(fuzz(slow, { inputs: 10, seed: 5 }), { message: /of CPU time/ })
})
