/** Checks that a deputy can reach the servers of some work, before it gets that work. */
import { createSecureContext } from 'node:tls'
import type { Config } from '../../core/config/index.ts'
import { GATEWAY_URL } from '../../core/login-relay-url.ts'
import { DeputyError, DeputyErrorCode } from '../../deputies/errors.ts'
import { NO_HUB } from '../../files/models/models.ts'
import { PUBLIC_HUB } from '../../files/models/named-hub.ts'
import { tunnel } from '../../network/p2p/websocket/proxy.ts'
import type { Admission } from '../remote/wire.ts'

const CONNECT_TIMEOUT_MS = 20_000

/** @throws DeputyError refused */
export async function checkServers(
  { servers, hubs, usesApt }: Admission,
  { modelHub, aptMirror }: Pick<Config, 'modelHub' | 'aptMirror'>
): Promise<void> {
  if (modelHub === NO_HUB && hubs.length > 0)
    throw new DeputyError(DeputyErrorCode.refused, 'its host has no model hub')
  const urls = [...servers, ...hubs.map(({ hub }) => modelHub ?? hub ?? PUBLIC_HUB), ...(usesApt ? [aptMirror] : [])]
  await Promise.all([...new Set(urls)].map(async (url) => await checkServer(new URL(url))))
}

async function checkServer({ protocol, host, hostname, port }: URL): Promise<void> {
  const target = { host: hostname.replaceAll(/[[\]]/g, ''), port: Number(port || (protocol === 'https:' ? 443 : 80)) }
  try {
    const signal = AbortSignal.timeout(CONNECT_TIMEOUT_MS)
    const socket = await tunnel(new URL(GATEWAY_URL), target, createSecureContext, signal)
    socket.destroy()
  } catch (cause) {
    throw new DeputyError(DeputyErrorCode.refused, `its host does not connect it to ${host}`, { cause })
  }
}
