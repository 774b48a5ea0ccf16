/**
 * Turns the network outside a Slurm test cluster into an emulated internet with one public node. It is a namespace with
 * no external route, and every network attached to it allows only outbound connections. The compute node can reach only
 * the login node.
 */
import { mkdir } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import type { NodeStatus } from '../../node/jobs/node.ts'
import { until } from '../local/process.ts'
import { output, type Variables } from '../rootless/command.ts'
import { setUpHome } from '../rootless/home.ts'
import { TestMachine } from '../rootless/machine.ts'
import { ADDRESSES, type SlurmCluster } from './slurm/cluster.ts'
import { Host } from './slurm/host.ts'

export const PUBLIC_IP = '203.0.113.1'

const FIREWALL = `table ip wan {
  chain out { type nat hook postrouting priority 100; oif wan masquerade; }
  chain in { type filter hook prerouting priority 0; iif wan ct state new drop; }
}`

export function eventually<T>(description: string, check: () => Promise<T | undefined>): Promise<T> {
  return until(description, async () => (await check()) || sleep(2000, undefined), 600_000)
}

/** Starts a node, and waits until it is reachable through a relay. */
export async function goOnline(machine: TestMachine, ...flags: string[]): Promise<TestMachine> {
  await machine.start(...flags)
  await eventually('a relay', async () => (await machine.json<NodeStatus>('status')).reach?.relays[0])
  return machine
}

export class Internet {
  /** Settings for nodes that join through the public node, with the address rules of production nodes. */
  readonly settings: Variables = { SWARM_PROFILE: 'public' }
  readonly #cluster: SlurmCluster
  readonly #hosts: Host[] = []
  #networkCount = 0

  constructor(cluster: SlurmCluster) {
    this.#cluster = cluster
  }

  async start(): Promise<void> {
    const cluster = this.#cluster
    await cluster.setForwarding(false)
    await cluster.outside.sh(`ip link delete downlink; ip addr add ${PUBLIC_IP}/32 dev lo`)
    await this.plugIn(cluster.login.pid)
    // As at larger sites, the login node sees compute nodes in another subnet.
    await cluster.login.sh(`ip route add 10.82.0.2 via ${ADDRESSES.compute}`)
    await cluster.compute.sh(
      `ip addr add 10.82.0.2/32 dev uplink; ip route add ${ADDRESSES.loginInside} dev uplink src 10.82.0.2`
    )
    const address = `/ip4/${PUBLIC_IP}/tcp/4101`
    const publicNode = await cluster.laptop(this.settings, 'hub')
    await publicNode.start('--no-offer', '--listen', address, '--announce', address)
    this.settings['SWARM_BOOTSTRAP'] = `${address}/p2p/${(await publicNode.json<NodeStatus>('status')).peer}`
  }

  /** Gives the network namespace of a process a public address, NAT and a firewall. */
  async plugIn(pid: number): Promise<void> {
    const { outside } = this.#cluster
    const n = ++this.#networkCount
    const gateway = `198.51.100.${4 * n + 1}`
    const publicAddress = `198.51.100.${4 * n + 2}`
    const script = `PATH=/usr/sbin:/usr/bin
      ip link add wan type veth peer name net${n} netns ${outside.pid}
      ip addr add ${publicAddress}/30 dev wan; ip link set wan up; ip route replace default via ${gateway}
      nft '${FIREWALL}'`
    await output(['nsenter', '-t', String(pid), '-n', 'sh', '-ec', script])
    await outside.sh(`ip addr add ${gateway}/30 dev net${n}; ip link set net${n} up`)
  }

  /**
   * Creates an unprivileged user's machine behind its own NAT router. If `extraEnv` sets SWARM_SANDBOX, the machine is
   * a provider.
   */
  async home(name: string, extraEnv: Variables = {}): Promise<TestMachine> {
    const { site } = this.#cluster
    const router = await Host.start(`${name}-router`, site.folder)
    const host = await Host.start(name, site.folder)
    this.#hosts.push(router, host)
    await this.plugIn(router.pid)
    await router.link('192.168.1.1', host, '192.168.1.2')
    await router.sh('echo 1 > /proc/sys/net/ipv4/ip_forward')
    const isProvider = 'SWARM_SANDBOX' in extraEnv
    if (isProvider) {
      const home = join(site.folder, name, 'home')
      await mkdir(home, { recursive: true })
      await setUpHome(home, home)
    }
    const { place } = await this.#cluster.laptop(
      { ...this.settings, SWARM_OFFER: String(isProvider), ...extraEnv },
      name
    )
    const user = ['setpriv', `--reuid=${place.uid}`, `--regid=${place.uid}`, '--clear-groups']
    return new TestMachine({ ...place, enter: () => [...host.enter(), ...user] })
  }

  async close(): Promise<void> {
    for (const host of this.#hosts) await host.close()
  }
}
