import test from 'ava'
import { fuzz, FuzzError } from './fuzz.ts'
import { PARSERS } from './parsers.ts'

const INPUTS = 2_000
/** CPU time varies with the machine and its load. These tests catch quadratic time; `npm run fuzz` has the exact limits. */
const TIME_FACTOR = 5
const seed = Number(process.env['SWARM_FUZZ_SEED'] ?? Date.now() % 2 ** 31)

// One after the other, because the CPU time of each is measured.
for (const parser of PARSERS) {
  test.serial(`only its own errors, and nothing that takes long: ${parser.name}`, async (t) => {
    t.log(`seed ${seed}`)
    await parser.parse(Buffer.from(parser.samples[0] as string))
    await t.notThrowsAsync(fuzz(parser, { inputs: INPUTS, seed, timeFactor: TIME_FACTOR }))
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
  const error = await t.throwsAsync(fuzz(broken, { inputs: 2_000, seed: 5 }), { instanceOf: FuzzError })
  t.regex(error?.message ?? '', /^broken, seed 5: no !\ninput \(\d+ bytes\): "/)
})

test.serial('a regular expression that takes quadratic time is reported', async (t) => {
  const quadratic = {
    name: 'quadratic',
    samples: ['abc'],
    maxBytes: 48 * 1024,
    parse: (input: Buffer) => /\w+!/.test(input.toString())
  }
  await t.throwsAsync(fuzz(quadratic, { inputs: INPUTS, seed: 5, timeFactor: TIME_FACTOR }), { message: /of CPU time/ })
})
