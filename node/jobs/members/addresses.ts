/**
 * Keeps the members' addresses in a file that backups include, which the peer store is not. Without them, a node that is
 * restored at a new address would know nobody to dial, and keep its old member list.
 */
import { join } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import { replaceFile } from '../../core/disk/replace-file.ts'
import { Queue } from '../../core/queues.ts'
import type { Stored } from '../../core/state/schemas.ts'
import { readState } from '../../core/state/state-files.ts'
import type { P2p } from '../../network/p2p/p2p.ts'
import type { ManagedNetwork } from './managed-network.ts'

export interface MemberAddressesOptions {
  config: { dataDir: string }
  managed: ManagedNetwork
  p2p: Pick<P2p, 'learn' | 'addrsOf'>
  onUnwritten: (reason: string) => void
}

export class MemberAddresses {
  readonly #options: MemberAddressesOptions
  readonly #file: string
  readonly #queue = new Queue()
  readonly #stopped = new AbortController()
  #saved: Stored<'memberAddresses'>
  #isQueued = false

  constructor(options: MemberAddressesOptions) {
    this.#options = options
    this.#file = join(options.config.dataDir, 'member-addresses.json')
    this.#saved = readState(this.#file) ?? []
  }

  /** Call it after libp2p has started, which then dials the saved addresses. */
  start(): void {
    const { managed, p2p } = this.#options
    const { signal } = this.#stopped
    for (const { peer, addrs } of this.#saved) if (this.#isMember(peer)) p2p.learn(peer, addrs)
    managed.node.addEventListener('peer:identify', () => this.#saveSoon(), { signal })
    // A connected peer can become a member later.
    signal.addEventListener(
      'abort',
      managed.onChange(() => this.#saveSoon())
    )
    this.#saveSoon()
  }

  async stop(): Promise<void> {
    this.#stopped.abort()
    await this.#queue.idle()
  }

  #saveSoon(): void {
    const { managed, onUnwritten } = this.#options
    if (this.#isQueued || managed.roll === undefined) return
    this.#isQueued = true
    this.#queue
      .run(async () => await this.#save())
      .catch((error: Error) => onUnwritten(`the members' addresses cannot be saved: ${error.message}`))
  }

  async #save(): Promise<void> {
    const { managed, p2p } = this.#options
    this.#isQueued = false
    const addresses = new Map(this.#saved.map(({ peer, addrs }) => [peer, addrs]))
    for (const peer of managed.node.getPeers().map(String)) {
      const addrs = await p2p.addrsOf(peer)
      if (addrs.length > 0) addresses.set(peer, addrs)
    }
    const current = [...addresses].flatMap(([peer, addrs]) => (this.#isMember(peer) ? { peer, addrs } : []))
    if (isDeepStrictEqual(current, this.#saved)) return
    await replaceFile(this.#file, JSON.stringify(current), { isDurable: false })
    this.#saved = current
  }

  #isMember(peer: PeerId): boolean {
    return this.#options.managed.roll?.members.has(peer) === true
  }
}
