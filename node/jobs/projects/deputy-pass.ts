/**
 * A deputy presents its pass to every node that it deals with. Any of them may know its user: as a friend, as a member,
 * by her peer ID, or by a ban.
 */
import type { PeerId } from '../../../protocol/messages/messages.ts'
import type { ProjectKey } from '../../core/config/project-key.ts'
import { settleWithin } from '../../core/waiting.ts'
import type { Network } from '../../network/interpreter/world.ts'
import { type Pass, passOf } from './grant.ts'
import { isPassDue, type PassResponse } from './request.ts'

/** How long a message waits for the response to the pass. An offline node must not delay it much. */
const WAIT_MS = 3000
const MAX_RESPONSES = 10_000

export interface DeputyPassOptions {
  self: PeerId
  monoMs: () => number
  /** @returns the reason for a refusal or failure */
  send: (peer: PeerId, pass: Pass) => Promise<string | undefined>
}

export class DeputyPass {
  readonly #options: DeputyPassOptions
  readonly #responses = new Map<PeerId, PassResponse>()
  readonly #inFlight = new Map<PeerId, Promise<void>>()
  #pass: Pass | undefined

  constructor(options: DeputyPassOptions) {
    this.#options = options
  }

  /** Called for each new mandate. It may follow a new friendship, so those that have refused are asked again. */
  use(key: ProjectKey): void {
    const isSameKey = key.grant === this.#pass?.grant
    this.#pass = passOf(key, this.#options.self)
    for (const [peer, { why }] of this.#responses) if (!isSameKey || why !== undefined) this.#responses.delete(peer)
    this.#inFlight.clear()
  }

  /** Waits briefly for the response, unless the node has accepted the pass before. Never rejects. */
  async present(peer: PeerId): Promise<void> {
    const { self, monoMs } = this.#options
    const response = this.#responses.get(peer)
    if (this.#pass === undefined || peer === self || !isPassDue(response, monoMs())) return
    const pending = this.#inFlight.get(peer) ?? this.#send(peer, this.#pass)
    this.#inFlight.set(peer, pending)
    if (response === undefined || response.why !== undefined) await pending
  }

  /** Sends the pass ahead of the first message to each node, which would otherwise treat the deputy as a stranger. */
  precede(network: Network): Network {
    const send: Network['send'] = async (to, channel, envelope) => {
      await this.present(to)
      await network.send(to, channel, envelope)
    }
    return { ...network, send }
  }

  async #send(peer: PeerId, pass: Pass): Promise<void> {
    const { send, monoMs } = this.#options
    const record = (why: string | undefined): void => {
      if (pass !== this.#pass) return
      if (this.#responses.size >= MAX_RESPONSES) this.#responses.clear()
      this.#responses.set(peer, { at: monoMs(), why })
      this.#inFlight.delete(peer)
    }
    await settleWithin(WAIT_MS, send(peer, pass).then(record))
  }
}
