import { globSync, readFileSync } from 'node:fs'
import { dirname } from 'node:path'
import { fileURLToPath } from 'node:url'
import test from 'ava'
import { METRICS } from './metrics.ts'
import { GROUPED_METRICS } from './scheduling.ts'

const SIM = dirname(dirname(fileURLToPath(import.meta.url)))
const SCHEMA = /metrics\/(nodes|dht|gossip|machines|scheduling|metrics(\.test)?)\.ts$/

/** The text of all sources or all tests of the simulator, without the schema. */
function textOf(isTest: boolean, without = ''): string {
  const files = globSync(['**/*.ts', '../experiment/jobs.network.test.ts'], { cwd: SIM }).filter(
    (file) => !SCHEMA.test(file) && file !== without
  )
  return files
    .filter((file) => file.endsWith('.test.ts') === isTest)
    .map((file) => readFileSync(`${SIM}/${file}`, 'utf8'))
    .join('\n')
}

test('every metric is recorded somewhere and tested somewhere', (t) => {
  const code = textOf(false)
  // Recorded metrics must be tested where they are recorded. Ratios may also be tested by the collector's test.
  const tests = textOf(true, 'metrics/collector.test.ts')
  const made = textOf(true)
  for (const [name, { kind }] of Object.entries(METRICS).filter(([each]) => !(each in GROUPED_METRICS))) {
    const isMade = kind === 'ratio' || kind === 'fairness'
    t.true(isMade || new RegExp(`['\`]${name}['\`/]`).test(code), `${name}: it is never recorded`)
    const answer = name.startsWith('gossip_') ? name.slice('gossip_'.length) : name
    t.regex(isMade ? made : tests, new RegExp(`\\b${name}\\b|'${answer}'`), `${name}: no test`)
  }
})
