/** One case of the benchmark: its parameters, and the network that they describe. */
import * as z from 'zod'
import { CHURN_MODELS } from '../../../testnet/sim/churn/model.ts'
import { type NodeClass, type Scenario, UNCONSTRAINED_NODE } from '../../../testnet/sim/scenario/scenario.ts'
import { DEFAULT_JOBS_SPEC } from '../../../testnet/sim/workload/jobs.ts'

const amount = z.coerce.number().min(0)

export const CASE = z.strictObject({
  providers: amount.int().min(5).default(300).describe('each has one GPU, and there is a requester for every five'),
  load: amount.default(1.2).describe('demand over online GPUs: Poisson arrivals below 1, a standing backlog above'),
  gang: amount.int().min(1).default(1).describe('jobs need from one to this many nodes'),
  churn: z.enum(Object.keys(CHURN_MODELS)).optional().describe("the providers' churn model, such as ipfs-2022"),
  mixed: z
    .stringbool()
    .default(false)
    .describe('three GPU models; 2% of the GPUs are rare, and 1% of the jobs need one'),
  private: z.stringbool().default(false).describe('a private network'),
  cheap: amount.max(1).default(0).describe('the share of providers at a third of the price; jobs then prefer cheap'),
  discovery: z.enum(['ideal', 'kademlia']).default('ideal').describe('ideal estimates DHT walks, kademlia runs them'),
  dials: z.stringbool().default(false).describe('a direct message waits for its handshake'),
  age: amount.default(8).describe('minutes after the fill in which the backlog ages, with thinned gossip'),
  settle: amount.default(2).describe('minutes with full gossip before measuring'),
  minutes: amount.positive().default(10).describe('minutes that are measured')
})

export type Case = z.infer<typeof CASE>

/** The gossip meshes form first. Then demand rises to the load. */
export const FILL_FROM_MS = 40_000
export const FILL_UNTIL_MS = 130_000
export const RARE_MODEL = 'h100'
export const COMMON_MODEL = 'a100'
const GPU = { model: COMMON_MODEL, vramMib: 81_920, units: 1, microPerGpuHour: 3_000_000 }
/** No job gives up, so a starved one shows in the waits. */
const WAIT_MS = 86_400_000

/** Reads words such as `providers=1000`. A later one overrides an earlier one. */
export function parseCase(words: readonly string[]): Case {
  const malformed = words.find((word) => !/^\w+=[^=]+$/.test(word))
  if (malformed !== undefined) throw new Error(`'${malformed}' is not NAME=VALUE; --help lists the parameters`)
  const { data, error } = CASE.safeParse(Object.fromEntries(words.map((word) => word.split('='))))
  if (error !== undefined) throw new Error(`${z.prettifyError(error)}\n--help lists the parameters`)
  return data
}

export function minutesToMs(minutes: number): number {
  return Math.round(minutes * 60_000)
}

export function scenarioOf(spec: Case, seed: number): Scenario {
  const model = CHURN_MODELS[spec.churn ?? '']
  const jobs = { ...DEFAULT_JOBS_SPEC, waitMs: WAIT_MS, discovery: spec.discovery }
  const transitionMs = FILL_UNTIL_MS + minutesToMs(spec.age + spec.settle)
  return {
    name: 'busy',
    level: 'S',
    seed,
    phases: { initMs: 0, transitionMs, measureMs: minutesToMs(spec.minutes) },
    population: populationOf(spec),
    churn: model === undefined ? [] : [{ type: 'model', model }],
    network: { latency: { type: 'regions8', jitter: 0.1 }, loss: 0, isPrivate: spec.private },
    protocol: { kad: {}, gossip: {} },
    workload: { jobs: { ...jobs, ...(spec.cheap > 0 && { prefer: 'cheap' }) } },
    faults: [],
    adversaries: [],
    modules: {}
  }
}

/** The providers, and then the requesters. */
function populationOf({ providers, churn, mixed, cheap }: Case): NodeClass[] {
  const all = { ...UNCONSTRAINED_NODE, name: 'provider', count: providers, gpu: GPU, churn: churn ? 0 : -1 }
  const requesters = { ...UNCONSTRAINED_NODE, name: 'requester', count: Math.round(providers / 5) }
  // With the rare model first and in one region, no topic that carries offers shares a slot of the gossip model.
  return split(all, mixed ? 0.02 : 0, { name: 'rare', gpu: { ...GPU, model: RARE_MODEL }, region: 0 })
    .flatMap((each) => split(each, mixed && each.name !== 'rare' ? 0.5 : 0, { gpu: { ...GPU, model: 'l40s' } }))
    .flatMap((each) => split(each, cheap, { name: 'cheap', gpu: { ...GPU, ...each.gpu, microPerGpuHour: 1_000_000 } }))
    .concat(requesters)
}

/** Changes a share of a class's nodes. */
function split(nodes: NodeClass, share: number, change: Partial<NodeClass>): NodeClass[] {
  const count = Math.round(nodes.count * share)
  const rest = { ...nodes, count: nodes.count - count }
  return [{ ...nodes, ...change, count }, rest].filter((each) => each.count > 0)
}
