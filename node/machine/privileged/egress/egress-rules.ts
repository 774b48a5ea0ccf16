/**
 * The packet filter for a job with internet access, as nft scripts: one for the host and one for the job's namespace.
 */
import { FORBIDDEN_RANGES } from './egress-ranges.ts'
import { INSIDE_TABLE, type Names } from '../names.ts'

/**
 * UDP port of the DNS forwarder on the host's end of a job's veth link. The host redirects the job's queries from port
 * 53 to it.
 */
export const DNS_FORWARDER_PORT = 20_053

/**
 * How many connections one job may have open, and how many it may start each second after a burst. These limit its
 * share of the host's conntrack table. Closed connections stay there for up to two minutes, so a job takes at most
 * 40,000 of the usual 262,144 entries, including its DNS queries.
 */
const MAX_CONNECTIONS = 4_096
const MAX_NEW_CONNECTIONS = 'rate over 200/second burst 5000 packets'

/** Name of the veth interface inside the job. */
export const INSIDE_LINK = 'internet'

/** The addresses of the two ends of the link between a host and one job. */
export interface LinkAddresses {
  host: string
  job: string
}

/** What the host's rules depend on. */
export interface HostRulesInput extends LinkAddresses {
  /** Network interfaces of the host's default routes. */
  wan: readonly string[]
  /** The host's own networks: the destinations of all non-default routes, as CIDRs or addresses. */
  own: readonly string[]
  /** Whether the kernel can count connections (see `COUNT_RULES`). */
  canCount: boolean
}

/** Rules that only a kernel with nft_connlimit accepts. They are checked and never loaded. */
export const COUNT_RULES = `table ip swarm_probe {
  chain connections {
    ct count over ${MAX_CONNECTIONS} drop
  }
}
`

/** Name of the host's end of the link: `swe<name>`, 13 characters. */
export function hostLink(name: string): string {
  return `swe${name}`
}

/**
 * The host's rules for one job, in a separate table. They check the job's packets twice: on arrival, before another
 * host rule can rewrite them, and again when they are forwarded. The host itself accepts only DNS queries and pings
 * from the job. It sends the job only the replies to those, and forwards only replies from the internet. The rest of
 * the host's firewall still applies.
 *
 * The set named "line" holds the public addresses of the host's uplink.
 */
export function hostRules(
  { name, table }: Pick<Names, 'name' | 'table'>,
  { host, job, wan, own, canCount }: HostRulesInput
): string {
  const link = hostLink(name)
  const connectionLimitRule = canCount ? `ct state new ct count over ${MAX_CONNECTIONS} drop` : ''
  const wanInterfaces = wan.map((each) => `"${each}"`).join(', ')
  return `table ip ${table} {
  counter sent {
  }
  counter received {
  }
  set forbidden {
    type ipv4_addr
    flags interval
    auto-merge
    elements = { ${[...FORBIDDEN_RANGES, ...own].join(', ')} }
  }
  set line {
    type ipv4_addr
  }
  chain arriving {
    type filter hook prerouting priority -150; policy accept;
    iifname != "${link}" return
    ip saddr != ${job} drop
    ip daddr ${host} udp dport 53 limit rate over 200/second drop
    ip daddr ${host} udp dport 53 accept
    ct state new limit ${MAX_NEW_CONNECTIONS} drop
    ${connectionLimitRule}
    ip daddr ${host} icmp type echo-request accept
    ip daddr @forbidden drop
    ip daddr @line drop
  }
  chain names {
    type nat hook prerouting priority -100; policy accept;
    iifname "${link}" ip daddr ${host} udp dport 53 redirect to :${DNS_FORWARDER_PORT}
  }
  chain host {
    type filter hook input priority -10; policy accept;
    iifname != "${link}" return
    ip daddr ${host} udp dport ${DNS_FORWARDER_PORT} accept
    ip daddr ${host} icmp type echo-request accept
    drop
  }
  chain answers {
    type filter hook output priority -10; policy accept;
    oifname != "${link}" return
    ip saddr ${host} udp sport { 53, ${DNS_FORWARDER_PORT} } accept
    meta l4proto icmp accept
    drop
  }
  chain passing {
    type filter hook forward priority -10; policy accept;
    iifname "${link}" jump leaving
    oifname "${link}" jump coming
  }
  chain leaving {
    oifname != { ${wanInterfaces} } drop
    ip daddr @forbidden drop
    ip daddr @line drop
    counter name "sent" accept
  }
  chain coming {
    iifname != { ${wanInterfaces} } drop
    ct state established,related counter name "received" accept
    drop
  }
  chain as_the_host {
    type nat hook postrouting priority 100; policy accept;
    ip saddr ${job} oifname { ${wanInterfaces} } masquerade
  }
}
`
}

