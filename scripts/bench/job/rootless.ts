/**
 * The time of `swarm run` for a Ray task on each of two providers without root, over that on two with root. Each run
 * starts new sandboxes and a new Ray cluster. The three pairs take turns.
 */
import type { TestMachine } from '../../../testnet/rootless/machine.ts'
import { Site, siteMissing } from '../../../testnet/rootless/site.ts'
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
  missing: () => siteMissing().join(', ') || undefined,
  run: async (report) => {
    const site = new Site()
    try {
      const full = await startPair(site, 'full')
      const userns = await startPair(site, 'userns')
      const plain = await startPair(site, 'process')
      const ratios = { cold_userns_over_root: [] as number[], cold_process_over_root: [] as number[] }
      for (let round = 0; round < ROUNDS; round++) {
        const fullS = await secondsOf(full)
        const usernsS = await secondsOf(userns)
        const plainS = await secondsOf(plain)
        report(`root ${fullS.toFixed(1)} s, user namespaces ${usernsS.toFixed(1)} s, process ${plainS.toFixed(1)} s`)
        ratios.cold_userns_over_root.push(usernsS / fullS)
        ratios.cold_process_over_root.push(plainS / fullS)
      }
      return ratios
    } finally {
      await site.close()
    }
  }
}

/** Returns the provider that also submits the jobs. */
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

async function secondsOf(machine: TestMachine): Promise<number> {
  const began = performance.now()
  await machine.ok('run', '-y', '--nodes', '2', '--', 'python', 'main.py')
  return (performance.now() - began) / 1000
}
