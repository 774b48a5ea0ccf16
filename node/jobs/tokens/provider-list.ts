/**
 * Tells friends which providers have joined with this node's tokens, so that their jobs may go there by default. A
 * provider's own word would not do, since it outlasts a revocation. Friends store the list, for when this node is
 * offline.
 */
import * as z from 'zod'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import { PEER_ID } from '../../core/text/peer-id.ts'
import type { TransferClient } from '../../files/transfer/client.ts'
import type { P2p } from '../../network/p2p/p2p.ts'
import { askPeer } from '../peer-requests/request.ts'
import type { People } from '../people/people.ts'
import type { OwnTokens } from './own-tokens.ts'

export const PROVIDER_LIST_KEY = 'token-providers'
const MAX_PROVIDERS = 500
export const MAX_PROVIDER_LIST_CHARS = 2 ** 16
export const ProviderListSchema = z.object({ peers: z.array(z.string().regex(PEER_ID)).max(MAX_PROVIDERS) })

/** Compares in memory, so it can be short. */
const CHECK_INTERVAL_MS = 1000
/** A machine that refuses the list is no longer a friend, or not yet. */
const RETRY_MS = 10_000

export interface ProviderListOptions {
  own: Pick<OwnTokens, 'view'>
  people: Pick<People, 'friendly' | 'banned'>
  p2p: Pick<P2p, 'peers'>
  client: Pick<TransferClient, 'service'>
}

export class ProviderListSender {
  readonly #options: ProviderListOptions
  /** The list that each connected friend has confirmed. */
  #sent = new Map<PeerId, string>()
  readonly #sending = new Set<PeerId>()
  readonly #stopped = new AbortController()
  readonly #timer: NodeJS.Timeout

  constructor(options: ProviderListOptions) {
    this.#options = options
    this.#timer = setInterval(() => this.#sendChanges(), CHECK_INTERVAL_MS).unref()
  }

  stop(): void {
    clearInterval(this.#timer)
    this.#stopped.abort()
  }

  #sendChanges(): void {
    const { own, people, p2p } = this.#options
    const { friendly, banned } = people
    if (friendly.length === 0) return
    const connected = new Set(p2p.peers().flatMap(({ peer, connected }) => (connected ? peer : [])))
    const friends = friendly.filter((peer) => connected.has(peer) && !banned.includes(peer))
    // An attested machine serves only its owner.
    const joined = own.view.flatMap(({ attested, machines }) => (attested === true ? [] : machines))
    const allowed = joined.map(({ peer }) => peer).filter((peer) => !banned.includes(peer))
    const peers = allowed.toSorted().slice(0, MAX_PROVIDERS)
    // A friend who returns may have been restored from a backup.
    this.#sent = new Map([...this.#sent].filter(([peer]) => connected.has(peer)))
    for (const friend of friends)
      if (this.#sent.get(friend) !== peers.join() && !this.#sending.has(friend)) void this.#send(friend, peers)
  }

  async #send(friend: PeerId, peers: PeerId[]): Promise<void> {
    const { signal } = this.#stopped
    this.#sending.add(friend)
    try {
      const request = { peer: friend, key: PROVIDER_LIST_KEY, body: { peers }, schema: z.unknown(), signal }
      await askPeer(this.#options.client, request)
      this.#sent.set(friend, peers.join())
      this.#sending.delete(friend)
    } catch {
      this.#sent.delete(friend)
      setTimeout(() => this.#sending.delete(friend), RETRY_MS).unref()
    }
  }
}
