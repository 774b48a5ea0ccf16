/** Checks how others reach this node, and names what would make that better. */
import { networkInterfaces } from 'node:os'
import type { Config } from '../../core/config/index.ts'
import { ipKind } from '../../network/ip-kinds.ts'
import type { ReachView } from '../../network/reach.ts'
import { checkOf, type Finding, fine, warn } from './check.ts'
import { usesOnlyStreams } from './sandboxes.ts'
import { ReachKind } from '../../network/reach-kind.ts'

export const reach = checkOf('reach', 'reached by others', 'provider', async (context) => {
  const { config, status } = context
  if (status?.reach === undefined) return fine('unknown until the node is running: start it and run this again')
  const mesh = (await usesOnlyStreams(context)) ? 'streams' : config.mesh
  return reachFindings(status.reach, { ...config, mesh }, ownAddress())
})

/** @param host this machine's address behind its router */
export function reachFindings(view: ReachView, config: Config, host: string): Finding[] {
  const { kind, text, seenAs } = view
  const udp = `${config.meshPorts.first}-${config.meshPorts.last}`
  switch (kind) {
    case ReachKind.noUdp:
      if (config.mesh === 'streams') return fine(text)
      return warn(text, `allow outbound UDP and its replies in your network's firewall, for ports ${udp} of ${host}`)
    case ReachKind.unknown:
      return warn(text, 'join through another node: SWARM_BOOTSTRAP=<the address that its `swarm start` prints>')
    case ReachKind.local:
    case ReachKind.public:
      return fine(text)
    default: {
      // A firewall without a router needs open ports. Nothing has to be announced there.
      const fix =
        seenAs === undefined
          ? `open TCP ${tcpPort(config)} and ${meshRange(config)} in the firewall`
          : openPorts(view, config, host)
      // Jobs already work if the router can be punched. What remains is better, and no fault.
      return kind === ReachKind.punched ? fine(text, `better: ${fix}`) : warn(text, fix)
    }
  }
}

/** How the ports of a router are opened, by what it said when it was asked to forward one. */
function openPorts({ router, seenAs = '' }: ReachView, config: Config, host: string): string {
  if (router?.state === 'behind-another')
    return `ask your ISP for a public IPv4 address: your router's address, ${router.externalAddress}, is not public, so port forwarding has no effect`
  const port = tcpPort(config)
  const byHand = `forward TCP ${port} and ${meshRange(config)} to ${host} in the router's settings, and start with --announce /ip4/${seenAs}/tcp/${port}`
  if (!config.mapPorts)
    return `start without --no-map-ports, so that the router is asked to forward ports; or ${byHand}`
  return `enable UPnP or NAT-PMP in the router's settings; or ${byHand}`
}

function meshRange({ mesh, meshPorts: { first, last } }: Config): string {
  return `${mesh === 'streams' ? 'TCP' : 'UDP'} ${first}-${last}`
}

function tcpPort({ listen }: Config): string {
  const port = /\/tcp\/(\d+)/.exec(listen[0] ?? '')?.[1] ?? '0'
  return port === '0' ? '4101' : port
}

/** This machine's address in its local network. */
function ownAddress(): string {
  const addresses = Object.values(networkInterfaces()).flatMap((rows) => rows ?? [])
  return addresses.find(({ address }) => ipKind(address) === 'private')?.address ?? 'this machine'
}
