/** Builds the command lines of `ray start`. They contain no secrets. */
import { objectStoreBytes, schedulableMemoryBytes } from '../../sandbox/limits.ts'
import { SandboxPaths } from '../../sandbox/spec.ts'
import type { Limits } from '../../../machine/privileged/verbs.ts'
import { RayPort } from './ports.ts'

/** What a Ray node has to know about its member. */
export interface RayNodeOptions {
  /** The address at which other members reach this node. For a head it is `100.64.255.1`. */
  nodeIp: string
  limits: Limits
  /** The number of leased GPUs, including fake ones claimed for tests. Ray does not check that they exist. */
  gpus: number
  /** The provider's peer id. It becomes the label `swarm/provider` and the resource `swarm_p_<id>`. */
  provider: string
  /** Further labels, such as `{'swarm/region': 'eu'}`. */
  labels?: Record<string, string> | undefined
  /** The prefix of paths in the sandbox; see `rootOf`. */
  root?: string
}

/**
 * The arguments of `ray start` for a head. The head also runs tasks. It has no autoscaler, and starts the dashboard
 * only on demand.
 */
export function headArguments(options: RayNodeOptions): string[] {
  return [
    'start',
    '--head',
    `--port=${RayPort.gcs}`,
    '--include-dashboard=false',
    '--dashboard-host=127.0.0.1',
    `--dashboard-port=${RayPort.dashboard}`,
    `--ray-client-server-port=${RayPort.rayClient}`,
    '--no-monitor',
    ...nodeArguments(options, {})
  ]
}

/**
 * The arguments of `ray start` for a worker node. Workers have the custom resource `swarm_worker`, which the head
 * lacks. An actor that requests some of it is placed on a worker, and so survives the loss of the head.
 */
export function workerArguments(headAddress: string, options: RayNodeOptions): string[] {
  return [
    'start',
    `--address=${hostPort(headAddress, RayPort.gcs)}`,
    ...nodeArguments(options, { swarm_worker: 1_000_000 })
  ]
}

function nodeArguments(options: RayNodeOptions, resources: Record<string, number>): string[] {
  const { nodeIp, limits, gpus, provider, root = '' } = options
  const labels = { 'swarm/provider': provider, ...options.labels }
  return [
    '--block',
    `--node-ip-address=${nodeIp}`,
    `--temp-dir=${root}${SandboxPaths.temp}`,
    '--disable-usage-stats',
    '--log-style=record',
    '--log-color=false',
    `--node-manager-port=${RayPort.nodeManager}`,
    `--object-manager-port=${RayPort.objectManager}`,
    `--runtime-env-agent-port=${RayPort.runtimeEnvAgent}`,
    `--metrics-export-port=${RayPort.metricsExport}`,
    `--dashboard-agent-listen-port=${RayPort.dashboardAgentHttp}`,
    `--dashboard-agent-grpc-port=${RayPort.dashboardAgentGrpc}`,
    `--min-worker-port=${RayPort.firstWorker}`,
    `--max-worker-port=${RayPort.lastWorker}`,
    `--num-cpus=${cpusOf(limits)}`,
    `--num-gpus=${gpus}`,
    `--memory=${schedulableMemoryBytes(limits)}`,
    `--object-store-memory=${objectStoreBytes(limits)}`,
    `--resources=${JSON.stringify({ ...resources, [`swarm_p_${provider}`]: 1 })}`,
    `--labels=${Object.entries(labels)
      .map(([key, value]) => `${key}=${value}`)
      .join(',')}`
  ]
}

/**
 * Default resource limits for a Ray cluster that the program starts itself. Ray would otherwise size it for the whole
 * machine.
 */
export function ownClusterEnvironment(limits: Limits): Record<string, string> {
  return {
    SWARM_RAY_CPUS: String(cpusOf(limits)),
    RAY_DEFAULT_OBJECT_STORE_MAX_MEMORY_BYTES: String(objectStoreBytes(limits))
  }
}

function cpusOf({ cpus }: Limits): number {
  return Math.max(1, Math.floor(cpus))
}

/** Writes `host:port`, with brackets around an IPv6 address. */
export function hostPort(host: string, port: number): string {
  return host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`
}
