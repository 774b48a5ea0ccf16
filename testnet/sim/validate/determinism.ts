/**
 * Validation check V20: the same scenario and seed give the same trace with any number of threads, and on another
 * version of the V8 engine.
 */
import { type Check, digits, type CheckResult, type ScenarioHash, type Resources } from './check.ts'

/** Names of the scenarios whose hash differs from that of the first run. */
function differingScenarios(
  baseline: ReadonlyMap<string, ScenarioHash>,
  rerun: ReadonlyMap<string, ScenarioHash>
): string[] {
  return [...baseline].flatMap(([name, { hash }]) => (rerun.get(name)?.hash === hash ? [] : [name]))
}

/**
 * Describes how much was run, for example `11 scenarios, 8 of them whole, of the others at least 4.2 % of their time`.
 */
function coverage(baseline: ReadonlyMap<string, ScenarioHash>): string {
  // The fraction of each scenario's duration that was run.
  const fractions = [...baseline.values()].map(({ part }) => part)
  const truncated = fractions.filter((part) => part < 1)
  const summary = `${baseline.size} scenarios, ${fractions.length - truncated.length} of them whole`
  return truncated.length === 0
    ? summary
    : `${summary}, of the others at least ${digits(Math.min(...truncated) * 100)} % of their time`
}

async function checkDeterminism({ hashes, otherNode }: Resources): Promise<CheckResult> {
  if (hashes === undefined)
    return {
      ours: '',
      pass: 'skipped',
      reason: 'no scenarios were given to run; `swarm-testnet sim validate V20` does'
    }
  const baseline = await hashes({ workers: 0 })
  const runs = [
    { how: '1 worker', found: await hashes({ workers: 1 }) },
    { how: '2 workers', found: await hashes({ workers: 2 }) },
    ...(otherNode === undefined
      ? []
      : [
          {
            how: `Node ${otherNode.version} (V8 ${otherNode.v8})`,
            found: await hashes({ workers: 0, node: otherNode.path })
          }
        ])
  ]
  const mismatches = runs.flatMap(({ how, found }) =>
    differingScenarios(baseline, found).map((name) => `${name} under ${how}`)
  )
  const ours = `${coverage(baseline)}: no worker, ${runs.map(({ how }) => how).join(', ')}`
  if (mismatches.length > 0) return { ours, pass: false, reason: `another hash: ${mismatches.join(', ')}` }
  if (otherNode !== undefined) return { ours: `${ours}: all hashes equal`, pass: true }
  return {
    ours: `${ours}: all hashes equal`,
    pass: 'skipped',
    reason: 'no Node with another V8: `npm install --prefix DIR node@22`, then --node DIR/node_modules/.bin/node'
  }
}

export const determinismChecks: readonly Check[] = [
  {
    id: 'V20',
    what: 'the same seed gives the same run: every scenario with 1 and 2 threads, and on another V8',
    source: 'PeerSim, SimGrid, jvm-libp2p: a seed gives one run',
    published: 'the same trace hash',
    tolerance: 'exact',
    run: (_seed, resources) => checkDeterminism(resources)
  }
]
