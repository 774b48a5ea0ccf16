/**
 * `tcp_with_loss_over_link`: the throughput of one TCP connection in a job's mesh, divided by the bandwidth of the
 * link: 40 Mbit/s, with 20 ms of delay and 0.5% loss each way. The default congestion control in the job's namespaces
 * is set to Reno, as it would be on a host that uses Reno.
 */
import { tempFolder, Underlay, unavailableReason } from '../../../node/machine/privileged/_lab.ts'
import { run } from '../../../node/machine/privileged/host/command.ts'
import { TUNNEL_LINK } from '../../../node/machine/privileged/names.ts'
import { connectCable } from '../../../testnet/local/cable.ts'
import { setRate } from '../../../testnet/local/router.ts'
import { type Bench, type Cleanup, runCleanup } from '../bench.ts'
import { openJobPath, throughput, type TrafficPath } from '../job/mesh.ts'

const RUNS = 3
const LINK_MBPS = 40
const DELAY_MS = 20
const TIMING = { warmMs: 1000, measureMs: 8000 }
const PACKET_LOSS_RULES = `table inet loss {
  chain input {
    type filter hook input priority 0
    numgen random mod 1000 < 5 drop
  }
}
`

export const bench: Bench = {
  measurements: [
    { name: 'tcp_with_loss_over_link', unit: 'ratio', goal: 0.8, better: 'more' },
    { name: 'reno_with_loss_over_link', unit: 'ratio', better: 'more' }
  ],
  missing: async () => (await unavailableReason()) || undefined,
  run: async (report) => {
    const cleanup: Cleanup = []
    try {
      const folder = tempFolder()
      cleanup.push(folder.remove)
      const trafficPath = await openJobPath(
        await lossyLink(cleanup),
        { folder: folder.path, listenPort: 51820, timing: TIMING },
        cleanup
      )
      for (const path of trafficPath.namespacePaths)
        await run(['nsenter', `--net=${path}`, 'tee', '/proc/sys/net/ipv4/tcp_congestion_control'], 'reno')
      const meshRatios = await measure(trafficPath, report)
      // For the baseline, add a plain route, so that the namespace's default congestion control applies.
      await run([
        'nsenter',
        `--net=${trafficPath.namespacePaths[1]}`,
        'ip',
        'route',
        'add',
        trafficPath.address,
        'dev',
        TUNNEL_LINK
      ])
      return { tcp_with_loss_over_link: meshRatios, reno_with_loss_over_link: await measure(trafficPath, report) }
    } finally {
      await runCleanup(cleanup)
    }
  }
}

async function measure(trafficPath: TrafficPath, report: (line: string) => void): Promise<number[]> {
  const ratios: number[] = []
  while (ratios.length < RUNS) {
    const mbps = await throughput(trafficPath)
    report(`${mbps.toFixed(1)} of ${LINK_MBPS} Mbit/s`)
    ratios.push(mbps / LINK_MBPS)
  }
  return ratios
}

/** Creates two hosts with rate-limited, lossy links. The first host's link is replaced with one that adds delay. */
async function lossyLink(cleanup: Cleanup): Promise<Underlay> {
  const underlay = await Underlay.create(2)
  cleanup.push(() => underlay.remove())
  const { bridge, hosts } = underlay
  const [namespace = ''] = hosts
  const address = underlay.address(0)
  await run(['ip', '-n', namespace, 'link', 'del', 'eth0'])
  await connectCable({ bridge, port: 'p0', namespace, link: 'eth0' }, { [Number(address.split('.')[1])]: DELAY_MS })
  cleanup.push(async () => {
    for (const pid of (await run(['ip', 'netns', 'pids', bridge])).match(/\d+/g) ?? []) process.kill(Number(pid))
  })
  await run(['ip', '-n', namespace, '-batch', '-'], `addr add ${address}/24 dev eth0\nlink set eth0 up\n`)
  for (const index of hosts.keys()) {
    await setRate(bridge, `p${index}`, LINK_MBPS)
    await run(['nsenter', `--net=${underlay.path(index)}`, 'nft', '-f', '-'], PACKET_LOSS_RULES)
  }
  return underlay
}
