/**
 * A baseline for `--per-node`: torchrun on two hosts without Swarm. It runs as root, with only a WireGuard device in
 * its namespaces, and with the environment that a job would have.
 */
import { globSync } from 'node:fs'
import { type ChildProcess, spawn } from 'node:child_process'
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { findEnvironment } from '../../../node/lease/environment/environment.ts'
import { Cgroups } from '../../../node/machine/privileged/cgroup.ts'
import { detectLayout } from '../../../node/machine/privileged/host/cgroup-layout.ts'
import { hasKernelWireguard } from '../../../node/machine/privileged/network/device.ts'
import { rankVariables } from '../../../node/lease/work/rank-variables.ts'
import type { Cleanup } from '../bench.ts'
import { type BaselineDevice, makeBaselinePair, removeBaselinePair } from '../baseline-wireguard.ts'
import type { BenchTestnet } from '../bench-testnet.ts'

const MTU = 1420
const PORT = 51_823

export interface BaselineRanksOptions {
  /** The testnet, whose two providers are the hosts. */
  world: BenchTestnet
  /** Folder of `prog.py`. */
  dir: string
  /** Folder with the packages that the program needs. */
  layer: string
}

/** The two running torchrun processes. */
export interface BaselineRun {
  /** Resolves with their exit codes. */
  ended: Promise<number[]>
  /** The `cgroup.freeze` file for both processes: write 1 to freeze them, and 0 to resume them. */
  freezer: string
}

/** Two hosts connected by WireGuard, reused for consecutive runs. */
export class BaselineRanks {
  readonly #options: BaselineRanksOptions
  readonly #pair: BaselineDevice[]
  readonly #python: string
  readonly #cgroup: string

  private constructor(options: BaselineRanksOptions, pair: BaselineDevice[], python: string, cgroup: string) {
    this.#options = options
    this.#pair = pair
    this.#python = python
    this.#cgroup = cgroup
  }

  static async make(options: BaselineRanksOptions, cleanup: Cleanup): Promise<BaselineRanks> {
    const { providers, folder } = options.world
    const environment = await findEnvironment()
    if (environment === undefined) throw new Error('the managed Python environment is missing')
    const device = (await hasKernelWireguard()) ? 'kernel' : 'wireguard-go'
    const hosts = providers.map(({ namespace, address }) => ({ namespace, address }))
    const pair = await makeBaselinePair({ hosts, device, mtu: MTU, listenPort: PORT, folder })
    cleanup.push(async () => await removeBaselinePair(pair))
    const name = `swarm-bench-${process.pid}`
    const cgroup = join(detectLayout().unified ?? '', name)
    mkdirSync(cgroup)
    cleanup.push(async () => await new Cgroups().destroy(name))
    return new BaselineRanks(options, pair, join(environment.path, 'bin', 'python'), cgroup)
  }

  /** Starts the program on both hosts. */
  start(env: Record<string, string>, onLine: (line: string) => void, cleanup: Cleanup): BaselineRun {
    const children = this.#pair.map((device, rank) => this.#spawnRank(device, rank, env))
    const ended = Promise.all(
      children.map((child) => new Promise<number>((resolve) => child.once('close', (code) => resolve(code ?? -1))))
    )
    cleanup.push(async () => {
      writeFileSync(join(this.#cgroup, 'cgroup.kill'), '1')
      await ended
    })
    for (const { stdout, stderr } of children)
      for (const input of [stdout, stderr]) if (input !== null) createInterface({ input }).on('line', onLine)
    return { ended, freezer: join(this.#cgroup, 'cgroup.freeze') }
  }

  #spawnRank({ namespace, link }: BaselineDevice, rank: number, env: Record<string, string>): ChildProcess {
    const { dir, layer } = this.#options
    const program = [this.#python, '-m', 'torch.distributed.run', join(dir, 'prog.py')]
    const argv = ['sh', '-c', `echo $$ > ${this.#cgroup}/cgroup.procs && exec "$@"`, 'sh', ...program]
    const addresses = this.#pair.map(({ address }) => address)
    return spawn('nsenter', [`--net=/run/netns/${namespace}`, ...argv], {
      env: {
        ...rankVariables({ rank, addresses, gpus: 0, env: {} }),
        PATH: process.env['PATH'],
        HOME: dir,
        LANG: 'C.UTF-8',
        PYTHONPATH: globSync(`${layer}/lib/python*/site-packages`).join(':'),
        PYTHONUNBUFFERED: '1',
        GLOO_SOCKET_IFNAME: link,
        ...env
      },
      stdio: ['ignore', 'pipe', 'pipe']
    })
  }
}
