/** Runs the ranks of a torch script on loopback, without nodes, for the tests and benchmarks of `--sync`. */
import { type ChildProcessByStdio, spawn } from 'node:child_process'
import { randomInt } from 'node:crypto'
import { globSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import type { Readable, Writable } from 'node:stream'
import { setTimeout as sleep } from 'node:timers/promises'
import { findEnvironment } from '../../node/lease/environment/environment.ts'
import { rankVariables } from '../../node/lease/work/rank-variables.ts'
import { buildEnvironment } from '../examples/runner/environment.ts'
import { buildMockCuda } from '../gpu/cuda/mock.ts'
import { PortBlock } from '../rootless/port-block.ts'

const SWARM_PYTHON = join(import.meta.dirname, '../../node/python')
const TIMEOUT_MS = 600_000

export type Mode = 'ddp' | 'compressed' | 'local'

export interface Training {
  mode: Mode
  script: string
  /** Default: 2. */
  nodes?: number
  /** Processes per provider. Default: 1. */
  perNode?: number
  /** GPUs per provider, on the CUDA mock. Default: one for each process. */
  gpus?: number
  env?: Record<string, string>
}

/** One training process. Its script reports a result by printing `RESULT` followed by JSON. */
export class Rank {
  readonly dir: string
  pid: number | undefined
  code: number | undefined

  constructor(dir: string) {
    this.dir = dir
  }

  get log(): string {
    return readFileSync(join(this.dir, 'log'), 'utf8')
  }

  async waitForOutput(pattern: RegExp): Promise<void> {
    await this.#until(() => pattern.test(this.log) || this.code !== undefined)
    if (!pattern.test(this.log)) throw new Error(`a rank ended without printing ${pattern}:\n${this.log}`)
  }

  async waitForExit(): Promise<this> {
    await this.#until(() => this.code !== undefined)
    return this
  }

  async result<T>(): Promise<T> {
    const { code, log } = await this.waitForExit()
    const json = /^RESULT (.*)/m.exec(log)?.[1]
    if (code !== 0 || json === undefined) throw new Error(`a rank exited with code ${code}:\n${log}`)
    return JSON.parse(json) as T
  }

  signal(signal: NodeJS.Signals): void {
    if (this.pid !== undefined && this.code === undefined) process.kill(this.pid, signal)
  }

  async #until(condition: () => boolean): Promise<void> {
    for (const deadline = performance.now() + TIMEOUT_MS; !condition(); await sleep(20))
      if (performance.now() > deadline) throw new Error(`a rank timed out:\n${this.log}`)
  }
}

export interface Run {
  ranks: Rank[]
  /** Starts a replacement for a provider, and returns its processes. */
  replace: (node: number) => Rank[]
}

/** Starts training processes by forking them from one Python server, which has the heavy modules preloaded. */
export class Ranks {
  readonly dir = mkdtempSync(join(tmpdir(), 'swarm-ranks-'))
  readonly #server: ChildProcessByStdio<Writable, Readable, null>
  readonly #ports = new PortBlock()
  readonly #ranks = new Map<string, Rank>()

  /** @param imports modules to preload: all that `--sync` hooks into and that the scripts use */
  static async open(imports: string[] = [], { mockCuda = false } = {}): Promise<Ranks> {
    if (mockCuda) {
      const { python, site, packages } = await buildMockCuda()
      return new Ranks(python, [site, ...packages], imports)
    }
    const layer = await buildEnvironment(join(import.meta.dirname, 'requirements.txt'), undefined, undefined, true)
    return new Ranks(
      `${(await findEnvironment())?.path}/bin/python`,
      globSync(`${layer}/lib/python*/site-packages`),
      imports
    )
  }

  constructor(python: string, packages: string[], imports: string[]) {
    const env = { HOME: this.dir, PYTHONPATH: [SWARM_PYTHON, ...packages].join(':'), OMP_NUM_THREADS: '1' }
    const args = ['-u', join(import.meta.dirname, 'fork_server.py'), 'torch._dynamo', ...imports]
    this.#server = spawn(python, args, {
      env: { ...env, HF_HUB_OFFLINE: '1', GLOO_SOCKET_IFNAME: 'lo' },
      stdio: ['pipe', 'pipe', 'inherit']
    })
    createInterface({ input: this.#server.stdout }).on('line', (line) => {
      const [dir, pid, code] = JSON.parse(line) as [string, number, number?]
      Object.assign(this.#ranks.get(dir) ?? {}, { pid, code })
    })
    this.#server.once('close', () => this.#ranks.forEach((rank) => void (rank.code ??= -1)))
  }

  start({ mode, script, nodes = 2, perNode = 1, gpus = perNode, env = {} }: Training): Run {
    const network = `127.${randomInt(1, 255)}.${randomInt(256)}`
    const addresses = Array.from({ length: nodes }, (_, node) => `${network}.${node + 1}`)
    const commonEnv = {
      SWARM_SYNC: mode === 'ddp' ? '' : mode,
      MOCK_CUDA_DEVICES: `${gpus}`,
      MASTER_ADDR: '127.0.0.1',
      MASTER_PORT: `${this.#ports.take()}`,
      WORLD_SIZE: `${nodes * perNode}`,
      LOCAL_WORLD_SIZE: `${perNode}`,
      ...env
    }
    const startProvider = (node: number, replacement: number): Rank[] =>
      Array.from({ length: perNode }, (_, localRank) =>
        this.#fork(script, {
          ...rankVariables({ rank: node, addresses, gpus: 0, env: {} }),
          RANK: `${node * perNode + localRank}`,
          LOCAL_RANK: `${localRank}`,
          SWARM_SYNC_REPLACEMENT: `${replacement}`,
          ...commonEnv
        })
      )
    let replacements = 0
    return {
      ranks: addresses.flatMap((_, node) => startProvider(node, 0)),
      replace: (node) => startProvider(node, ++replacements)
    }
  }

  /** Runs a training script that must succeed, and returns each rank's result. */
  async results<T>(training: Training): Promise<T[]> {
    return await resultsOf<T>(this.start(training).ranks)
  }

  [Symbol.dispose](): void {
    this.#server.stdin.end()
    this.#ports.close()
    rmSync(this.dir, { recursive: true, force: true })
  }

  #fork(script: string, env: Record<string, string>): Rank {
    const rank = new Rank(mkdtempSync(join(this.dir, 'rank-')))
    writeFileSync(join(rank.dir, 'train.py'), script)
    writeFileSync(join(rank.dir, 'log'), '')
    this.#ranks.set(rank.dir, rank)
    this.#server.stdin.write(`${JSON.stringify({ dir: rank.dir, env })}\n`)
    return rank
  }
}

export async function resultsOf<T>(ranks: Rank[]): Promise<T[]> {
  try {
    return await Promise.all(ranks.map(async (rank) => await rank.result<T>()))
  } catch (cause) {
    for (const rank of ranks) rank.signal('SIGKILL')
    throw new Error(ranks.map(({ log }, at) => `process ${at}:\n${log.slice(-2000)}`).join('\n'), { cause })
  }
}
