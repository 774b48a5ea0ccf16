/** Runs a DDP script on real nodes behind emulated home connections. */
import { globSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { runSwarm } from '../../../../testnet/examples/runner/command.ts'
import { buildEnvironment } from '../../../../testnet/examples/runner/environment.ts'
import { withOutput } from '../../../../testnet/examples/runner/run.ts'
import { HOME_LINKS, type RankReport, trainingArgs } from '../../../../testnet/examples/slow-links/example.ts'
import { linePlot } from '../../../../testnet/report/line.ts'
import { ROOT } from '../../../root.ts'
import { type BenchTestnet, startBenchTestnet } from '../../bench-testnet.ts'

export interface Run extends RankReport {
  name: string
  seconds: number
  loss: number
}

type Report = (line: string) => void

/** A testnet of four providers, and the project to train on them. */
export class TrainingTestnet {
  readonly #benchNet: BenchTestnet
  readonly #project: string
  readonly #report: Report

  static async start(project: string, report: Report): Promise<TrainingTestnet> {
    await buildEnvironment(join(project, 'requirements.txt'), report, undefined, true)
    const benchNet = await startBenchTestnet({ providers: 4, cpus: 1, memoryMib: 2048, homes: HOME_LINKS })
    const testnet = new TrainingTestnet(benchNet, project, report)
    try {
      // Run an idle job first. Members probe their links during their first job together, and that must not count as
      // training traffic.
      const needs = ['--nodes', '4', '--ray', 'none', '--requirements', 'requirements.txt']
      await testnet.#swarm(['run', ...needs, '-o', join(benchNet.folder, 'idle'), '--', 'sleep', '40'], () => {})
      return testnet
    } catch (error) {
      await benchNet.down()
      throw error
    }
  }

  private constructor(benchNet: BenchTestnet, project: string, report: Report) {
    this.#benchNet = benchNet
    this.#project = project
    this.#report = report
  }

  async train(nodes: number, mode: string, program: readonly string[]): Promise<Run> {
    const name = nodes === 1 ? 'one provider' : `${mode === 'ddp' ? 'DDP' : mode} on ${nodes}`
    const output = join(this.#benchNet.folder, `${mode}-${nodes}`)
    await this.#swarm(withOutput(trainingArgs(nodes, mode, program), output), (line) => {
      if (/step \d*0\/|finished after|swarm: /.test(line)) this.#report(`${name}: ${line}`)
    })
    const read = (rank: number): RankReport =>
      JSON.parse(readFileSync(globSync(`${output}/**/rank${rank}.json`)[0] ?? '', 'utf8')) as RankReport
    const first = read(0)
    for (let rank = 1; rank < nodes; rank++)
      if (read(rank).weights !== first.weights) throw new Error(`${name}: the ranks ended with different weights`)
    const [seconds = NaN, loss = NaN] = first.curve.at(-1) ?? []
    return { ...first, name, seconds, loss }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#benchNet.down()
  }

  async #swarm(args: readonly string[], onLine: Report): Promise<void> {
    const { signal } = new AbortController()
    const command = { node: this.#benchNet.requester, args, cwd: this.#project, env: {} }
    const { code, stdout, stderr } = await runSwarm({ ...command, onLine, signal, timeoutMs: 900_000 })
    if (code !== 0)
      throw new Error(`swarm ${args.join(' ')} exited with code ${code}:\n${(stdout + stderr).slice(-2000)}`)
  }
}

export function plot(file: string, name: string, runs: Run[]): void {
  const lines = runs.map(({ name, curve }) => ({ name, points: curve.map(([x, y]) => ({ x, y })) }))
  mkdirSync(join(ROOT, file, '..'), { recursive: true })
  writeFileSync(join(ROOT, file), linePlot({ name, xName: 'wall time (s)', yName: 'held-out loss', lines }))
}
