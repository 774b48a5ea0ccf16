/** Gives a lease internet access if its job asked for it: a network link, a DNS forwarder and an address blocklist. */
import { NameForwarder } from '../../../machine/egress/name-forwarder.ts'
import { hasAbility, requireAbility } from '../../../machine/privileged/abilities.ts'
import { DNS_FORWARDER_PORT } from '../../../machine/privileged/egress/egress-rules.ts'
import type { Privileged } from '../../../machine/privileged/verbs.ts'
import type { LeaseContext } from './context.ts'

/**
 * How often the host's own public addresses are checked. They are learned from peers, and change daily on many home
 * networks.
 */
const CHECK_MS = 30_000

const NO_CONNECTION_LIMIT = 'this kernel has no nft_connlimit: new connections are limited, and open ones are not'

export interface LeaseEgressOptions extends Pick<LeaseContext, 'name' | 'emit'> {
  privileged: Privileged
  /** Whether the job asked for the internet. If not, nothing is done. */
  wanted: boolean
  /** The job's upstream DNS servers. By default the host's own. */
  nameServers?: readonly string[]
  /** The host's own public addresses. The job may not reach them, because they lead to the host's router. */
  publicAddresses?: () => string[]
  checkMs?: number
}

export class LeaseEgress {
  #options: LeaseEgressOptions
  #dnsForwarder: NameForwarder | undefined
  /**
   * The host's own public addresses that are blocked. The peers that report them come and go, so none is ever removed.
   */
  #blocked = new Set<string>()
  #timer: NodeJS.Timeout | undefined
  #closed = false

  constructor(options: LeaseEgressOptions) {
    this.#options = options
  }

  /**
   * Connects the job to the internet. Call it after its network is created and before its sandbox. Throws if this host
   * does not support it.
   */
  async open(): Promise<void> {
    const { name, privileged, wanted, nameServers = [], checkMs = CHECK_MS, emit } = this.#options
    if (!wanted) return
    if (!hasAbility(privileged, 'egress')) throw new Error('this host cannot connect jobs to the internet')
    const link = await privileged.openEgress(name)
    if (link === undefined) return emit('egress:open', { reason: "the job runs in the host's network" })
    const { host, own, canCount } = link
    await this.#blockOwnAddresses()
    const forbidden = [...own, ...this.#blocked]
    const dnsForwarder = await NameForwarder.open({
      address: host,
      port: DNS_FORWARDER_PORT,
      own: forbidden,
      servers: nameServers
    })
    if (this.#closed) {
      dnsForwarder.close()
      throw new Error('the lease ended before it was connected to the internet')
    }
    this.#dnsForwarder = dnsForwarder
    this.#timer = setInterval(() => void this.#blockOwnAddresses().catch(() => {}), checkMs).unref()
    emit('egress:open', canCount ? {} : { reason: NO_CONNECTION_LIMIT })
  }

  async #blockOwnAddresses(): Promise<void> {
    const { name, privileged, publicAddresses } = this.#options
    const added = (publicAddresses?.() ?? []).filter((address) => !this.#blocked.has(address))
    if (added.length === 0) return
    await requireAbility(privileged, 'egressFilter').forbidAddresses(name, added)
    this.#dnsForwarder?.forbid(added)
    for (const address of added) this.#blocked.add(address)
  }

  /** Stops the DNS forwarder and reports the job's traffic. The link itself is removed by the job's `destroy`. */
  async close(): Promise<void> {
    const { name, privileged, emit } = this.#options
    this.#closed = true
    clearInterval(this.#timer)
    if (this.#dnsForwarder === undefined) return
    const { refused } = this.#dnsForwarder
    this.#dnsForwarder.close()
    this.#dnsForwarder = undefined
    const usage = await requireAbility(privileged, 'egressFilter')
      .egressUsage(name)
      .catch(() => undefined)
    emit('egress:closed', { ...usage, refusedNames: refused })
  }
}
