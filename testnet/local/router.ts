/** The router of a home in a testnet: a network namespace that translates addresses and lets no stranger in. */
import { TOOL_ENVIRONMENT } from '../../node/machine/privileged/host/command.ts'
import { command } from './command.ts'

/**
 * What a home's router does.
 * - `easy`: a mapping keeps its port for all destinations, as in most homes, so that UDP can be punched.
 * - `hard`: each destination gets a random port, and nothing can be punched.
 * - `blocked`: it lets no UDP out.
 */
export type Nat = 'easy' | 'hard' | 'blocked'

/** A home's router. `address` is its public address, which can change. */
export interface Router {
  namespace: string
  address: string
  nat: Nat
}

/** Address of every router in its home's network, which is 192.168.1.0/24 everywhere. */
export const GATEWAY = '192.168.1.1'

/** Makes a router in its namespace, which has the link `wan` already. */
export async function createRouter(router: Router): Promise<void> {
  const { address, nat } = router
  await inRouter(router, ['nft', '-f', '-'], rules(nat))
  await inRouter(router, ['tee', '/proc/sys/net/ipv4/ip_forward'], '1')
  await ip(router, [
    'link set lo up',
    'link add br0 type bridge',
    `addr add ${GATEWAY}/24 dev br0`,
    'link set br0 up',
    `addr add ${address}/32 dev wan`,
    'link set wan up',
    DEFAULT_ROUTE
  ])
}

const DEFAULT_ROUTE = 'route add default dev wan'

/**
 * New connections from outside are dropped in `input` too. Otherwise a packet of a peer that is punching would leave an
 * entry in the router's connection tracking. The home's own packet to that peer would then get another port.
 */
function rules(nat: Nat): string {
  return `table inet home {
    chain translate {
      type nat hook postrouting priority srcnat
      oifname "wan" masquerade ${nat === 'hard' ? 'fully-random' : ''}
    }
    set unreachable {
      type ipv4_addr
    }
    chain forward {
      type filter hook forward priority filter
      ip saddr @unreachable drop
      ip daddr @unreachable drop
      iifname "wan" ct state new drop
      ${nat === 'blocked' ? 'oifname "wan" meta l4proto udp drop' : ''}
    }
    chain input {
      type filter hook input priority filter
      iifname "wan" ct state new drop
    }
  }
`
}

/** Switches a router off or on. It forgets its mappings, as after a power cut. */
export async function setPower(router: Router, on: boolean): Promise<void> {
  if (on) await ip(router, ['link set br0 up', 'link set wan up', DEFAULT_ROUTE])
  else await ip(router, ['link set br0 down', 'link set wan down'])
}

/** Cuts what goes directly between a home and an address, or lets it pass again. Both reach all others meanwhile. */
export async function setReachable(router: Router, address: string, reachable: boolean): Promise<void> {
  const verb = reachable ? 'delete' : 'add'
  await inRouter(router, ['nft', '-f', '-'], `${verb} element inet home unreachable { ${address} }\n`)
}

/** Gives a router another public address, as providers do at night. Its mappings go with the old one. */
export async function changeAddress(router: Router, address: string): Promise<void> {
  await ip(router, [`addr add ${address}/32 dev wan`, `addr del ${router.address}/32 dev wan`])
  router.address = address
}

/** Holds what a link sends to a rate. */
export async function setRate(namespace: string, link: string, mbits: number): Promise<void> {
  const shape = ['tbf', 'rate', `${mbits}mbit`, 'burst', '64kb', 'latency', '50ms']
  await command('tc', ['-n', namespace, 'qdisc', 'replace', 'dev', link, 'root', ...shape])
}

async function inRouter({ namespace }: Router, argv: string[], input: string): Promise<void> {
  // An npm package has a command `nft` too, and npm puts it first in PATH.
  await command('nsenter', [`--net=/run/netns/${namespace}`, ...argv], input, TOOL_ENVIRONMENT)
}

async function ip({ namespace }: Router, lines: string[]): Promise<void> {
  await command('ip', ['-n', namespace, '-batch', '-'], `${lines.join('\n')}\n`)
}
