/**
 * The DNS forwarder of a job with internet access. It queries this host's resolvers, and returns only public addresses.
 * It refuses names that resolve elsewhere (LAN, loopback or cloud metadata), and all queries for other record types.
 * This hides local network names from untrusted jobs. It does not control what a job can reach; the packet filter does.
 * It only makes programs fail early, with an error that resolvers understand.
 */
import { createSocket, type RemoteInfo, type Socket } from 'node:dgram'
import { once } from 'node:events'
import { Resolver } from 'node:dns/promises'
import { publicAddressTest } from '../privileged/egress/egress-ranges.ts'
import { encodeDnsResponse, Code, readQuestion } from './dns-message.ts'

/** The maximum number of queries in flight. Further ones are dropped, and the job's resolver retries. */
const MAX_PENDING = 64
const TIMEOUT_MS = 3_000

/** Local network domains (RFC 6762, 6761, 8375, ICANN 2024). They are never forwarded. */
const LOCAL_NAMES =
  /(^|\.)(local|localhost|internal|intranet|lan|home|corp|private|home\.arpa|in-addr\.arpa|ip6\.arpa)$/i

/**
 * The names that may be forwarded. One with a trailing dot or a backslash could resolve to a local name without
 * matching `LOCAL_NAMES`.
 */
const VALID_NAME = /^[\w-]+(\.[\w-]+)+$/

/** Options of `NameForwarder.open`. */
export interface NameForwarderOptions {
  /** The address and port to listen on. Port 0 picks a free port. */
  address: string
  port: number
  /** This host's own networks, as CIDRs or addresses. */
  own: readonly string[]
  /** Upstream DNS servers. By default the host's own. */
  servers?: readonly string[]
  /**
   * The timeout of upstream queries.
   * @default 3 s
   */
  timeoutMs?: number
}

/** A running DNS forwarder. */
export class NameForwarder {
  #socket: Socket
  #resolver: Resolver
  #ownNetworks: readonly string[]
  #isAllowed: (address: string) => boolean
  #pending = 0
  /** The number of queries refused because the name resolved to a non-public address. */
  refused = 0

  private constructor(socket: Socket, { own, servers = [], timeoutMs = TIMEOUT_MS }: NameForwarderOptions) {
    this.#socket = socket
    this.#resolver = new Resolver({ timeout: timeoutMs, tries: 2 })
    if (servers.length > 0) this.#resolver.setServers([...servers])
    this.#ownNetworks = own
    this.#isAllowed = publicAddressTest(own)
    socket.on('message', (packet, from) => void this.#onMessage(packet, from))
    socket.on('error', () => {})
  }

  /** Starts a forwarder. Rejects if it cannot listen on the address and port. */
  static async open(options: NameForwarderOptions): Promise<NameForwarder> {
    const socket = createSocket('udp4')
    try {
      await once(socket.bind({ address: options.address, port: options.port, exclusive: true }), 'listening')
    } catch (error) {
      socket.close()
      throw error
    }
    return new NameForwarder(socket.unref(), options)
  }

  get port(): number {
    return this.#socket.address().port
  }

  /** Also refuses names that resolve to these addresses from now on. */
  forbid(addresses: readonly string[]): void {
    this.#ownNetworks = [...this.#ownNetworks, ...addresses]
    this.#isAllowed = publicAddressTest(this.#ownNetworks)
  }

  /** Stops the forwarder. Idempotent. */
  close(): void {
    this.#resolver.cancel()
    try {
      this.#socket.close()
    } catch {
      // It is closed already.
    }
  }

  async #onMessage(packet: Buffer, from: RemoteInfo): Promise<void> {
    const question = readQuestion(packet)
    if (question === undefined || this.#pending >= MAX_PENDING) return
    this.#pending += 1
    try {
      this.#reply(await this.#answer(question), from)
    } finally {
      this.#pending -= 1
    }
  }

  async #answer(question: Parameters<typeof encodeDnsResponse>[0]): Promise<Buffer> {
    const { name, type } = question
    if (!VALID_NAME.test(name) || LOCAL_NAMES.test(name)) return encodeDnsResponse(question, Code.unknown)
    // Jobs have only IPv4. Type 65 is the HTTPS record that browsers query.
    if (['AAAA', 'UNKNOWN_65'].includes(type)) return encodeDnsResponse(question, Code.ok)
    if (type !== 'A') return encodeDnsResponse(question, Code.refused)
    try {
      const found = await this.#resolver.resolve4(name, { ttl: true })
      if (found.every(({ address }) => this.#isAllowed(address))) return encodeDnsResponse(question, Code.ok, found)
      this.refused += 1
      return encodeDnsResponse(question, Code.refused)
    } catch (error) {
      return encodeDnsResponse(question, codeOf((error as NodeJS.ErrnoException).code))
    }
  }

  #reply(packet: Buffer, { address, port }: RemoteInfo): void {
    try {
      this.#socket.send(packet, port, address)
    } catch {
      // It was closed meanwhile.
    }
  }
}

/** The response code for an error of Node's resolver. */
function codeOf(error: string | undefined): Code {
  if (error === 'ENOTFOUND') return Code.unknown
  return error === 'ENODATA' ? Code.ok : Code.failed
}
