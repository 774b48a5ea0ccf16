/**
 * The time of `swarm run` for one Ray task on each of two rootless providers, divided by the time on two providers with
 * root. Each run starts new sandboxes and a new Ray cluster. There is one pair of providers per sandbox level, and the
 * three pairs run in rotation.
 */
import type { TestMachine } from '../../../testnet/rootless/machine.ts'
import { Site, missingSitePrerequisites } from '../../../testnet/rootless/site.ts'
import type { Bench } from '../bench.ts'

const ROUNDS = 5
const PROGRAM = `
import ray
from ray.util.scheduling_strategies import NodeAffinitySchedulingStrategy as On
ray.init()
where = ray.remote(lambda: ray.get_runtime_context().get_node_id())
tasks = [where.options(scheduling_strategy=On(node['NodeID'], False)).remote() for node in ray.nodes()]
assert len(set(ray.get(tasks))) == 2
`

export const bench: Bench = {
  measurements: [
    { name: 'cold_userns_over_root', unit: 'ratio', goal: 1.2, better: 'less' },
    { name: 'cold_process_over_root', unit: 'ratio', goal: 1.2, better: 'less' }
  ],
  missing: () => missingSitePrerequisites().join(', ') || undefined,
  run: async (report) => {
    const site = new Site()
    try {
      const full = await startPair(site, 'full')
      const userns = await startPair(site, 'userns')
      const processOnly = await startPair(site, 'process')
      const ratios = { cold_userns_over_root: [] as number[], cold_process_over_root: [] as number[] }
      for (let round = 0; round < ROUNDS; round++) {
        const fullS = await timeJobSeconds(full)
        const usernsS = await timeJobSeconds(userns)
        const processOnlyS = await timeJobSeconds(processOnly)
        report(
          `root ${fullS.toFixed(1)} s, user namespaces ${usernsS.toFixed(1)} s, process ${processOnlyS.toFixed(1)} s`
        )
        ratios.cold_userns_over_root.push(usernsS / fullS)
        ratios.cold_process_over_root.push(processOnlyS / fullS)
      }
      return ratios
    } finally {
      await site.close()
    }
  }
}

/** Starts two providers with the given sandbox level, and returns the one that also submits the jobs. */
async function startPair(site: Site, sandbox: string): Promise<TestMachine> {
  const start = async (name: string): Promise<TestMachine> => {
    const machine = sandbox === 'full' ? await site.root(name) : await site.user(name)
    return await machine.start('--sandbox', sandbox)
  }
  const [first, second] = await Promise.all([start(`${sandbox}-a`), start(`${sandbox}-b`)])
  await second.invite(first)
  await first.write({ 'main.py': PROGRAM })
  return first
}

async function timeJobSeconds(machine: TestMachine): Promise<number> {
  const startMs = performance.now()
  await machine.ok('run', '-y', '--nodes', '2', '--', 'python', 'main.py')
  return (performance.now() - startMs) / 1000
}