/** Blocks the public addresses of the host's uplink, which a job may not reach either. */
export function blockUplinkRules({ table }: Pick<Names, 'table'>, addresses: readonly string[]): string {
  return `add element ip ${table} line { ${addresses.join(', ')} }\n`
}

/**
 * The rules inside the job's namespace. Through the link to the host, packets go out only to the internet and to the
 * DNS forwarder. Inbound TCP connections are dropped, because Ray listens on every address. Nothing is forwarded, so
 * other members cannot use this job's internet access. Programs use the job's mesh address as their source (see
 * `preferMeshAddress`), which is rewritten here to the link's address (SNAT). Connections over other links are not
 * tracked.
 */
export function insideRules({ host, job }: LinkAddresses): string {
  const ranges = FORBIDDEN_RANGES.join(', ')
  return `table inet ${INSIDE_TABLE} {
  chain input {
    type filter hook input priority 0; policy accept;
    iifname != "${INSIDE_LINK}" accept
    meta nfproto != ipv4 drop
    tcp flags & (syn | ack) == syn drop
  }
  chain output {
    type filter hook output priority 0; policy accept;
    oifname != "${INSIDE_LINK}" accept
    meta nfproto != ipv4 drop
    ip daddr ${host} accept
    ip daddr { ${ranges} } drop
  }
  chain forward {
    type filter hook forward priority 0; policy drop;
  }
}
table ip ${INSIDE_TABLE} {
  chain untracked_in {
    type filter hook prerouting priority -300; policy accept;
    iifname != "${INSIDE_LINK}" notrack
  }
  chain untracked_out {
    type filter hook output priority -300; policy accept;
    oifname != "${INSIDE_LINK}" notrack
  }
  chain own_address {
    type nat hook postrouting priority 100; policy accept;
    oifname "${INSIDE_LINK}" snat to ${job}
  }
}
`
}

/**
 * Commands for `ip -batch` inside the job. With `prohibit`, a connection to a forbidden destination fails at once
 * instead of timing out.
 */
export function insideLinkCommands({ host, job }: LinkAddresses): string[] {
  const refused = FORBIDDEN_RANGES.filter((range) => !['0.0.0.0/8', '127.0.0.0/8'].includes(range))
  return [
    `addr add ${job}/31 dev ${INSIDE_LINK}`,
    `link set ${INSIDE_LINK} up`,
    `route add default via ${host} dev ${INSIDE_LINK}`,
    ...refused.map((range) => `route add prohibit ${range}`)
  ]
}

/**
 * The table that lets the host forward packets for jobs and for nobody else. All jobs share it. It exists only while
 * Swarm has turned on forwarding for some of the host's interfaces.
 */
export const GUARD_TABLE = 'swarm_egress'

/** An nft script that adds interfaces to `GUARD_TABLE`. */
export function guardRules(links: readonly string[]): string {
  const elements = links.map((each) => `"${each}"`).join(', ')
  return `table ip ${GUARD_TABLE} {
  set forwarded {
    type ifname
    elements = { ${elements} }
  }
  chain guard {
    type filter hook forward priority -20; policy accept;
    iifname @forwarded oifname != "swe*" drop
  }
}
`
}
