/** Checks how other nodes can reach this one, and suggests improvements. */
import { networkInterfaces } from 'node:os'
import type { Config } from '../../core/config/index.ts'
import { ipKind } from '../../network/ip-kinds.ts'
import type { ReachView } from '../../network/reach.ts'
import { defineCheck, type Finding, pass, warn } from './check.ts'
import { usesOnlyStreams } from './sandboxes.ts'
import { ReachKind } from '../../network/reach-kind.ts'

export const reach = defineCheck('reach', 'reached by others', 'provider', async (context) => {
  const { config, status } = context
  if (status === undefined) return pass('unknown until the node is running: start it and run this again')
  const mesh = (await usesOnlyStreams(context)) ? 'streams' : config.mesh
  return reachFindings(status.reach, { ...config, mesh }, lanAddress())
})

/** @param host this machine's LAN address */
export function reachFindings(view: ReachView, config: Config, host: string): Finding[] {
  const { kind, text, seenAs } = view
  const udpRange = `${config.meshPorts.first}-${config.meshPorts.last}`
  switch (kind) {
    case ReachKind.noUdp:
      if (config.mesh === 'streams') return pass(text)
      return warn(
        text,
        `allow outbound UDP and its replies in your network's firewall, for ports ${udpRange} of ${host}`
      )
    case ReachKind.unknown:
      return warn(text, 'join through another node: SWARM_BOOTSTRAP=<the address that its `swarm start` prints>')
    case ReachKind.local:
    case ReachKind.public:
      return pass(text)
    default: {
      // Behind a firewall without NAT, opening the ports is enough. No address needs to be announced.
      const fix =
        seenAs === undefined
          ? `open TCP ${tcpPort(config)} and ${meshRange(config)} in the firewall`
          : portForwardingAdvice(view, config, host)
      // Jobs already work with hole punching, so port forwarding is only a suggestion.
      return kind === ReachKind.punched ? pass(text, `better: ${fix}`) : warn(text, fix)
    }
  }
}

/** Advice on port forwarding, based on the router's response to a UPnP or NAT-PMP request. */
function portForwardingAdvice({ router, seenAs = '' }: ReachView, config: Config, host: string): string {
  if (router?.state === 'behind-another')
    return `ask your ISP for a public IPv4 address: your router's address, ${router.externalAddress}, is not public, so port forwarding has no effect`
  const port = tcpPort(config)
  const manualSteps = `forward TCP ${port} and ${meshRange(config)} to ${host} in the router's settings, and start with --announce /ip4/${seenAs}/tcp/${port}`
  if (!config.mapPorts)
    return `start without --no-map-ports, so that the router is asked to forward ports; or ${manualSteps}`
  return `enable UPnP or NAT-PMP in the router's settings; or ${manualSteps}`
}

function meshRange({ mesh, meshPorts: { first, last } }: Config): string {
  return `${mesh === 'streams' ? 'TCP' : 'UDP'} ${first}-${last}`
}

function tcpPort({ listen }: Config): string {
  const port = /\/tcp\/(\d+)/.exec(listen[0] ?? '')?.[1] ?? '0'
  return port === '0' ? '4101' : port
}

/** This machine's LAN address. */
function lanAddress(): string {
  const addresses = Object.values(networkInterfaces()).flatMap((rows) => rows ?? [])
  return addresses.find(({ address }) => ipKind(address) === 'private')?.address ?? 'this machine'
}
