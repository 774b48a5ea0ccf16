/** A laptop, the host of its deputy, and providers: real nodes on loopback. */
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { holderOf } from '../../node/core/store/holder.ts'
import type { HostedDeputies } from '../../node/deputies/host/schema.ts'
import { allPids } from '../../node/machine/privileged/host/process-table.ts'
import { readText } from '../../node/machine/privileged/host/read.ts'
import type { Variables } from '../rootless/command.ts'
import type { TestMachine } from '../rootless/machine.ts'
import { Site } from '../rootless/site.ts'

const TIMEOUT_MS = 180_000
const POLL_MS = 500

/** Flags of `swarm run` for a small job on a busy machine. */
export const SMALL_JOB = ['--cpus=0.1', '--memory=700MB', '--ray=none', '--timeout=bids=50s', '--timeout=start=200s']

export interface LabOptions {
  /** Their names. Default: one, called `gpu`. */
  providers?: readonly string[]
  /** `open`: all are the laptop's friends. Otherwise they are only members, and the laptop is the admin. */
  network?: 'open' | 'private' | 'managed'
  /** More settings for a machine, such as `SWARM_CONFINE` or `SWARM_DEPUTY_IDLE_MS` for `host`. */
  env?: (name: string) => Variables
  /** Whether the laptop runs `swarm deputy use host`. Default: true. */
  usesDeputy?: boolean
}

export class DeputyLab {
  readonly site = new Site()
  readonly #machines = new Map<string, TestMachine>()
  #options: LabOptions = {}

  /** Call `down` also if this fails. */
  async up(options: LabOptions = {}): Promise<void> {
    this.#options = options
    const { providers = ['gpu'], network = 'open', usesDeputy = true } = options
    const laptop = await this.#create('laptop', { SWARM_OFFER: 'false' })
    if (network !== 'open')
      await laptop.ok(
        'network',
        'new',
        laptop.place.env['SWARM_NETWORK']!,
        ...(network === 'managed' ? [] : ['--shared-secret'])
      )
    await this.start(laptop)
    await this.add('host', { SWARM_OFFER: 'false' })
    for (const name of providers) await this.add(name)
    await this.host.ok('provider', 'set', '--deputies', network === 'open' ? 'friends' : 'members')
    if (usesDeputy) await this.useDeputy(laptop)
  }

  async down(): Promise<void> {
    await this.site.close()
  }

  get laptop(): TestMachine {
    return this.machine('laptop')
  }

  /** It offers nothing, unless `env` sets `SWARM_OFFER`. */
  get host(): TestMachine {
    return this.machine('host')
  }

  machine(name: string): TestMachine {
    return this.#machines.get(name)!
  }

  /** Starts another machine, as the laptop's friend or as a member. It is a provider, unless `env` says otherwise. */
  async add(name: string, env: Variables = {}): Promise<TestMachine> {
    const { network = 'open' } = this.#options
    const machine = await this.#create(name, env)
    if (network === 'open') {
      await (await machine.start()).invite(this.laptop)
      return machine
    }
    const invitation =
      network === 'managed'
        ? await this.laptop.ok('network', 'invite', name)
        : (await this.laptop.json<{ invitation: string }>('network')).invitation
    await machine.ok('join', '--yes', invitation.trim())
    await this.start(machine)
    if (machine.place.env['SWARM_OFFER'] !== 'false') await machine.ok('provider', 'set', '--allow', 'everyone')
    return machine
  }

  /** Retries until the user's node has heard of the host. */
  async useDeputy(user: TestMachine): Promise<void> {
    let stderr = ''
    const use = async (): Promise<boolean> => {
      const result = await user.swarm('deputy', 'use', 'host', '--yes')
      stderr = result.stderr
      return result.code === 0
    }
    await this.until('swarm deputy use', use, 30_000).catch((cause: unknown) => {
      throw new Error(stderr, { cause })
    })
  }

  /** Starts a machine's node, unless it runs. */
  async start(machine: TestMachine): Promise<void> {
    if (holderOf(this.dataDir(machine)) === undefined) await machine.start()
  }

  async stop(machine: TestMachine): Promise<void> {
    await machine.ok('stop', '--force')
  }

  /** Kills a machine's node with SIGKILL. */
  async kill(machine: TestMachine): Promise<void> {
    const { pid } = await machine.json<{ pid: number }>('status')
    process.kill(pid, 'SIGKILL')
    await this.until(`${machine.place.name} to exit`, () => holderOf(this.dataDir(machine)) === undefined)
  }

  dataDir(machine: TestMachine): string {
    return machine.place.env['SWARM_DATA_DIR']!
  }

  async deputies(): Promise<HostedDeputies['deputies']> {
    return (JSON.parse(await this.host.ok('provider', 'deputies', '--json')) as HostedDeputies).deputies
  }

  /** Each has `record.json`, `log`, and in `home/node` the deputy's data directory. */
  deputyFolders(): string[] {
    const folder = join(this.dataDir(this.host), 'deputies')
    return existsSync(folder) ? readdirSync(folder).map((name) => join(folder, name)) : []
  }

  /** The processes in the deputies' sandboxes that run as their users. */
  deputyPids(): number[] {
    const records = this.deputyFolders().map((folder) => readText(join(folder, 'record.json')) || '{}')
    const uids = records.map((text) => (JSON.parse(text) as { uid?: number }).uid)
    return allPids().filter((pid) => uids.some((uid) => readText(`/proc/${pid}/status`).includes(`\nUid:\t${uid}\t`)))
  }

  deputyLogs(): string {
    const logs = this.deputyFolders().map((folder) => join(folder, 'log'))
    return logs.flatMap((log) => (existsSync(log) ? readFileSync(log, 'utf8').slice(-4000) : [])).join('\n')
  }

  /** Resolves with the first truthy value. */
  async until<T>(what: string, find: () => Promise<T> | T, timeoutMs = TIMEOUT_MS): Promise<NonNullable<T>> {
    for (const deadline = performance.now() + timeoutMs; performance.now() < deadline; await delay(POLL_MS)) {
      const found = await find()
      if (found) return found
    }
    throw new Error(`still waiting for ${what}; the deputies' logs end with:\n${this.deputyLogs()}`)
  }

  async #create(name: string, env: Variables): Promise<TestMachine> {
    const all = { SWARM_PACKAGE_INDEXES: ',', SWARM_MODEL_HUB: 'none', ...env, ...this.#options.env?.(name) }
    const machine = await this.site.root(name, { env: all })
    this.#machines.set(name, machine)
    return machine
  }
}
