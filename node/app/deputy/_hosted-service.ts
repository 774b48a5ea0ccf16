/** A service on a deputy and the deputy's host, for tests. Both are real, but their nodes and the sandbox are fakes. */
import { performServerHandshake } from 'node:http2'
import { duplexPair } from 'node:stream'
import type { ExecutionContext } from 'ava'
import { DAY_MS, MINUTE_MS } from '../../core/text/duration.ts'
import { CONTROL_OPTIONS, ControlPath, type DeputyRequest } from '../../deputies/control.ts'
import { Channel } from '../../deputies/host/channel.ts'
import { DeputyHost, type DeputyHostOptions } from '../../deputies/host/deputy-host.ts'
import { askHost } from '../../deputies/own/host-request.ts'
import type { HostRequest } from '../../deputies/wire.ts'
import { encodeJsonLine, readOneLine } from '../../jobs/peer-requests/one-line.ts'
import type { ConnectionHandler } from '../../jobs/peer-requests/request.ts'
import type { PeerService } from '../../jobs/peer-services.ts'
import { EMPTY_MANDATE } from '../../jobs/projects/_mandate.ts'
import { openAiEngine } from '../../workloads/serving/_engine.ts'
import { setUp, until } from '../../workloads/serving/_set-up.ts'
import { GatewayProxy } from './gateway-proxy.ts'
import { HostLink } from './host-link.ts'

export async function hostedService(t: ExecutionContext) {
  const proxy = new GatewayProxy()
  const link = new HostLink(proxy)
  const deputy = await setUp(t, openAiEngine(), { host: link })
  const machine = await setUp(t, openAiEngine())
  const config = {
    dataDir: machine.dataDir,
    network: 'fake',
    deputies: 'friends',
    deputyPorts: 'none',
    dataHosts: [],
    maxDeputies: 8,
    deputyMemoryMib: 768,
    deputyDiskMib: 1024,
    deputyIdleMs: 10 * MINUTE_MS
  }
  const state = { launches: 0, isHung: false }
  const handlers = new Map<string, ConnectionHandler>()
  const launch: DeputyHostOptions['launch'] = async ({ user, onRequest }) => {
    state.launches++
    handlers.set(user, onRequest)
    const [near, far] = duplexPair()
    const session = performServerHandshake(far, CONTROL_OPTIONS).on('error', () => {})
    session.on('stream', (stream, headers) => {
      stream.on('error', () => {})
      if (state.isHung || (user === 'anna' && link.take(stream, headers))) return
      stream.respond()
      const report = { at: 0, peer: deputy.node.identity.peer, isBusy: true, uncollected: [], list: {} }
      if (headers[':path'] !== ControlPath.tunnel) stream.resume().end(encodeJsonLine({ result: report }))
    })
    const channel = new Channel(near, { serve: async () => {} }, onRequest)
    const stop = async (): Promise<void> => {
      channel.close()
      session.destroy()
    }
    return { channel, stop, ended: channel.closed.then(() => 'it exited'), gateway: { setOpen: () => {} } }
  }
  let serve: PeerService = () => {}
  const privileged = { level: 'full', capabilities: async () => ({ bubblewrap: true, cgroup: 'v2' }) }
  const node = {
    facilities: {
      config,
      host: () => ({ privileged, isSwept: true }),
      isOwnOrFriend: () => true,
      isGuest: () => false,
      p2p: { self: machine.node.identity.peer, outdated: new Map(), addrs: () => ['/ip4/192.0.2.7/tcp/4001'] }
    },
    people: { contacts: { friends: {}, banned: [] } },
    managed: { isRemoved: () => false },
    invited: machine.node.invited,
    peerServices: {
      serve(_: string, service: PeerService) {
        serve = service
        return () => {}
      }
    }
  } as unknown as DeputyHostOptions['node']
  const startHost = (): DeputyHost => {
    const host = new DeputyHost({ node, onFault: (error) => t.fail(String(error)), tickMs: DAY_MS, launch })
    t.teardown(async () => await host.close())
    host.start()
    return host
  }
  /** A request of a deputy's user. */
  const ask = async (type: HostRequest['type'], user = 'anna') => {
    const [near, far] = duplexPair()
    near.once('close', () => far.destroy())
    serve(far, user)
    const request = { type, mandate: EMPTY_MANDATE }
    const { response, session } = await askHost({ open: async () => near }, 'host', request, { timeoutMs: 30_000 })
    session?.destroy()
    return response
  }
  /** A request of a deputy to its host. */
  const askAsDeputy = async (user: string, request: DeputyRequest): Promise<unknown> => {
    const [near, far] = duplexPair()
    handlers.get(user)?.(far)
    near.write(encodeJsonLine(request))
    return await readOneLine(near, AbortSignal.timeout(30_000))
  }
  const host = startHost()
  await ask('use')
  await ask('session')
  link.admitGuestsTo(deputy.node.invited)
  await deputy.services.open()
  await deputy.begin()
  await until(deputy.services, (view) => view.state === 'ready')
  return { deputy, machine, host, config, state, startHost, ask, askAsDeputy }
}
