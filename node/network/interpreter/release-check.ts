/** Stops the messages between this node and peers that need an update, and tells both sides why. */
import { outdatedRefusal } from '../../../protocol/messages/make.ts'
import { type Message, type PeerId, RefusalCode } from '../../../protocol/messages/messages.ts'
import { OLDEST_RELEASE } from '../../core/release.ts'
import { fieldsOf } from './traces.ts'
import type { Network, ReportTo } from './world.ts'

export interface ReleaseCheckOptions {
  network: Network
  nameOf: (peer: PeerId) => string
  report: ReportTo
  reply: (to: PeerId, body: Message) => void
}

const NEEDED = `Swarm ${OLDEST_RELEASE}`

export class ReleaseCheck {
  readonly #options: ReleaseCheckOptions

  constructor(options: ReleaseCheckOptions) {
    this.#options = options
  }

  /**
   * Only a search for providers is refused. Any other answer could end a job whose result waits here, while silence
   * makes its requester wait.
   */
  mayReceive(from: PeerId, body: Message): boolean {
    const version = this.#outdatedVersion(from, body)
    if (version === undefined) return true
    if (body.type === 'jobOffer' || body.type === 'award') {
      const have = `${version} on your machine, so run \`swarm update\``
      this.#options.reply(from, outdatedRefusal(body.type, { ...body, asked: NEEDED, have }))
    }
    return false
  }

  maySend(to: PeerId, body: Message): boolean {
    if (body.type === 'refusal' && body.code === RefusalCode.outdated) return true
    return this.#outdatedVersion(to, body) === undefined
  }

  /** Also reports an outdated peer to the state machine, which then waits for it. */
  #outdatedVersion(peer: PeerId, body: Message): string | undefined {
    const { network, nameOf, report } = this.#options
    const version = network.outdated?.get(peer)
    if (version === undefined) return undefined
    const { job = '', attempt = 0 } = fieldsOf(body)
    report({ type: 'outdated', peer, job, attempt, asked: NEEDED, have: `${version} on ${nameOf(peer)}` })
    return version
  }
}
