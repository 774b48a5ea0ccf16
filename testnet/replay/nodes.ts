/** Starts a real node for each node of a scenario, and submits the scenario's jobs to them. */
import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { responseJson } from '../../node/app/http/client.ts'
import { newSecret, saveNetworkSecret } from '../../node/core/networks/networks.ts'
import { NO_RAY } from '../../protocol/fit/versions.ts'
import type { NodePlan, TestnetOptions } from '../local/plan.ts'
import { Testnet, type UpProgress } from '../local/testnet.ts'
import type { NodeClass, Scenario } from '../sim/scenario/scenario.ts'
import { type JobPlan, MAX_TERM_MS, specOf } from '../sim/workload/jobs.ts'

export type TestnetMode = Pick<TestnetOptions, 'isLoopback' | 'sandbox'>

export interface ScenarioNodes {
  testnet: Testnet
  /** In the scenario's order. */
  nodes: NodePlan[]
  /** Fills the empty data directory of a node. */
  prepare: (node: NodePlan) => void
  /** Resolves with the job's id. */
  submit: (node: NodePlan, plan: JobPlan) => Promise<string>
}

const MEMORY_PER_GPU_MIB = 1024
const SUBMIT_TIMEOUT_MS = 60_000

/** The caller takes the testnet down. If its process ends first, a watchdog does. */
export async function startNodes(
  scenario: Scenario,
  { dir, seed, ...mode }: TestnetMode & { dir: string; seed: number },
  progress: UpProgress
): Promise<ScenarioNodes> {
  const gpus = scenario.population.flatMap(({ count, gpu }) => Array.from({ length: count }, () => gpu))
  const offered = gpus.filter((gpu) => gpu !== undefined)
  const secret = newSecret()
  const prepare = ({ dataDir, env }: NodePlan): void => {
    if (scenario.network.isPrivate !== true) return
    mkdirSync(dataDir, { recursive: true, mode: 0o700 })
    saveNetworkSecret(dataDir, env['SWARM_NETWORK'] as string, { secret, addresses: [] })
  }
  const testnet = await Testnet.up(
    {
      ...mode,
      dir,
      seed,
      isTemporary: true,
      providers: offered.length,
      requesters: gpus.length - offered.length,
      env: (index) => ({ SWARM_MAP_PORTS: 'false', SWARM_PUBLIC_DHT: 'false', ...providerSettings(offered[index]) }),
      prepare: async (all) => all.forEach(prepare)
    },
    progress
  )
  const providers = testnet.nodes.slice(0, offered.length)
  const requesters = testnet.nodes.slice(offered.length)
  const nodes = gpus.map((gpu) => (gpu === undefined ? requesters : providers).shift() as NodePlan)
  const ray = scenario.workload.jobs?.usesRay === false ? NO_RAY : ''
  return { testnet, nodes, prepare, submit: (node, plan) => submit(testnet, node, plan, ray) }
}

function providerSettings(gpu: NodeClass['gpu']): Record<string, string> {
  if (gpu === undefined) return {}
  return {
    SWARM_CLAIM_GPUS: `${gpu.model}:${Math.round(gpu.vramMib / 1024)}GB:${gpu.units}`,
    SWARM_CPUS: String(gpu.units),
    SWARM_CPU_UNIT_CORES: '0',
    SWARM_MEMORY_MIB: String(gpu.units * MEMORY_PER_GPU_MIB),
    SWARM_PRICE_MICRO_PER_GPU_HOUR: String(gpu.microPerGpuHour),
    SWARM_MAX_TERM_MS: String(MAX_TERM_MS),
    // An empty list, since the jobs install nothing.
    SWARM_PACKAGE_INDEXES: ','
  }
}

/** Submits a program that sleeps for the job's duration. */
async function submit(testnet: Testnet, node: NodePlan, plan: JobPlan, ray: string): Promise<string> {
  const { nodes, minNodes, totalGpus, gpus, memoryMib, durationMs, termMs } = specOf(plan).needs
  const anyProvider = { cpus: 0, region: '', maxPriceMicroPerGpuHour: 0, acceptClaimed: true, python: '' }
  const dir = join(testnet.dir, '..', 'program')
  mkdirSync(dir, { recursive: true })
  // Ray starts with a job whose command mentions it.
  const program = `import ${ray === NO_RAY ? '' : 'ray, '}time; time.sleep(${plan.durationMs / 1000})`
  const json = {
    name: `job-${plan.number}`,
    needs: { ...anyProvider, nodes, minNodes, totalGpus, gpus, memoryMib, durationMs, termMs, ray },
    command: ['python', '-c', program],
    source: { dir },
    env: {},
    output: join(testnet.dir, '..', 'outputs', String(plan.number)),
    waitMs: plan.waitMs,
    dryRun: false,
    confirm: false
  }
  const init = { signal: AbortSignal.timeout(SUBMIT_TIMEOUT_MS) }
  return (await responseJson(testnet.client(node).jobs.$post({ json }, { init }))).job
}
