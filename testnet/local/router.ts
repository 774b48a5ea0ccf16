/** A home router in a testnet: a network namespace that does NAT and drops unsolicited inbound connections. */
import { TOOL_ENVIRONMENT } from '../../node/machine/privileged/host/command.ts'
import { command } from './command.ts'

/**
 * The NAT type of a home router.
 * - `easy`: a mapping keeps its port for all destinations, as in most homes, so UDP hole punching works.
 * - `hard`: each destination gets a random port (symmetric NAT), so hole punching fails.
 * - `blocked`: outbound UDP is dropped.
 */
export type Nat = 'easy' | 'hard' | 'blocked'

/** A home's router. `address` is its public address, which can change. */
export interface Router {
  namespace: string
  address: string
  nat: Nat
}

/** Every router's LAN address. All home networks use 192.168.1.0/24. */
export const GATEWAY = '192.168.1.1'

/** Configures a router in its namespace, which must already have the interface `wan`. */
export async function createRouter(router: Router): Promise<void> {
  const { address, nat } = router
  await inRouter(router, ['nft', '-f', '-'], nftRules(nat))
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
 * New inbound connections are dropped in the `input` chain too. Otherwise a peer's hole-punching packet would leave a
 * conntrack entry, and the home's outbound packet to that peer would be mapped to a different port.
 */
function nftRules(nat: Nat): string {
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

/** Switches a router off or on. It loses its NAT mappings, as after a power cut. */
export async function setPower(router: Router, on: boolean): Promise<void> {
  if (on) await ip(router, ['link set br0 up', 'link set wan up', DEFAULT_ROUTE])
  else await ip(router, ['link set br0 down', 'link set wan down'])
}

/** Blocks or unblocks direct traffic between a home and an address. Both can still reach all other hosts. */
export async function setReachable(router: Router, address: string, reachable: boolean): Promise<void> {
  const verb = reachable ? 'delete' : 'add'
  await inRouter(router, ['nft', '-f', '-'], `${verb} element inet home unreachable { ${address} }\n`)
}

/** Gives a router a new public address, as some ISPs do every night. Its NAT mappings are lost. */
export async function changeAddress(router: Router, address: string): Promise<void> {
  await ip(router, [`addr add ${address}/32 dev wan`, `addr del ${router.address}/32 dev wan`])
  router.address = address
}

/** Limits an interface's egress bandwidth. */
export async function setRate(namespace: string, link: string, mbits: number): Promise<void> {
  const qdiscArgs = ['tbf', 'rate', `${mbits}mbit`, 'burst', '64kb', 'latency', '50ms']
  await command('tc', ['-n', namespace, 'qdisc', 'replace', 'dev', link, 'root', ...qdiscArgs])
}

async function inRouter({ namespace }: Router, argv: string[], input: string): Promise<void> {
  // An npm package also provides an `nft` command, and npm puts it first in PATH.
  await command('nsenter', [`--net=/run/netns/${namespace}`, ...argv], input, TOOL_ENVIRONMENT)
}

async function ip({ namespace }: Router, lines: string[]): Promise<void> {
  await command('ip', ['-n', namespace, '-batch', '-'], `${lines.join('\n')}\n`)
}
