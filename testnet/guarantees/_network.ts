/** A requester with a provider for each sandbox, on loopback. All rows of a table share them. */
import { spawn } from 'node:child_process'
import { cpSync, globSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { stringify } from 'yaml'
import { responseJson, type ApiClient, apiClient } from '../../node/app/http/client.ts'
import { socketPath } from '../../node/app/http/socket.ts'
import { hostLayer, miniImage } from '../../node/files/images/_mini-image.ts'
import { savedImages } from '../../node/files/images/file/_saved.ts'
import type { JobView } from '../../node/jobs/job.ts'
import { downloadWheels } from '../../node/lease/environment/_downloads.ts'
import type { LogLine } from '../../protocol/checker/checker.ts'
import { buildEnvironment } from '../examples/runner/environment.ts'
import { Running } from '../local/_running.ts'
import { makeIndex, type Package } from '../local/_wheels.ts'
import { eventLines } from '../local/history.ts'
import { output, run, type Variables } from '../rootless/command.ts'
import { linkEnvironments } from '../rootless/home.ts'
import type { TestMachine } from '../rootless/machine.ts'
import { Site } from '../rootless/site.ts'
import { openRanks, TUNING_PROGRAM_DIR, TuningLab } from '../tuning/lab.ts'
import type { Payment, Sandbox } from './_columns.ts'
import { EXAMPLES, FILE, type Work, type WorkloadName, WORKLOADS } from './_workloads.ts'

export interface Placement {
  workload: WorkloadName
  sandbox: Sandbox
}

/** Without a cgroup, a provider runs one job per unit. Jobs without GPUs use these units too. */
const FOUR_UNITS = { SWARM_CLAIM_GPUS: 'Fake:8GB:4', SWARM_CPU_UNIT_CORES: '0' }
const PROVIDERS: Record<string, { isRoot: boolean; env: Variables }> = {
  full: { isRoot: true, env: { SWARM_SANDBOX: 'full' } },
  confined: { isRoot: true, env: { SWARM_SANDBOX: 'full', SWARM_CONFINE: 'true' } },
  userns: { isRoot: false, env: { SWARM_SANDBOX: 'userns', ...FOUR_UNITS } },
  process: { isRoot: false, env: { SWARM_SANDBOX: 'process', ...FOUR_UNITS } },
  // The second member of jobs on two nodes.
  partner: { isRoot: true, env: { SWARM_SANDBOX: 'full' } }
}
const POLL_MS = 1000
const TIMEOUT_MS = 600_000
const DATA_DIR = '.local/share/swarm'
/** Small enough that a provider runs all its rows at once. */
const NEEDS = { cpus: 0.1, memory: '700MB' }
/** No machine gets through 1,000 epochs of these while a test waits. */
const MANY_EXAMPLES = '{"prompt": "0123", "completion": "3210"}\n'.repeat(4000)

export class Network {
  readonly #site = new Site()
  readonly #image = join(this.#site.shared, 'image.tar')
  readonly #machines = new Map<string, TestMachine>()
  readonly #isManaged: boolean
  readonly #requesterEnv: Variables
  #hub: Running | undefined

  /** In a managed network, the requester is the admin, and each provider is a member of its own name. */
  constructor({ isManaged = false, requesterEnv = {} } = {}) {
    this.#requesterEnv = requesterEnv
    this.#isManaged = isManaged
  }

  /**
   * Starts only what these rows need.
   * @param packages the providers' package index, which gets setuptools too
   */
  async up(rows: readonly Placement[], packages?: readonly Package[]): Promise<void> {
    const site = this.#site
    const environments = join(site.shared, 'swarm/environments')
    await linkEnvironments(environments)
    const hubPort = site.ports.take()
    if (rows.some(({ workload }) => workload === 'fine-tuning')) {
      await addTrainingPackages(environments)
      await this.#startHub(hubPort)
    }
    if (rows.some(({ sandbox }) => sandbox === 'image'))
      writeFileSync(this.#image, savedImages('docker', [miniImage([hostLayer()])], ['tools:1']))

    const env = { SWARM_MODEL_HUB: `http://127.0.0.1:${hubPort}`, SWARM_PACKAGE_INDEXES: ',' }
    const requester = await site.root('requester', { env: { ...env, ...this.#requesterEnv, SWARM_OFFER: 'false' } })
    this.#machines.set('requester', await requester.start())
    if (this.#isManaged) await requester.manageNetwork()
    const common = { ...env, ...(packages && (await this.#makeIndex(packages))) }
    await Promise.all([...new Set(rows.flatMap(providersOf))].map((name) => this.#addProvider(name, common)))
  }

  async #makeIndex(packages: readonly Package[]): Promise<Variables> {
    const folder = join(this.#site.shared, 'wheels')
    const variables = makeIndex(folder, packages)
    const tools = await downloadWheels('setuptools')
    for (const wheel of globSync('*.whl', { cwd: tools })) cpSync(join(tools, wheel), join(folder, wheel))
    return variables
  }

  async #addProvider(name: string, common: Variables): Promise<void> {
    const site = this.#site
    const dataDir = join(site.folder, name, 'home', DATA_DIR)
    const { isRoot, env: own } = PROVIDERS[name]!
    const paths = {
      XDG_DATA_HOME: site.shared,
      SWARM_DATA_DIR: dataDir,
      SWARM_ENVIRONMENTS_DIR: join(dataDir, 'layers')
    }
    const env = { ...common, ...own, ...paths }
    const provider = isRoot ? await site.root(name, { env }) : await site.user(name, { env, isBare: true })
    this.#machines.set(name, provider)
    // Joining starts the node.
    if (this.#isManaged) await provider.ok('join', (await this.requester.ok('network', 'invite', name)).trim())
    else await provider.start()
    await provider.invite(this.requester)
  }

  /** Adds the machine `host`, which runs the requester's deputy. It is no friend of the providers. */
  async useDeputy(): Promise<TestMachine> {
    const { SWARM_MODEL_HUB = '' } = this.requester.place.env
    // A hub without TLS must be listed.
    const env = { SWARM_MODEL_HUB, SWARM_DATA_HOSTS: SWARM_MODEL_HUB, SWARM_OFFER: 'false' }
    const host = await this.#site.root('host', { env })
    this.#machines.set('host', await host.start())
    await host.invite(this.requester)
    await host.ok('provider', 'set', '--deputies=friends')
    await this.requester.ok('deputy', 'use', 'host', '--yes')
    return host
  }

  async #startHub(port: number): Promise<void> {
    using ranks = await openRanks()
    const { data } = await TuningLab.create(ranks, 'llama')
    const model = join(this.#site.shared, 'model')
    cpSync(join(data, 'model'), model, { recursive: true })
    this.#hub = new Running(
      spawn(process.execPath, [join(import.meta.dirname, '../local/_hub-main.ts'), String(port), model])
    )
    await this.#hub.waitFor('stdout', /ready/)
  }

  async down(): Promise<void> {
    this.#hub?.child.kill()
    await this.#site.close()
  }

  get requester(): TestMachine {
    return this.machine('requester')
  }

  machine(name: string): TestMachine {
    return this.#machines.get(name)!
  }

  dataDir(machine: TestMachine): string {
    return join(machine.place.home, DATA_DIR)
  }

  client(machine: TestMachine = this.requester): ApiClient {
    return apiClient(socketPath(this.dataDir(machine)))
  }

  /** The lines of a node's event log. */
  events(machine: TestMachine): LogLine[] {
    return eventLines(this.dataDir(machine))
  }

  /** Applies to the jobs that the providers of these rows take from now on. */
  async charge(rows: readonly Placement[], payment: Payment): Promise<void> {
    const flags = ['--price', '1USD', '--charge-friends', payment === 'paid' ? 'on' : 'off']
    const providers = [...new Set(rows.flatMap(providersOf))]
    await Promise.all(providers.map((name) => this.machine(name).ok('provider', 'set', ...flags)))
  }

  /** Resolves once the job `busy-PROVIDER` has all that the provider offers. */
  async occupy(provider: string): Promise<void> {
    const units = provider === 'full' ? [] : ['--gpus=Fake:4', '--accept-claimed']
    const flags = [`--name=busy-${provider}`, `--only=${provider}`, '--working-dir=none', '--ray=none', ...units]
    await this.requester.ok('run', '-dy', '--wait=10m', ...flags, '--', 'until [ -e go ]; do sleep 0.2; done')
    await this.until(async () => (await this.jobs(`busy-${provider}`))[0]?.phase === 'running' || undefined)
  }

  /** Lets that job succeed. */
  async release(provider: string): Promise<void> {
    await this.requester.ok('job', 'exec', `busy-${provider}`, '--', 'touch', 'go')
  }

  async until<T>(find: () => Promise<T | undefined>): Promise<T> {
    for (const deadline = performance.now() + TIMEOUT_MS; performance.now() < deadline; await delay(POLL_MS)) {
      const found = await find()
      if (found !== undefined) return found
    }
    throw new Error(`still waiting after ${TIMEOUT_MS} ms:\n${await this.requester.ok('ps')}`)
  }

  folderOf(name: string): string {
    return join(this.requester.place.project, name)
  }

  /** The flags that place a job as in this row. */
  flagsOf(row: Placement): string[] {
    return Object.entries(this.#fieldsOf(row)).map(([name, value]) => `--${name}=${value}`)
  }

  #fieldsOf(row: Placement): Record<string, string | number> {
    return { ...NEEDS, only: providersOf(row).join(), ...(row.sandbox === 'image' && { image: this.#image }) }
  }

  /** Starts a workload in `folderOf(work.name)`, which has its program. Returns the command's stderr. */
  async start(row: Placement, work: Work, flags: readonly string[] = []): Promise<string> {
    const folder = join(this.folderOf(work.name), work.subdir ?? '')
    const { args, file } = WORKLOADS[row.workload].start({
      ...work,
      fields: { ...this.#fieldsOf(row), ...work.fields }
    })
    if (file !== undefined) writeFileSync(join(folder, FILE), stringify(file))
    if (args.includes(EXAMPLES)) writeFileSync(join(folder, EXAMPLES), MANY_EXAMPLES)
    const [verb = '', ...rest] = args
    if (work.subdir !== undefined) rest.unshift('--repository')
    // The other commands try again if a busy machine misses a timeout.
    const patience = ['run', 'finetune'].includes(verb) ? ['--timeout=bids=50s', '--timeout=start=200s'] : []
    const argv = ['env', '-C', folder, 'swarm', verb, '--detach', '--yes', ...patience, ...flags, ...rest]
    const { code, stderr } = await run(this.requester.command(argv))
    if (code !== 0) throw new Error(`${argv.join(' ')} exited with ${code}:\n${stderr}`)
    return stderr
  }

  /** The jobs of a workload, oldest first. */
  async jobs(name: string): Promise<JobView[]> {
    const { jobs } = await responseJson(this.client().jobs.$get({ query: {} }))
    return (jobs as JobView[])
      .filter((job) => job.name.startsWith(name))
      .toSorted((a, b) => a.submittedAt - b.submittedAt)
  }

  async log(job: string, lastLines?: number): Promise<string> {
    const query = { follow: 'false' as const, ...(lastLines !== undefined && { tail: String(lastLines) }) }
    const response = await this.client().jobs[':job'].logs.$get({ param: { job }, query })
    return await response.text()
  }
}

/** The first one has the row's sandbox. */
export function providersOf({ workload, sandbox }: Placement): [string, ...string[]] {
  const first = sandbox === 'image' ? 'full' : sandbox
  return WORKLOADS[workload].nodes === 2 ? [first, 'partner'] : [first]
}

/** Links them into the providers' Python. Otherwise each provider would install gigabytes for itself. */
async function addTrainingPackages(environments: string): Promise<void> {
  const layer = await buildEnvironment(join(TUNING_PROGRAM_DIR, 'requirements.txt'), undefined, undefined, true)
  const [packages = ''] = globSync('lib/python*/site-packages', { cwd: layer })
  const [target] = globSync(join(environments, '*', packages))
  if (target === undefined) throw new Error(`/usr/bin/python3 is not the Python of ${join(layer, packages)}`)
  const paths = [join(layer, packages), join(target, 'training')]
  await output(['cp', '-aT', '--link', ...paths]).catch(() => output(['cp', '-aT', ...paths]))
  writeFileSync(join(target, 'training.pth'), 'training\n')
}
