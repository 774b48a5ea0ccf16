import test from 'ava'
import type { LogLine } from '../checker/checker.ts'
import { jobIdOf } from '../job-id.ts'
import { createRng } from '../rng.ts'
import { balanceOf } from '../reputation/ledger.ts'
import { hash, SEEDS } from './_seeds.ts'
import { simulate } from './run.ts'
import { drawScenario, type JobPlan, type Scenario } from './scenario.ts'

const HOUR_MS = 3_600_000

/**
 * `host` owes `friend` something, and `friend` owes `asker`, because each has served the other. Then `host` is busy, and `asker`,
 * which it does not know, waits beside two strangers that came before.
 */
function chain(seed: number, dropPerMille: number): Scenario {
  const drawn = drawScenario(seed, createRng(seed), false, hash)
  const [node] = drawn.nodes
  const [plan] = drawn.jobs
  const nodeOf = (self: string, model?: string): Scenario['nodes'][number] => {
    const units = node!.settings.units.slice(0, 1).map((unit) => ({ ...unit, model: model ?? '', unit: `${self}:0` }))
    const offer = { offering: model !== undefined, units, name: self, addrs: [] }
    return { self, settings: { ...node!.settings, ...offer }, skewMs: 0, driftPpm: 0 }
  }
  const jobOf = (requester: string, atMs: number, runMs: number, model = 'a100'): JobPlan => {
    const gpus = { ...plan!.spec.needs.gpus!, models: [model] }
    const needs = {
      ...plan!.spec.needs,
      gpus,
      nodes: 1,
      minNodes: 0,
      perNode: false,
      durationMs: 5_000,
      termMs: 2 * HOUR_MS
    }
    const spec = { ...plan!.spec, needs, command: [String(runMs), '0'], waitMs: HOUR_MS, dryRun: false }
    const trace = `job at ${atMs}`
    return { atMs, requester, trace, job: jobIdOf(hash, requester, trace), spec, stopAtMs: undefined }
  }
  return {
    ...drawn,
    nodes: [nodeOf('host', 'a100'), nodeOf('friend', 'h100'), nodeOf('asker', 'v100'), nodeOf('s1'), nodeOf('s2')],
    jobs: [
      jobOf('friend', 100, 40_000, 'v100'),
      jobOf('host', 200, 40_000, 'h100'),
      jobOf('s1', 60_000, 30_000),
      jobOf('s1', 62_000, 5_000),
      jobOf('s2', 62_000, 5_000),
      jobOf('asker', 64_000, 5_000)
    ],
    network: { ...drawn.network, dropPerMille },
    faults: []
  }
}

/** Who got the GPU of `host`, in this order. */
const served = (log: readonly LogLine[]): unknown[] =>
  log.flatMap(({ event, node, peer }) => (event === 'lease:granted' && node === 'host' ? [peer] : []))

test('a requester is served before strangers where a peer that owes it something introduces it, and both pairs book the same', (t) => {
  for (let seed = 0; seed < Math.ceil(SEEDS / 30); seed++) {
    const { problems, log, ledgers } = simulate(seed, {
      hash,
      faulty: false,
      scenario: chain(seed, 0),
      keepLog: true
    })
    t.deepEqual(problems, [], `seed ${seed}`)
    const order = served(log)
    t.is(order[order.indexOf('s1') + 1], 'asker', `seed ${seed}: ${order.join()}`)
    const { t: wallMs } = log.at(-1)!
    const passed = (self: string, peer: string): number =>
      Math.round(balanceOf(ledgers[self]!, peer, wallMs).introducedMs)
    const ms = passed('friend', 'host')
    t.true(ms > 0 && ms < 20_000, `seed ${seed}: ${ms}`)
    t.deepEqual([passed('host', 'friend'), passed('friend', 'asker')], [-ms, -ms])
    t.true(passed('asker', 'friend') > 0)
    t.is(balanceOf(ledgers['host']!, 'asker', wallMs).tookMs, 0)
  }
})

test('with lost messages, and a restart at any moment, both sides of a use book it with the same peer', (t) => {
  let introduced = 0
  for (const [seed, peer] of ['asker', 'friend', 'host', 'asker'].entries()) {
    // The GPU is free after about 95 s.
    for (const atMs of [66_000, 80_000, 90_000, 94_000, 98_000, 102_000]) {
      const plain = chain(seed, 30)
      const faults: Scenario['faults'] = [{ type: 'crash', atMs, peer, downMs: 600 }]
      const scenario = { ...plain, faults, healAtMs: 120_000 }
      const { problems, ledgers, log } = simulate(seed, { hash, faulty: true, scenario, keepLog: true })
      const title = `seed ${seed}, ${peer} restarts after ${atMs} ms`
      t.deepEqual(problems, [], title)
      const { t: wallMs } = log.at(-1)!
      const ofHost = balanceOf(ledgers['host']!, 'asker', wallMs)
      const ofAsker = balanceOf(ledgers['asker']!, 'host', wallMs)
      t.is(ofHost.tookMs > 0, ofAsker.gaveMs > 0, title)
      const [given, taken] = (['host', 'asker'] as const).map(
        (self) => balanceOf(ledgers[self]!, 'friend', wallMs).introducedMs
      )
      t.is(given! < 0, taken! > 0, title)
      if (taken! > 0) introduced++
    }
  }
  t.true(introduced > 6, `${introduced} of 24 were introduced`)
})
