/**
 * Asks a router to forward ports by UPnP (Internet Gateway Device, versions 1 and 2), which most home routers have.
 *
 * Any machine of a local network can answer a search. So only the default gateway is believed, and nothing is sent to
 * another host, wherever its description points.
 */
import { sourceTowards } from '../../../machine/privileged/network/path.ts'
import type { Forwarding, Router } from './router.ts'
import { call, type Control, UpnpError, valueOf, isBetter, type Rank, rankOf, servicesAt } from './upnp-control.ts'
import { descriptions, SEARCH_PORT } from './upnp-search.ts'

/** Codes of the router's errors. */
const CONFLICT = 718
const ONLY_PERMANENT = 725
/** How many other ports are tried if another machine has the wanted one. */
const OTHER_PORTS = 3

/** Finds the gateway's service. Rejects if it has none, or with the signal. @param searchPort for tests */
export async function findUpnp(gateway: string, signal: AbortSignal, searchPort = SEARCH_PORT): Promise<Router> {
  const control = await findService(gateway, signal, searchPort)
  return {
    method: 'UPnP',
    externalAddress: async (signal) =>
      valueOf(await call(control, 'GetExternalIPAddress', [], signal), 'NewExternalIPAddress'),
    forward: async (wanted, lifetimeSeconds, signal) => await forward(control, wanted, lifetimeSeconds, signal),
    remove: async ({ protocol, port, externalPort }, signal) => {
      const fields = [
        ['NewRemoteHost', ''],
        ['NewExternalPort', externalPort],
        ['NewProtocol', protocol.toUpperCase()]
      ] as const
      // By now the port may lead to another machine, and many routers would take it from that one.
      const found = await call(control, 'GetSpecificPortMappingEntry', fields, signal)
      const isOwn = valueOf(found, 'NewInternalClient') === control.ownAddress
      if (isOwn && valueOf(found, 'NewInternalPort') === String(port))
        await call(control, 'DeletePortMapping', fields, signal)
    }
  }
}

/** The first service whose line is up with a public address, or else the best one. */
async function findService(gateway: string, signal: AbortSignal, searchPort: number): Promise<Control> {
  const ownAddress = await sourceTowards({ address: gateway, port: searchPort })
  if (ownAddress === undefined) throw new Error('there is no route to the router')
  let best: { control: Control; rank: Rank } | undefined
  let hasAnswered = false
  for await (const location of descriptions(gateway, ownAddress, searchPort, signal)) {
    hasAnswered = true
    for (const control of await servicesAt(location, ownAddress, signal).catch(() => [])) {
      const rank = await rankOf(control, signal)
      if (rank === 'public') return control
      if (isBetter(rank, best?.rank)) best = { control, rank }
    }
  }
  if (best !== undefined) return best.control
  throw new Error(hasAnswered ? 'the router does not support UPnP port forwarding' : 'no router responded')
}

async function forward(
  control: Control,
  wanted: Forwarding,
  lifetimeSeconds: number,
  signal: AbortSignal
): Promise<number> {
  let [externalPort, lease] = [wanted.externalPort, lifetimeSeconds]
  for (let tried = 0; ; tried++) {
    try {
      const fields = [
        ['NewRemoteHost', ''],
        ['NewExternalPort', externalPort],
        ['NewProtocol', wanted.protocol.toUpperCase()],
        ['NewInternalPort', wanted.port],
        ['NewInternalClient', control.ownAddress],
        ['NewEnabled', 1],
        ['NewPortMappingDescription', 'swarm'],
        ['NewLeaseDuration', lease]
      ] as const
      await call(control, 'AddPortMapping', fields, signal)
      return externalPort
    } catch (error) {
      const code = error instanceof UpnpError ? error.code : 0
      if (code === ONLY_PERMANENT && lease !== 0) lease = 0
      else if (code === CONFLICT && tried < OTHER_PORTS) externalPort = 49_152 + Math.floor(Math.random() * 16_384)
      else throw error
    }
  }
}
