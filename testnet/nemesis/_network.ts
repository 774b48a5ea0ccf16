/** The testnet of several rounds, and its faults. */
import { chmodSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { execa } from 'execa'
import { responseJson } from '../../node/app/http/client.ts'
import { isAlive, socketPath } from '../../node/app/http/socket.ts'
import { deputyDataDir } from '../deputies/_data-dir.ts'
import { TIMEOUT_MS } from '../local/_running.ts'
import type { NodePlan } from '../local/plan.ts'
import { cliMain, inNamespace, testnetEnvironment, until } from '../local/process.ts'
import { waitForProviders } from '../local/providers.ts'
import { Testnet } from '../local/testnet.ts'
import { copyEnvironments } from '../rootless/home.ts'
import { CLONE } from '../rootless/site.ts'
import type { FaultKind, Setup } from './_plan.ts'

const COMMON = {
  SWARM_MAP_PORTS: 'false',
  SWARM_PUBLIC_DHT: 'false',
  SWARM_PACKAGE_INDEXES: ',',
  SWARM_SHARED_DIRS: 'anyone'
}
/** Without a cgroup, a provider runs one job per unit. */
const NINE_UNITS = { SWARM_CLAIM_GPUS: 'Fake:8GB:9', SWARM_CPU_UNIT_CORES: '0' }
/** One program outgrows this limit. */
const BACKUP_LIMIT = { SWARM_SAVED_MIB: '64' }
const PROVIDER_SETTINGS = {
  full: {},
  deputy: {},
  paid: { SWARM_PRICE: '1USD', SWARM_CHARGE_FRIENDS: 'true' },
  userns: NINE_UNITS,
  process: NINE_UNITS
}
/** It has no account. All providers share it, so that nothing but Swarm keeps a job's signals from other jobs. */
const UID = 64_123
const IDLE_JOB = ['--ray=none', '--working-dir=none', '--', 'sleep', '600']

export class Network {
  readonly testnet: Testnet
  readonly requester: NodePlan
  /** Of the requester's deputy, if it has one. */
  readonly host: NodePlan | undefined
  readonly providers: NodePlan[]
  readonly #dir: string

  private constructor(dir: string, testnet: Testnet) {
    this.#dir = dir
    this.testnet = testnet
    const [requester, host] = testnet.nodes.filter(({ role }) => role === 'requester')
    this.requester = requester!
    this.host = host
    this.providers = testnet.nodes.filter(({ role }) => role === 'provider')
  }

  static async up(setup: Setup, providers: number, isAmongFriends: boolean): Promise<Network> {
    await using undo = new AsyncDisposableStack()
    // Other users may be unable to access TMPDIR.
    const dir = undo.adopt(mkdtempSync('/var/tmp/nemesis-'), (path) => rmSync(path, { recursive: true }))
    const isRootless = setup === 'userns' || setup === 'process'
    const testnet = await Testnet.up({
      dir: join(dir, 'net'),
      providers,
      requesters: setup === 'deputy' ? 2 : 1,
      seed: 1,
      cpus: 2,
      memoryMib: 8000,
      isTemporary: true,
      env: (_, role) => ({ ...COMMON, ...(role === 'provider' && { ...BACKUP_LIMIT, ...PROVIDER_SETTINGS[setup] }) }),
      ...(isRootless && { sandbox: setup, prepare: (nodes) => dropRoot(dir, nodes.slice(0, providers)) })
    })
    undo.defer(() => testnet.down())
    const network = new Network(dir, testnet)
    if (setup === 'paid') await network.ok(network.requester, 'limit', '100USD')
    if (setup === 'paid' || isAmongFriends) for (const provider of network.providers) await network.#befriend(provider)
    await waitForProviders(testnet, [network.requester], TIMEOUT_MS)
    if (network.host !== undefined) await network.#useDeputy(network.host)
    undo.move()
    return network
  }

  async #useDeputy(host: NodePlan): Promise<void> {
    for (const node of [host, ...this.providers]) await this.#befriend(node)
    await this.ok(host, 'provider', 'set', '--deputies=friends')
    await this.ok(this.requester, 'deputy', 'use', host.name, '--yes')
  }

  async #befriend(node: NodePlan): Promise<void> {
    const text = await this.ok(node, 'invite', this.requester.name)
    await this.ok(this.requester, 'join', /swarm-friend-\w+/.exec(text)?.[0] ?? text)
  }

  /** The machine that manages the jobs. */
  get manager(): NodePlan {
    return this.host ?? this.requester
  }

  /** The data directory of the node that manages the jobs. */
  get managerDataDir(): string {
    return this.host === undefined ? this.requester.dataDir : deputyDataDir(this.host.dataDir)
  }

  /** It must return by itself, so it is not asked through the requester. */
  async waitForDeputy(): Promise<void> {
    await until('the deputy', async () => (await isAlive(socketPath(this.managerDataDir))) || undefined, TIMEOUT_MS)
  }

  async down(): Promise<void> {
    await this.testnet.down()
    rmSync(this.#dir, { recursive: true, force: true })
  }

  async swarm(node: NodePlan, ...args: string[]): Promise<{ code: number; text: string }> {
    const [file = '', ...rest] = inNamespace(node.namespace, node.launcher ?? [process.execPath, cliMain])
    const { exitCode, all } = await execa(file, [...rest, ...args], {
      cwd: this.#dir,
      env: testnetEnvironment(node.env),
      extendEnv: false,
      stdin: 'ignore',
      all: true,
      reject: false,
      timeout: TIMEOUT_MS
    })
    if (exitCode === undefined) throw new Error(`swarm ${args.join(' ')} did not exit:\n${all}`)
    return { code: exitCode, text: all }
  }

  async ok(node: NodePlan, ...args: string[]): Promise<string> {
    const { code, text } = await this.swarm(node, ...args)
    if (code !== 0) throw new Error(`swarm ${args.join(' ')} exited with ${code}:\n${text}`)
    return text
  }

  /** Returns the job's ID. */
  async submit(node: NodePlan, ...args: string[]): Promise<string> {
    const text = await this.ok(node, 'run', '--detach', '--yes', '--wait=5m', '--max-time=30m', ...args)
    if (this.host !== undefined && node === this.requester && !text.includes('you can close this machine'))
      throw new Error(`the deputy did not take the job:\n${text}`)
    return /j-[0-9a-f]{16}/.exec(text)?.[0] ?? text
  }

  /** Pauses all other providers, so that the jobs of a round land on the same ones. */
  async offerOnly(open: NodePlan[]): Promise<void> {
    for (const node of this.providers.filter((each) => this.testnet.running(each))) {
      const { provider } = this.testnet.client(node)
      await responseJson(open.includes(node) ? provider.resume.$post() : provider.pause.$post({ json: {} }))
    }
  }

  /**
   * Runs an idle job on a provider. A requester that hears nobody else waits a minute for a silent lead, instead of ten
   * seconds, and it does not probe providers that were paused when it asked for bids.
   */
  async keepInTouch(provider: NodePlan): Promise<AsyncDisposable> {
    await this.offerOnly([provider])
    const job = await this.submit(this.requester, '--cpus=0.1', '--memory=200MB', ...IDLE_JOB)
    return { [Symbol.asyncDispose]: async () => void (await this.ok(this.requester, 'job', 'stop', job)) }
  }

  /** Returns the function that ends the fault. */
  async inject(kind: FaultKind, node: NodePlan): Promise<() => unknown> {
    const { testnet } = this
    switch (kind) {
      case 'kill':
        await testnet.kill(node)
        return () => testnet.start(node)
      case 'cut':
        await testnet.setConnected(node, false)
        return () => testnet.setConnected(node, true)
      case 'hang':
        await testnet.hang(node)
        return () => testnet.signal(node, 'SIGCONT')
      case 'pause':
        await this.ok(node, 'provider', 'pause', '--now')
        return () => {}
      case 'reclaim': {
        // Without `--memory`, the owner's job needs the room of all guests.
        const job = await this.submit(node, '--only=mine', ...IDLE_JOB)
        await this.ok(node, 'provider', 'reclaim')
        return () => this.ok(node, 'job', 'stop', job)
      }
    }
  }
}

