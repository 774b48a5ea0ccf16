/** Simulates 8-hour jobs whose requester is offline for 14 hours a day, and prints how many end with each outcome. */
import { hash as digest } from 'node:crypto'
import { parseArgs } from 'node:util'
import { drawNight, type NightOptions } from '../../protocol/simulate/night-scenario.ts'
import { simulate } from '../../protocol/simulate/run.ts'

const { values } = parseArgs({
  options: { seeds: { type: 'string', default: '100' }, 'hour-ms': { type: 'string', default: '3600000' } }
})
const hash = (data: Uint8Array): Uint8Array => digest('sha256', data, 'buffer')

function countOutcomes(options: NightOptions): Record<string, number> {
  const counts: Record<string, number> = {}
  for (let seed = 0; seed < Number(values.seeds); seed++) {
    const { outcomes, problems } = simulate(seed, { hash, faulty: false, scenario: drawNight(seed, options) })
    const cause = String(Object.values(outcomes)[0])
    counts[cause] = (counts[cause] ?? 0) + 1
    for (const problem of problems) {
      process.stderr.write(`seed ${seed}: ${problem}\n`)
      process.exitCode = 1
    }
  }
  return counts
}

for (const areFriends of [true, false]) {
  const counts = countOutcomes({ hash, areFriends, hourMs: Number(values['hour-ms']) })
  process.stdout.write(`${areFriends ? 'friends' : 'strangers'}: ${JSON.stringify(counts)}\n`)
}
