import { networkInterfaces } from 'node:os'
import { NETWORK_NAME, NETWORK_NAME_IN_WORDS, DEFAULT_NETWORK } from '../../../../protocol/network/names.ts'
import * as addressKinds from '../address-kinds.ts'
import { optional, setting } from '../definition.ts'
import * as kinds from '../kinds.ts'

/** Whether any interface of this machine has an IPv6 address. */
function hasIpv6(): boolean {
  return Object.values(networkInterfaces()).some((rows) => rows?.some(({ family }) => family === 'IPv6'))
}

export const network = {
  listen: setting<string[]>({
    kind: addressKinds.addresses,
    default: () => ['/ip4/0.0.0.0/tcp/4101', ...(hasIpv6() ? ['/ip6/::/tcp/4101'] : [])],
    defaultText: '/ip4/0.0.0.0/tcp/4101, and /ip6/::/tcp/4101 if the machine has IPv6',
    description: 'Addresses to listen on; port 0 selects a free port, and /ws or /tls/ws at the end accepts WebSockets'
  }),
  announce: setting<string[]>({
    kind: addressKinds.addresses,
    default: [],
    defaultText: 'detected automatically',
    description: 'Addresses that other nodes use to dial this node; set them if you forward ports manually'
  }),
  tlsCert: optional<string>({
    kind: kinds.path,
    defaultText: 'none',
    description: 'PEM file with the certificate chain for listening on /tls/ws; it is reloaded every ten minutes'
  }),
  tlsKey: optional<string>({
    kind: kinds.path,
    defaultText: 'none',
    description: 'PEM file with the private key for `--tls-cert`'
  }),
  loginRelay: optional<string>({
    topic: 'mesh',
    kind: kinds.path,
    defaultText: 'none',
    description:
      'File that `swarm slurm relay` writes. The node connects through that relay while it runs, and exits if no job can reach it. `swarm slurm` sets this'
  }),
  bootstrap: setting<string[]>({
    kind: addressKinds.peerAddresses,
    default: [],
    topic: 'common',
    description: 'Bootstrap nodes to join the network through, in addition to known peers and those discovered by mDNS'
  }),
  network: setting<string>({
    kind: kinds.text(NETWORK_NAME, NETWORK_NAME_IN_WORDS, 'NAME'),
    default: DEFAULT_NETWORK,
    description:
      'Name of the network; messages from other networks are rejected. Use `swarm join` for a private network'
  }),
  projectKey: optional<string>({
    kind: kinds.projectKey,
    defaultText: 'none',
    description:
      "Project key from `swarm project add`: this node joins the project's network, and friends of the project's owner accept its jobs"
  }),
  networkFile: optional<string>({
    kind: kinds.path,
    defaultText: 'the file bundled with Swarm, if the network has maintainers',
    description:
      'Network file that lists the maintainers and bootstrap nodes of an open network; newer versions are downloaded automatically'
  }),
  profile: setting<'public' | 'testnet'>({
    kind: kinds.oneOf(['public', 'testnet']),
    default: 'public',
    description:
      "Dialing policy: testnet dials private and loopback addresses of other nodes; public dials private addresses only within this machine's own networks"
  }),
  localNetworks: setting<string[]>({
    kind: kinds.cidrs,
    default: [],
    defaultText: 'none',
    description:
      "Private address ranges that count as this machine's own networks although it has no interface there, such as a cluster's pods"
  }),
  mdns: setting<boolean>({
    kind: kinds.boolean,
    default: true,
    description: 'Discover nodes on the local network with mDNS'
  }),
  publicDht: setting<boolean>({
    kind: kinds.boolean,
    default: true,
    description:
      "Use BitTorrent's public DHT, which publishes the addresses of reachable nodes, for peer discovery in the open network and in private networks"
  }),
  dhtNodes: setting<string[]>({
    kind: addressKinds.endpoints,
    default: [],
    defaultText: 'well-known public nodes',
    description: 'Bootstrap nodes of the public DHT, or of a DHT that you run yourself'
  }),
  maxConnections: setting<number>({
    kind: kinds.integer(8, 10_000),
    default: 300,
    description: 'Maximum number of concurrent connections to other nodes'
  }),
  relayMbps: setting<number>({
    kind: kinds.integer(0, 100_000, 'MBPS'),
    default: 20,
    description:
      'Bandwidth limit in Mbit/s for relaying between nodes behind NAT; relayed job traffic has a separate limit of the same size, and 0 disables relaying'
  }),
  mapPorts: setting<boolean>({
    kind: kinds.boolean,
    default: true,
    description: "Ask the router to forward this node's ports with NAT-PMP or UPnP"
  }),
  meshPorts: setting<kinds.PortRange>({
    kind: kinds.portRange,
    default: { first: 51_820, last: 51_899 },
    topic: 'mesh',
    description:
      'Port range for WireGuard (UDP) and streams (TCP), one port per job running here; forward these if you forward ports manually'
  }),
  mesh: setting<'auto' | 'streams' | 'wireguard'>({
    kind: kinds.oneOf(['auto', 'streams', 'wireguard']),
    default: 'auto',
    topic: 'mesh',
    description:
      "What carries a job's traffic to its other providers: auto uses WireGuard, and TCP streams where that does not work"
  })
}