/** Lets an ordinary user run the providers, as user namespaces require. */
async function dropRoot(dir: string, providers: NodePlan[]): Promise<void> {
  const home = join(dir, 'home')
  const code = join(dir, 'code')
  const environments = join(home, '.local/share/swarm/environments')
  await copyEnvironments(environments, environments)
  mkdirSync(code)
  for (const path of [dir, join(dir, 'net')]) chmodSync(path, 0o755)
  // The clone may lie in a directory that only root can access.
  const mount = ['unshare', '-m', 'sh', '-c', 'mount --bind "$0" "$1" && shift && exec "$@"', CLONE, code]
  const user = ['setpriv', `--reuid=${UID}`, `--regid=${UID}`, '--clear-groups']
  const unset = ['TMPDIR', 'XDG_DATA_HOME', 'XDG_STATE_HOME', 'XDG_CACHE_HOME'].map((name) => `--unset=${name}`)
  const env = ['env', '-C', home, ...unset, `HOME=${home}`, 'PATH=/usr/bin:/usr/sbin:/bin']
  for (const node of providers) {
    mkdirSync(node.dataDir, { recursive: true, mode: 0o700 })
    node.launcher = [...mount, ...user, ...env, join(code, 'scripts/swarm')]
  }
  await execa('chown', ['-hR', `${UID}:${UID}`, home, ...providers.map(({ dataDir }) => dataDir)])
}
