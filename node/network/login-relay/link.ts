/** The provider's side of the login node relay: discovers it, follows its restarts, and sets it as the HTTPS proxy. */
import { randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { get, type IncomingMessage } from 'node:http'
import { RELAY_USER } from '../../core/login-relay-url.ts'
import { authorityOf } from '../p2p/websocket/proxy.ts'
import { PROOF_HEADER, proofOf, type Relay, readRelay } from './file.ts'

const PROBE_TIMEOUT_MS = 3000
const PROXY_VARIABLES = ['https_proxy', 'HTTPS_PROXY']

/** Probes all of the relay's addresses, and returns the first that responds with a valid proof. */
export async function findRelay({ addresses, port, password }: Relay): Promise<string | undefined> {
  const done = new AbortController()
  using _ = setTimeout(() => done.abort(), PROBE_TIMEOUT_MS)
  const probes = addresses.map(async (host) => {
    const path = `/${randomUUID()}`
    const request = get({ host, port, path, agent: false, signal: AbortSignal.any([done.signal]) }).on(
      'error',
      () => {}
    )
    const [{ headers }] = (await once(request, 'response', { signal: AbortSignal.any([done.signal]) })) as [
      IncomingMessage
    ]
    if (headers[PROOF_HEADER] !== proofOf(password, host, path)) throw new Error('another program listens there')
    return host
  })
  return await Promise.any(probes)
    .catch(() => undefined)
    .finally(() => done.abort())
}

export class RelayLink {
  readonly #file: string
  readonly #env: NodeJS.ProcessEnv
  readonly #originalEnv: NodeJS.ProcessEnv
  #activeRelay: Relay | undefined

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
    const host = relay && (await findRelay(relay))
    this.#activeRelay = host === undefined ? undefined : relay
    const url = relay && host && `http://${RELAY_USER}:${relay.password}@${authorityOf({ host, port: relay.port })}`
    for (const name of PROXY_VARIABLES) {
      const value = url ?? this.#originalEnv[name]
      if (value === undefined) delete this.#env[name]
      else this.#env[name] = value
    }
    return this.#activeRelay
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
