/**
 * A real single-node Kubernetes cluster, in namespaces with no external route. Its GPUs are only declared, not real.
 */
import { type ChildProcess, spawn } from 'node:child_process'
import { randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { closeSync, existsSync, mkdtempSync, openSync, readFileSync } from 'node:fs'
import { mkdir, writeFile } from 'node:fs/promises'
import { homedir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { GIVEN_COPY } from '../../../node/core/code/copies.ts'
import { defaultDataDir } from '../../../node/core/config/paths.ts'
import { readText } from '../../../node/machine/privileged/host/read.ts'
import { until } from '../../local/process.ts'
import { assignments, output, type Variables } from '../../rootless/command.ts'
import { TestMachine } from '../../rootless/machine.ts'
import { CLONE, missingSitePrerequisites } from '../../rootless/site.ts'
import { bundledCopy } from '../code.ts'
import { API_IP, CNI_PLUGINS, NODE_IP, writeConfig } from './config.ts'
import { buildImages, IMAGE } from './images.ts'

export const CHART = join(CLONE, 'charts/swarm')
export const NODE = 'node1'
/** /usr/sbin comes first, because npm puts another program named `nft` on the PATH. */
export const PATH = `/usr/sbin:${process.env['PATH'] ?? ''}:${homedir()}/.cache/swarm-kubernetes/bin`

const REQUIRED_BINARIES = [
  'etcd',
  'helm',
  'kubectl',
  'kubelet',
  'kube-apiserver',
  'kube-scheduler',
  'kube-controller-manager'
]
const NO_DISCOVERY = { SWARM_MDNS: 'false', SWARM_MAP_PORTS: 'false', SWARM_PUBLIC_DHT: 'false' }
const TIMEOUT_MS = 300_000
const GPUS = 4

export function isInstalled(program: string): boolean {
  return PATH.split(':').some((folder) => existsSync(join(folder, program)))
}

/** The prerequisites for a cluster that this host lacks. */
export function kubernetesMissing(): string[] {
  return [
    ...missingSitePrerequisites(),
    ...REQUIRED_BINARIES.filter((program) => !isInstalled(program)),
    ...(existsSync(CNI_PLUGINS) ? [] : ['containernetworking-plugins']),
    ...(/^\d+:cpuacct:/m.test(readText('/proc/self/cgroup')) ? [] : ['cgroup v1 with separate controllers'])
  ]
}

/** Like `until`, but polls less often, for conditions that spawn a process. */
export function eventually<T>(description: string, check: () => Promise<T | undefined>): Promise<T> {
  return until(description, async () => (await check()) || sleep(1000, undefined), TIMEOUT_MS)
}

export class Kubernetes {
  /** The working directory, which holds the logs of the cluster's components. */
  readonly folder = mkdtempSync('/var/tmp/kubernetes-')
  /** A directory that pods can read at /opt/shared. */
  readonly shared = join(this.folder, 'opt/shared')
  readonly #env = { PATH, HOME: this.folder, KUBECONFIG: join(this.folder, 'kubeconfig'), NODE_IP, API_IP }
  #process: ChildProcess | undefined
  #nextPort = 4200

  /** Starts a cluster whose `default` namespace enforces the `restricted` Pod Security level. */
  static async start(): Promise<Kubernetes> {
    const cluster = new Kubernetes()
    try {
      await cluster.#boot()
      return cluster
    } catch (cause) {
      const logs = await output(['sh', '-c', 'tail -n 5 "$0"/*.log || true', cluster.folder])
      await cluster.close()
      throw new Error(`the cluster did not start:\n${logs}`, { cause })
    }
  }

  async #boot(): Promise<void> {
    const { folder } = this
    await writeConfig(folder)
    const log = openSync(join(folder, 'boot.log'), 'w')
    const dns = [process.execPath, join(import.meta.dirname, 'dns-main.ts')]
    // The boot script is detached so that it survives Ctrl+C or a crash of this process, and cleans up when its stdin
    // closes.
    this.#process = spawn('sh', [join(import.meta.dirname, 'boot.sh'), folder, ...dns], {
      env: this.#env,
      detached: true,
      stdio: ['pipe', log, log]
    })
    closeSync(log)
    const archives = await buildImages(folder)
    await mkdir(this.shared)
    await until('the API server', () => existsSync(join(folder, 'pid')), TIMEOUT_MS)
    for (const archive of archives) await output(this.command('ctr', '-n', 'k8s.io', 'images', 'import', archive))
    await this.kubectl('label', 'namespace/default', 'pod-security.kubernetes.io/enforce=restricted')
    await this.wait(`node/${NODE}`, 'condition=Ready')
    const status = JSON.stringify({ status: { capacity: { 'nvidia.com/gpu': GPUS } } })
    await this.kubectl('patch', `node/${NODE}`, '--subresource=status', '-p', status)
    await this.wait('serviceaccount/default')
  }

  /** The PID of a process in the cluster's namespaces, for commands such as `ip link set DEVICE netns PID`. */
  get pid(): number {
    return Number(readFileSync(join(this.folder, 'pid'), 'utf8'))
  }

  /** A command line that runs `argv` on the cluster's node, as its administrator. */
  command(...argv: string[]): string[] {
    return ['nsenter', '-t', String(this.pid), '-m', '-n', '-p', 'env', '-i', ...assignments(this.#env), ...argv]
  }

  kubectl(...args: string[]): Promise<string> {
    return output(this.command('kubectl', ...args))
  }

  helm(...args: string[]): Promise<string> {
    return output(this.command('helm', ...args))
  }

  /** Waits until the object exists, and then for the conditions of `kubectl wait`. */
  async wait(object: string, ...conditions: string[]): Promise<void> {
    for (const condition of ['create', ...conditions])
      await this.kubectl('wait', object, `--for=${condition}`, `--timeout=${TIMEOUT_MS}ms`)
  }

  async apply(...items: object[]): Promise<void> {
    await this.kubectl('apply', '-f', await this.#writeJsonFile({ apiVersion: 'v1', kind: 'List', items }))
  }

  /** Installs or upgrades the chart, with pods small enough for this host. Does not wait for them. */
  async install(release: string, values: object, ...flags: string[]): Promise<string> {
    const requests = { cpu: '100m', memory: '256Mi' }
    const smallPodValues = { image: IMAGE, imagePullPolicy: 'Never', cpus: 1, memoryGib: 4, resources: { requests } }
    const env = { ...NO_DISCOVERY, SWARM_LEAVE_FREE_GIB: '1' }
    const files = [
      await this.#writeJsonFile({ ...smallPodValues, gpus: { count: 0 }, env }),
      await this.#writeJsonFile(values)
    ]
    return this.helm('upgrade', '--install', release, CHART, '-f', files.join(), ...flags)
  }

  /**
   * Creates a requester-only machine that pods can reach at `NODE_IP`. Its Swarm node is not started yet, and stops
   * with the cluster.
   */
  async laptop(name = 'laptop', extraEnv: Variables = {}): Promise<TestMachine> {
    const home = join(this.folder, name)
    const project = join(home, 'project')
    await mkdir(project, { recursive: true })
    const env = {
      ...NO_DISCOVERY,
      HOME: home,
      [GIVEN_COPY]: await bundledCopy(),
      PATH: `${CLONE}/scripts:${PATH}`,
      XDG_DATA_HOME: join(defaultDataDir(), '..'),
      SWARM_DATA_DIR: join(home, 'node'),
      SWARM_NAME: name,
      SWARM_NETWORK: 'cluster',
      SWARM_OFFER: 'false',
      SWARM_LISTEN: `/ip4/${NODE_IP}/tcp/${this.#nextPort++}`,
      ...extraEnv
    }
    return new TestMachine({ name, uid: 0, home, project, env, enter: () => this.command() })
  }

  async #writeJsonFile(content: object): Promise<string> {
    const path = join(this.folder, `${randomUUID()}.json`)
    await writeFile(path, JSON.stringify(content))
    return path
  }

  async close(): Promise<void> {
    if (this.#process?.exitCode !== null) return
    this.#process.stdin?.end()
    await once(this.#process, 'exit', { signal: AbortSignal.timeout(TIMEOUT_MS) })
  }
}
