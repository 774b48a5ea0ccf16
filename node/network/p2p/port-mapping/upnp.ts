/**
 * Port mapping over UPnP IGD (versions 1 and 2), which most home routers support.
 *
 * Any host on the LAN can answer a search, so only the default gateway is trusted. URLs that point to other hosts are
 * never requested.
 */
import { sourceTowards } from '../../../machine/privileged/network/path.ts'
import type { Grant, PortMapping, Router } from './router.ts'
import {
  callAction,
  type Control,
  UpnpError,
  valueOf,
  isBetter,
  type Rank,
  rankOf,
  servicesAt
} from './upnp-control.ts'
import { discoverDescriptions, SEARCH_PORT } from './upnp-search.ts'

/** UPnP error codes. */
const CONFLICT = 718
/** A router that has only permanent mappings should answer 725, but some answer 402, "invalid arguments". */
const ONLY_PERMANENT = [725, 402]
/** How many other ports are tried if another machine has the wanted one. */
const MAX_PORT_RETRIES = 3

/**
 * Discovers the gateway's port mapping service. Rejects if none is found before the signal aborts.
 * @param searchPort for tests
 */
export async function findUpnp(gateway: string, signal: AbortSignal, searchPort = SEARCH_PORT): Promise<Router> {
  const control = await findService(gateway, signal, searchPort)
  return {
    method: 'UPnP',
    externalAddress: async (signal) =>
      valueOf(await callAction(control, 'GetExternalIPAddress', [], signal), 'NewExternalIPAddress'),
    forward: async (wanted, lifetimeSeconds, signal) => await forward(control, wanted, lifetimeSeconds, signal),
    remove: async ({ protocol, port, externalPort }, signal) => {
      const fields = [
        ['NewRemoteHost', ''],
        ['NewExternalPort', externalPort],
        ['NewProtocol', protocol.toUpperCase()]
      ] as const
      // Check ownership first: the port may now be mapped to another host, and many routers would delete that mapping.
      const found = await callAction(control, 'GetSpecificPortMappingEntry', fields, signal)
      const isMappedToThisHost = valueOf(found, 'NewInternalClient') === control.ownAddress
      if (isMappedToThisHost && valueOf(found, 'NewInternalPort') === String(port))
        await callAction(control, 'DeletePortMapping', fields, signal)
    }
  }
}

/** The first connected service with a public address, or else the best-ranked one. */
async function findService(gateway: string, signal: AbortSignal, searchPort: number): Promise<Control> {
  const ownAddress = await sourceTowards({ address: gateway, port: searchPort })
  if (ownAddress === undefined) throw new Error('there is no route to the router')
  let best: { control: Control; rank: Rank } | undefined
  let hasResponded = false
  for await (const location of discoverDescriptions(gateway, ownAddress, searchPort, signal)) {
    hasResponded = true
    for (const control of await servicesAt(location, ownAddress, signal).catch(() => [])) {
      const rank = await rankOf(control, signal)
      if (rank === 'public') return control
      if (isBetter(rank, best?.rank)) best = { control, rank }
    }
  }
  if (best !== undefined) return best.control
  throw new Error(hasResponded ? 'the router does not support UPnP port forwarding' : 'no router responded')
}

async function forward(
  control: Control,
  wanted: PortMapping,
  lifetimeSeconds: number,
  signal: AbortSignal
): Promise<Grant> {
  let externalPort = wanted.externalPort
  let leaseSeconds = lifetimeSeconds
  for (let attempt = 0; ; attempt++) {
    try {
      const fields = [
        ['NewRemoteHost', ''],
        ['NewExternalPort', externalPort],
        ['NewProtocol', wanted.protocol.toUpperCase()],
        ['NewInternalPort', wanted.port],
        ['NewInternalClient', control.ownAddress],
        ['NewEnabled', 1],
        ['NewPortMappingDescription', 'swarm'],
        ['NewLeaseDuration', leaseSeconds]
      ] as const
      await callAction(control, 'AddPortMapping', fields, signal)
      return { externalPort, lifetimeSeconds }
    } catch (error) {
      const code = error instanceof UpnpError ? error.code : 0
      if (ONLY_PERMANENT.includes(code) && leaseSeconds !== 0) leaseSeconds = 0
      else if (code === CONFLICT && attempt < MAX_PORT_RETRIES)
        externalPort = 49_152 + Math.floor(Math.random() * 16_384)
      else throw error
    }
  }
}
