/** Today's nodes and commands on the data of 0.9.0. The nodes are real, but the providers' work is a double. */
import { hash } from 'node:crypto'
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, relative } from 'node:path'
import type { ExecutionContext } from 'ava'
import { Feature } from '../../../../protocol/fit/features.ts'
import { systemClock } from '../../../core/clock.ts'
import { swarmVersion } from '../../../core/installation.ts'
import { shellWord } from '../../../core/text/shell-word.ts'
import { clockOf } from '../../../jobs/_released.ts'
import type { SwarmNode } from '../../../jobs/node.ts'
import { type Stage, TestNetwork, unit } from '../../../jobs/running/_network.ts'
import { type Ended, MAIN, swarm } from '../../cli/_harness.ts'
import { callOperation } from '../client.ts'
import { serveApi } from '../server.ts'

const SHIFT_MS = clockOf('0.9.0').wallMs() - Date.now()
const SHIFT_DATE = `data:text/javascript,const{now}=Date;Date.now=()=>now()+(${SHIFT_MS})`

/**
 * Workloads and commands read the date without a node's clock, and would find that everything has expired. Call this in
 * a `before` hook, which gives the file a worker of its own.
 */
export async function turnBackDate(): Promise<void> {
  await import(SHIFT_DATE)
}

export interface LabNode {
  node: SwarmNode
  dataDir: string
  socket: string
  /** Advances the node's monotonic clock, so that a test need not wait for its timers. */
  skip: (ms: number) => void
  call: <T>(operation: string, body?: object) => Promise<T>
}

export class Lab {
  readonly #t: ExecutionContext
  readonly #dir: string
  readonly #network: TestNetwork

  private constructor(t: ExecutionContext, dir: string, network: TestNetwork) {
    this.#t = t
    this.#dir = dir
    this.#network = network
  }

  /** @param dir has the unpacked data, and is the user's home */
  static async in(t: ExecutionContext, dir: string, stage: Stage = { program: async () => 0 }): Promise<Lab> {
    return new Lab(t, dir, await TestNetwork.create(t, stage))
  }

  /** Starts a node with its API. Only `olga` is a provider. */
  async start(name: string, flags: Record<string, string> = {}): Promise<LabNode> {
    const { dataDir = join(this.#dir, name) } = flags
    const features = [Feature.inPlace, Feature.packing]
    const versions = { swarm: swarmVersion(), ray: '2.60.0', python: '3.11', arch: 'x64', features }
    const settings = { units: [{ ...unit, memoryMib: 16_384 }], diskMib: 10_000, builds: true, versions }
    const allFlags = { network: 'lab', only: '', dataDir, ...flags }
    let skippedMs = 0
    const clock = { ...systemClock, monoMs: () => systemClock.monoMs() + skippedMs }
    const node = await (name === 'olga'
      ? this.#network.start(name, 'provider', { clock, settings }, allFlags)
      : this.#network.start(name, 'requester', { clock }, allFlags))
    const socket = this.#socketOf(name)
    const server = await serveApi(node, {
      socket,
      version: swarmVersion(),
      explain: async () => [],
      shutdown: async () => {},
      onFault: (error) => this.#t.fail(String(error))
    })
    this.#t.teardown(server.close)
    const call = async <T>(operation: string, body?: object): Promise<T> =>
      (await callOperation(socket, operation, { body })) as T
    return { node, dataDir, socket, call, skip: (ms) => void (skippedMs += ms) }
  }

  /** Runs a user's command in this folder of her home. */
  async swarm(user: string, folder: string, ...args: string[]): Promise<Ended> {
    const env = {
      PATH: `${join(this.#dir, 'bin')}:${process.env['PATH'] ?? ''}`,
      HOME: this.#dir,
      TMPDIR: tmpdir(),
      NODE_COMPILE_CACHE: process.env['NODE_COMPILE_CACHE'],
      NODE_OPTIONS: `--import=${SHIFT_DATE}`,
      SWARM_DATA_DIR: join(this.#dir, user),
      SWARM_API_SOCKET: this.#socketOf(user),
      SWARM_MDNS: 'false',
      SWARM_MAP_PORTS: 'false',
      SWARM_PUBLIC_DHT: 'false'
    }
    return await swarm(args, { cwd: join(this.#dir, folder), env })
  }

  /** Like `swarm`, but expects the command to succeed. */
  async ok(user: string, folder: string, ...args: string[]): Promise<string> {
    const { code, stdout, stderr } = await this.swarm(user, folder, ...args)
    this.#t.is(code, 0, stderr)
    return stdout
  }

  /** Lets `--on` reach this node, with a double of ssh. A deputy's sandbox would need root. */
  addSshHost({ dataDir, socket }: LabNode): void {
    const command = [process.execPath, MAIN, 'remote-host', '--data-dir', dataDir, '--api-socket', socket]
    mkdirSync(join(this.#dir, 'bin'))
    writeFileSync(join(this.#dir, 'bin', 'ssh'), `#!/bin/sh\nexec ${command.map(shellWord).join(' ')}\n`, {
      mode: 0o755
    })
  }

  #socketOf(name: string): string {
    return join(this.#dir, `${name}.sock`)
  }
}

/** Large files are compared by their digest, which keeps a failure readable. */
export function shortened(content: string | Buffer): string {
  return content.length > 100 ? hash('sha256', content) : String(content)
}

/** The regular files below a folder, without those of `swarm-results/`. */
export function filesIn(dir: string): Record<string, string> {
  const entries = readdirSync(dir, { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile())
  const paths = entries.map(({ parentPath, name }) => relative(dir, join(parentPath, name)))
  const own = paths.filter((path) => !path.startsWith('swarm-results/'))
  return Object.fromEntries(own.map((path) => [path, shortened(readFileSync(join(dir, path)))]))
}
