import test from 'ava'
import type { LogLine } from '../checker/checker.ts'
import { crowd } from './_crowd.ts'
import { hash, SEEDS } from './_seeds.ts'
import { simulate } from './run.ts'

/** The longest time in which a provider had no work although jobs waited, and how long units were kept in vain. */
function idleMs(log: readonly LogLine[], jobs: number): number {
  let longest = 0
  const freeSince = new Map<string, number>()
  const begun = new Set<string>()
  for (const { event, node, job = '', at } of log as ReadonlyArray<LogLine & { at: number }>) {
    if (event === 'work:stopped') freeSince.set(node, at)
    if (event !== 'hold:granted') continue
    begun.add(job)
    const since = freeSince.get(node)
    if (since !== undefined && begun.size < jobs) longest = Math.max(longest, at - since)
  }
  return longest
}

const seeds = Array.from({ length: Math.ceil(SEEDS / 20) }, (_, seed) => seed)

test('while jobs wait, a unit that becomes free has the next one within 3 s', (t) => {
  for (const seed of seeds) {
    const scenario = crowd(seed, false)
    const { problems, outcomes, log } = simulate(seed, { hash, faulty: false, scenario, keepLog: true })
    t.deepEqual(problems, [], `seed ${seed}`)
    t.true(Object.values(outcomes).every((cause) => cause === 'succeeded'))
    const ms = idleMs(log, scenario.jobs.length)
    t.true(ms < 3_000, `seed ${seed}: idle for ${ms} ms`)
  }
})

test('nobody waits for ever with lost messages, crashes and wrong clocks', (t) => {
  for (const seed of seeds) {
    const scenario = crowd(seed, true)
    const { problems } = simulate(seed, { hash, faulty: true, scenario })
    t.deepEqual(problems, [], `seed ${seed}`)
  }
})
