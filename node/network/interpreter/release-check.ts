/**
 * Stops the messages between this node and peers that need an update, and tells both sides why. An outdated requester
 * still gets a finished result: it would take silence for a lost provider, and repeat a restartable job.
 */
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

  mayReceive(from: PeerId, body: Message): boolean {
    const version = this.#options.network.outdated?.get(from)
    // A provider that could never run the job is not worth waiting for.
    const isUnfit = body.type === 'refusal' && body.of === 'jobOffer' && body.final && body.closure === undefined
    if (version === undefined || isUnfit) return true
    this.#report(from, version, body)
    // Only a search is refused. Any other refusal could end a job whose result waits here.
    if (body.type === 'jobOffer' || body.type === 'award') {
      const have = `${version} on your machine, so run \`swarm update\``
      this.#options.reply(from, outdatedRefusal(body.type, { ...body, asked: NEEDED, have }))
    }
    return body.type === 'statusAsk' || body.type === 'resultAck'
  }

  maySend(to: PeerId, body: Message): boolean {
    const version = this.#options.network.outdated?.get(to)
    const isRefusal = body.type === 'refusal' && body.code === RefusalCode.outdated
    // The answer to an offer shows whether the job should wait for this peer's update.
    if (version === undefined || isRefusal || body.type === 'jobOffer') return true
    this.#report(to, version, body)
    return body.type === 'result'
  }

  #report(peer: PeerId, version: string, body: Message): void {
    const { nameOf, report } = this.#options
    const { job = '', attempt = 0 } = fieldsOf(body)
    report({ type: 'outdated', peer, job, attempt, asked: NEEDED, have: `${version} on ${nameOf(peer)}` })
  }
}
