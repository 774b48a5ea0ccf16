/**
 * The provider's side of the login node relay: discovers it, follows its restarts, and sets it as the HTTPS proxy. pip
 * and uv cannot use a pre-shared key, so that proxy is a port on loopback, which leads to the relay over TLS.
 */
import { once } from 'node:events'
import { type AddressInfo, createServer, type Socket } from 'node:net'
import { RELAY_USER } from '../../core/login-relay-url.ts'
import { splice } from '../../machine/privileged/network/splice.ts'
import { dialTls } from '../streams/tls.ts'
import { type Relay, readRelay, tlsKeyOf } from './file.ts'

const PROBE_TIMEOUT_MS = 3000
const PROXY_VARIABLES = ['https_proxy', 'HTTPS_PROXY']

/**
 * Returns the first of the relay's addresses that has its key. Some of them, such as that of Docker's bridge, reach a
 * different host when dialed from a compute node.
 */
export async function findRelay(relay: Relay): Promise<string | undefined> {
  const done = new AbortController()
  using _ = setTimeout(() => done.abort(), PROBE_TIMEOUT_MS)
  const probes = relay.addresses.map(async (address) => {
    const socket = await dialTls({ address, port: relay.port }, tlsKeyOf(relay), done.signal)
    socket.destroy()
    return address
  })
  return await Promise.any(probes)
    .catch(() => undefined)
    .finally(() => done.abort())
}

export class RelayLink {
  readonly #file: string
  readonly #env: NodeJS.ProcessEnv
  readonly #originalEnv: NodeJS.ProcessEnv
  /** The relay in use, and its address that works from here. */
  #activeRelay: (Relay & { address: string }) | undefined
  /** It stays open until the process ends, so that no other user takes it while a program still has its URL. */
  #localPort: Promise<number> | undefined

  constructor(file: string, env: NodeJS.ProcessEnv) {
    this.#file = file
    this.#env = env
    this.#originalEnv = Object.fromEntries(PROXY_VARIABLES.map((name) => [name, env[name]]))
  }

  get isUsed(): boolean {
    return this.#activeRelay !== undefined
  }

  /** @returns the relay, if it is a new one */
  async refresh(): Promise<Relay | undefined> {
    // A shared file system can fail for a moment.
    const relay = await readRelay(this.#file).catch(() => this.#activeRelay)
    if (relay?.password === this.#activeRelay?.password) return undefined
    const address = relay && (await findRelay(relay))
    this.#activeRelay = relay === undefined || address === undefined ? undefined : { ...relay, address }
    const url = this.#activeRelay && (await this.#proxyUrl(this.#activeRelay))
    for (const name of PROXY_VARIABLES) {
      const value = url ?? this.#originalEnv[name]
      if (value === undefined) delete this.#env[name]
      else this.#env[name] = value
    }
    return this.#activeRelay
  }

  async #proxyUrl({ password }: Relay): Promise<string> {
    this.#localPort ??= this.#listen()
    return `http://${RELAY_USER}:${password}@127.0.0.1:${await this.#localPort}`
  }

  async #listen(): Promise<number> {
    const server = createServer({ allowHalfOpen: true }, (socket) => {
      this.#forward(socket.on('error', () => {})).catch(() => socket.destroy())
    })
    await once(server.listen(0, '127.0.0.1').unref(), 'listening')
    // An accept error, such as EMFILE, must not end the node.
    server.on('error', () => {})
    return (server.address() as AddressInfo).port
  }

  async #forward(socket: Socket): Promise<void> {
    const relay = this.#activeRelay
    if (relay === undefined) return void socket.destroy()
    const disconnected = new AbortController()
    socket.once('close', () => disconnected.abort())
    splice(socket, await dialTls(relay, tlsKeyOf(relay), disconnected.signal))
  }

  /** Advice for the user when this machine has no outbound connectivity. */
  async advice(): Promise<string> {
    const relay = await readRelay(this.#file).catch(() => undefined)
    if (relay === undefined) return 'if compute nodes have no internet, run on the login node: swarm slurm relay'
    return (await findRelay(relay)) === undefined
      ? `the relay on ${relay.host} does not answer on port ${relay.port}; run there: swarm slurm relay (with --port, if a firewall blocks this one)`
      : `the relay on ${relay.host} works; check that the owner's node runs, and that ${relay.host} can reach it`
  }
}
