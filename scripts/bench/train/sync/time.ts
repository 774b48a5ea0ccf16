/** Time and traffic of the example `slow-links`, on real nodes behind emulated home links. */
import { globSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { whyNot } from '../../../../node/machine/privileged/_lab.ts'
import { runSwarm } from '../../../../testnet/examples/runner/command.ts'
import { buildEnvironment } from '../../../../testnet/examples/runner/environment.ts'
import { withOutput } from '../../../../testnet/examples/runner/run.ts'
import { HOME_LINKS, type RankReport, trainingArgs } from '../../../../testnet/examples/slow-links/example.ts'
import { linePlot } from '../../../../testnet/report/line.ts'
import { type BenchTestnet, startBenchTestnet } from '../../bench-testnet.ts'
import type { Bench } from '../../bench.ts'
import { ROOT } from '../../../root.ts'

const EXAMPLE = join(ROOT, 'testnet/examples/slow-links')
const PLOT = 'example-output/slow-links.svg'

interface Run extends RankReport {
  name: string
  seconds: number
  loss: number
}

export const bench: Bench = {
  figures: [
    { name: 'local_time_two_over_one', unit: 'ratio', goal: 0.6, better: 'less' },
    { name: 'local_time_four_over_one', unit: 'ratio', goal: 0.35, better: 'less' },
    { name: 'local_time_to_loss_two_over_one', unit: 'ratio', better: 'less' },
    { name: 'local_time_to_loss_four_over_one', unit: 'ratio', better: 'less' },
    { name: 'compressed_time_two_over_one', unit: 'ratio', better: 'less' },
    { name: 'ddp_time_two_over_one', unit: 'ratio', better: 'less' },
    { name: 'ddp_bytes_over_local', unit: 'ratio', goal: 50, better: 'more' },
    { name: 'ddp_bytes_over_compressed', unit: 'ratio', goal: 7, better: 'more' }
  ],
  missing: async () => (await whyNot()) || undefined,
  run: async (report) => {
    await buildEnvironment(join(EXAMPLE, 'requirements.txt'), report, undefined, true)
    const world = await startBenchTestnet({ providers: 4, cpus: 1, memoryMib: 2048, homes: HOME_LINKS })
    try {
      // Members measure their links in their first job together, which is not the training's traffic.
      await swarm(
        world,
        [
          'run',
          '--nodes',
          '4',
          '--ray',
          'none',
          '--requirements',
          'requirements.txt',
          '-o',
          join(world.folder, 'idle'),
          '--',
          'sleep',
          '40'
        ],
        () => {}
      )
      const one = await train(world, 1, 'ddp', report)
      const two = await train(world, 2, 'local', report)
      const four = await train(world, 4, 'local', report)
      const compressed = await train(world, 2, 'compressed', report)
      const ddp = await train(world, 2, 'ddp', report)
      plot([one, ddp, compressed, two, four])
      report(`wrote ${PLOT}`)
      const timeToLoss = (run: Run): number =>
        run.seconds / (one.curve.find(([, loss]) => loss <= run.loss)?.[0] ?? NaN)
      return {
        local_time_two_over_one: [two.seconds / one.seconds],
        local_time_four_over_one: [four.seconds / one.seconds],
        local_time_to_loss_two_over_one: [timeToLoss(two)],
        local_time_to_loss_four_over_one: [timeToLoss(four)],
        compressed_time_two_over_one: [compressed.seconds / one.seconds],
        ddp_time_two_over_one: [ddp.seconds / one.seconds],
        ddp_bytes_over_local: [ddp.sentBytes / two.sentBytes],
        ddp_bytes_over_compressed: [ddp.sentBytes / compressed.sentBytes]
      }
    } finally {
      await world.down()
    }
  }
}

async function swarm(
  { requester: node }: BenchTestnet,
  args: readonly string[],
  onLine: (line: string) => void
): Promise<void> {
  const { signal } = new AbortController()
  const { code, stdout, stderr } = await runSwarm({
    node,
    args,
    onLine,
    signal,
    cwd: EXAMPLE,
    env: {},
    timeoutMs: 900_000
  })
  if (code !== 0)
    throw new Error(`swarm ${args.join(' ')} exited with code ${code}:\n${(stdout + stderr).slice(-2000)}`)
}

async function train(world: BenchTestnet, nodes: number, mode: string, report: (line: string) => void): Promise<Run> {
  const name = nodes === 1 ? 'one provider' : `${mode === 'ddp' ? 'DDP' : mode} on ${nodes}`
  const output = join(world.folder, `${mode}-${nodes}`)
  await swarm(world, withOutput(trainingArgs(nodes, mode, 200), output), (line) => {
    if (/step \d*0\/|finished after|swarm: /.test(line)) report(`${name}: ${line}`)
  })
  const read = (rank: number): RankReport =>
    JSON.parse(readFileSync(globSync(`${output}/**/rank${rank}.json`)[0] ?? '', 'utf8')) as RankReport
  const first = read(0)
  for (let rank = 1; rank < nodes; rank++)
    if (read(rank).weights !== first.weights) throw new Error(`${name}: the ranks ended with different weights`)
  const [seconds = NaN, loss = NaN] = first.curve.at(-1) ?? []
  return { ...first, name, seconds, loss }
}

function plot(runs: Run[]): void {
  const lines = runs.map(({ name, curve }) => ({ name, points: curve.map(([x, y]) => ({ x, y })) }))
  const name = 'The same samples on links of 40 Mbit/s'
  mkdirSync(join(ROOT, PLOT, '..'), { recursive: true })
  writeFileSync(join(ROOT, PLOT), linePlot({ name, xName: 'wall time (s)', yName: 'held-out loss', lines }))
}
