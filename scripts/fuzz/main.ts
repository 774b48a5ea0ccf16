/**
 * `npm run fuzz -- [--inputs N] [--seed N] [NAME…]`: fuzzes the parsers with N inputs in total, and a node's API with a
 * tenth as many requests. An admin of a managed network gets a hundredth.
 */
import { parseArgs } from 'node:util'
import { fuzzApi, formatApiFuzzReport } from './api.ts'
import { fuzz, FuzzError } from './fuzz.ts'
import { PARSERS } from './parsers.ts'

const DEFAULT_INPUTS = '100000'
const API = 'api'

async function main(): Promise<void> {
  const { values, positionals } = parseArgs({
    options: { inputs: { type: 'string', default: DEFAULT_INPUTS }, seed: { type: 'string' } },
    allowPositionals: true
  })
  const unknownName = positionals.find((name) => name !== API && !PARSERS.some((parser) => parser.name === name))
  const inputs = Number(values.inputs)
  const seed = Number(values.seed ?? Date.now() % 2 ** 31)
  if (unknownName !== undefined || !(inputs >= 1) || !Number.isSafeInteger(seed)) {
    const names = [API, ...PARSERS.map(({ name }) => name)].join(', ')
    console.error(`usage: npm run fuzz -- [--inputs N] [--seed N] [NAME…]\nnames: ${names}`)
    process.exitCode = 2
    return
  }
  const parsers = PARSERS.filter(({ name }) => positionals.length === 0 || positionals.includes(name))
  if (positionals.length === 0 || positionals.includes(API)) {
    await runApiFuzzer(Math.ceil(inputs / 10), seed, false)
    await runApiFuzzer(Math.ceil(inputs / 100), seed, true)
  }
  if (parsers.length === 0) return
  const inputsPerParser = Math.ceil(inputs / parsers.length)
  console.log(`seed ${seed}, ${inputsPerParser} inputs for each of ${parsers.length} parsers`)
  for (const parser of parsers) {
    const startMs = performance.now()
    // Print the name first, to show which parser hangs.
    process.stdout.write(`${parser.name} `)
    try {
      await fuzz(parser, { inputs: inputsPerParser, seed })
      console.log(`✓ ${((performance.now() - startMs) / 1000).toFixed(1)} s`)
    } catch (error) {
      if (!(error instanceof FuzzError)) throw error
      console.log(`✗\n${error.message}\n${(error.cause as Error).stack ?? ''}`)
      process.exitCode = 1
    }
  }
}

async function runApiFuzzer(requests: number, seed: number, isManaged: boolean): Promise<void> {
  process.stdout.write(`seed ${seed}, ${requests} requests\n${API}${isManaged ? ' of a managed network' : ''} `)
  const report = await fuzzApi({ requests, seed, isManaged })
  console.log(`${report.failures.length === 0 ? '✓' : '✗'} ${formatApiFuzzReport(report)}`)
  if (report.failures.length > 0) process.exitCode = 1
}

await main()
