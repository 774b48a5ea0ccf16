/**
 * `all_reduce_streams_over_wireguard_go`: the time of a 4 MB Gloo all-reduce between two rootless providers over direct
 * streams, divided by the time between two providers with root and wireguard-go. The two jobs run alternately.
 */
import { cpus } from 'node:os'
import { hasKernelWireguard } from '../../../node/machine/privileged/network/device.ts'
import type { TestMachine } from '../../../testnet/rootless/machine.ts'
import { Site, missingSitePrerequisites } from '../../../testnet/rootless/site.ts'
import type { Bench } from '../bench.ts'

const ROUNDS = 3

const PROGRAM = `import statistics, time, torch, torch.distributed as dist
torch.set_num_threads(1)
dist.init_process_group("gloo")
times = []
for _ in range(45):
    numbers = torch.ones(1_000_000)
    dist.barrier()
    start = time.perf_counter()
    dist.all_reduce(numbers)
    times.append(time.perf_counter() - start)
    assert numbers.eq(2).all()
if dist.get_rank() == 0:
    print("median", statistics.median(times[5:]) * 1000)
dist.destroy_process_group()
`

export const bench: Bench = {
  measurements: [
    { name: 'all_reduce_streams_over_wireguard_go', unit: 'ratio', better: 'less' },
    { name: 'all_reduce_streams_ms', unit: 'ms', better: 'less' }
  ],
  missing: async () =>
    missingSitePrerequisites()[0] ?? ((await hasKernelWireguard()) ? 'a kernel without WireGuard' : undefined),
  run: async (report) => {
    const rootlessSite = new Site()
    const rootSite = new Site()
    try {
      const rootlessRequester = await startPair((name) =>
        rootlessSite.user(name, { env: { SWARM_SANDBOX: 'process' } })
      )
      const rootRequester = await startPair((name) => rootSite.root(name, { env: { SWARM_MESH: 'wireguard' } }))
      const times: number[] = []
      const ratios: number[] = []
      for (let round = 1; round <= ROUNDS; round++) {
        const streams = await allReduceMs(rootlessRequester)
        const wireguard = await allReduceMs(rootRequester)
        report(`round ${round} of ${ROUNDS}: streams ${streams.toFixed(1)} ms, wireguard-go ${wireguard.toFixed(1)} ms`)
        times.push(streams)
        ratios.push(streams / wireguard)
      }
      return { all_reduce_streams_over_wireguard_go: ratios, all_reduce_streams_ms: times }
    } finally {
      await Promise.all([rootlessSite.close(), rootSite.close()])
    }
  }
}

/** Starts two providers, and returns the one that submits the jobs. */
async function startPair(createMachine: (name: string) => Promise<TestMachine>): Promise<TestMachine> {
  const first = await createMachine('first')
  const second = await createMachine('second')
  await first.start()
  await second.start()
  await second.invite(first)
  await first.write({ 'main.py': PROGRAM, 'requirements.txt': 'torch==2.13.0\n' })
  return first
}

async function allReduceMs(requester: TestMachine): Promise<number> {
  const flags = ['-y', '--nodes', '2', '--per-node', '--ray', 'none', '--cpus', String(cpus().length)]
  const output = await requester.ok('run', ...flags, '--', 'torchrun', 'main.py')
  const ms = /median ([0-9.]+)/.exec(output)?.[1]
  if (ms === undefined) throw new Error(`the job printed no time: ${output}`)
  return Number(ms)
}
