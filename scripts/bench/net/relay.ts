/**
 * `relay_over_routed`: the throughput of a WireGuard tunnel whose datagrams a relay node forwards in the kernel,
 * divided by that of a tunnel that the same machine forwards by plain IP routing. Both use the same two 50 Mbit/s
 * links, and are measured alternately.
 */
import { jobName, Member, ownerName, tempFolder, unavailableReason } from '../../../node/machine/privileged/_lab.ts'
import { hasKernelWireguard } from '../../../node/machine/privileged/network/device.ts'
import type { RelayPair } from '../../../node/machine/privileged/verbs.ts'
import { command } from '../../../testnet/local/command.ts'
import { createHomes } from '../../../testnet/local/homes.ts'
import type { NetworkHost } from '../../../testnet/local/network.ts'
import { inNamespace } from '../../../testnet/local/process.ts'
import { makeBaselinePair, removeBaselinePair } from '../baseline-wireguard.ts'
import { type Bench, type Cleanup, runCleanup } from '../bench.ts'
import { comparePaths, openTrafficPath, type TrafficPath } from '../job/mesh.ts'

const RUNS = 10
const RATE_MBITS = 50
const MTU = 1280
const RELAYED_PORT = 51821
const ROUTED_PORT = 51822

export const bench: Bench = {
  measurements: [{ name: 'relay_over_routed', unit: 'ratio', goal: 0.9, better: 'more' }],
  missing: async () => (await unavailableReason()) || undefined,
  run: async (report) => {
    const cleanup: Cleanup = []
    try {
      const network = await createHomes({ homes: [], publicNodes: 3, rateMbits: RATE_MBITS })
      cleanup.push(() => network.remove())
      const [a, b, relay] = network.publicNodes as [NetworkHost, NetworkHost, NetworkHost]
      await openRelay(a, b, relay, cleanup)
      await routeVia(a, b, relay)
      // Both sides of the relayed tunnel send to the relay, and know no other address.
      const relayed = await openTunnel([a, b], [relay, relay], RELAYED_PORT, cleanup)
      const routed = await openTunnel([a, b], [a, b], ROUTED_PORT, cleanup)
      return { relay_over_routed: await comparePaths(relayed, routed, RUNS, report) }
    } finally {
      await runCleanup(cleanup)
    }
  }
}

/** Sets up a relay between two nodes, with a rate limit too high to affect the benchmark. */
async function openRelay(a: NetworkHost, b: NetworkHost, { namespace }: NetworkHost, cleanup: Cleanup): Promise<void> {
  const folder = tempFolder()
  cleanup.push(folder.remove)
  const namespacePath = `/run/netns/${namespace}`
  const member = new Member({ owner: ownerName('r'), stateDir: folder.path, namespacePath })
  cleanup.push(() => member.end())
  const side = ({ address }: NetworkHost): RelayPair['sides'][0] => ({
    port: RELAYED_PORT,
    peer: { address, port: RELAYED_PORT }
  })
  const id = jobName()
  await member.call('relay', { id, sides: [side(a), side(b)], bytesPerSecond: 1e9, ttlMs: 3_600_000 }, 1e9)
  cleanup.push(() => member.call('closeRelay', id))
}

/** Makes `relay` the IP router between `a` and `b`. */
async function routeVia(a: NetworkHost, b: NetworkHost, relay: NetworkHost): Promise<void> {
  const setSysctl = async (name: string, value: string): Promise<void> => {
    const [file = '', ...args] = inNamespace(relay.namespace, ['tee', `/proc/sys/net/ipv4/${name}`])
    await command(file, args, value)
  }
  await setSysctl('ip_forward', '1')
  // Turn off ICMP redirects, which would make the two hosts bypass the router.
  await setSysctl('conf/all/send_redirects', '0')
  await setSysctl('conf/eth0/send_redirects', '0')
  for (const [from, to] of [
    [a, b],
    [b, a]
  ] as const)
    await command('ip', [
      '-n',
      from.namespace,
      'route',
      'add',
      to.address,
      'via',
      relay.address,
      'dev',
      'eth0',
      'onlink'
    ])
}

/**
 * Creates a tunnel between two hosts.
 * @param targets for each host, the address to which its peer sends datagrams
 */
async function openTunnel(
  hosts: NetworkHost[],
  targets: NetworkHost[],
  listenPort: number,
  cleanup: Cleanup
): Promise<TrafficPath> {
  const folder = tempFolder()
  cleanup.push(folder.remove)
  const device = (await hasKernelWireguard()) ? 'kernel' : 'wireguard-go'
  const ends = hosts.map(({ namespace }, at) => ({ namespace, address: targets[at]?.address ?? '' }))
  const pair = await makeBaselinePair({ hosts: ends, device, mtu: MTU, listenPort, folder: folder.path })
  cleanup.push(() => removeBaselinePair(pair))
  const [to = '', from = ''] = pair.map(({ namespace }) => `/run/netns/${namespace}`)
  return await openTrafficPath(to, from, pair[0]?.address ?? '', cleanup)
}
