/**
 * `tcp_with_loss_over_link`: the throughput of one TCP connection in a job's mesh, divided by the rate of a link of 40 Mbit/s
 * with 20 ms of delay and 0.5 % loss each way. Reno is the default of the job's namespaces, as it is on a host that uses Reno.
 */
import { tempFolder, Underlay, whyNot } from '../../../node/machine/privileged/_lab.ts'
import { run } from '../../../node/machine/privileged/host/command.ts'
import { TUNNEL_LINK } from '../../../node/machine/privileged/names.ts'
import { connectCable } from '../../../testnet/local/cable.ts'
import { setRate } from '../../../testnet/local/router.ts'
import { type Bench, type Cleanup, runCleanup } from '../bench.ts'
import { jobWay, throughput, type Way } from '../job/mesh.ts'

const RUNS = 3
const LINK_MBPS = 40
const DELAY_MS = 20
const TIMING = { warmMs: 1000, measureMs: 8000 }
const LOSS = `table inet loss {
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
  missing: async () => (await whyNot()) || undefined,
  run: async (report) => {
    const cleanup: Cleanup = []
    try {
      const folder = tempFolder()
      cleanup.push(folder.remove)
      const way = await jobWay(
        await lossyLink(cleanup),
        { folder: folder.path, listenPort: 51820, timing: TIMING },
        cleanup
      )
      for (const path of way.namespacePaths)
        await run(['nsenter', `--net=${path}`, 'tee', '/proc/sys/net/ipv4/tcp_congestion_control'], 'reno')
      const job = await measure(way, report)
      // The baseline has a plain route, so the namespace's default applies.
      await run(['nsenter', `--net=${way.namespacePaths[1]}`, 'ip', 'route', 'add', way.address, 'dev', TUNNEL_LINK])
      return { tcp_with_loss_over_link: job, reno_with_loss_over_link: await measure(way, report) }
    } finally {
      await runCleanup(cleanup)
    }
  }
}

async function measure(way: Way, report: (line: string) => void): Promise<number[]> {
  const ratios: number[] = []
  while (ratios.length < RUNS) {
    const mbps = await throughput(way)
    report(`${mbps.toFixed(1)} of ${LINK_MBPS} Mbit/s`)
    ratios.push(mbps / LINK_MBPS)
  }
  return ratios
}

/** Two hosts. The first one's cable is replaced by one with a delay. */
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
    await run(['nsenter', `--net=${underlay.path(index)}`, 'nft', '-f', '-'], LOSS)
  }
  return underlay
}
