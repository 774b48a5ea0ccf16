/**
 * The entry for the guests of deputies' services. They may be strangers, so they get nothing but a stream to a running
 * deputy, which checks their key.
 */
import { once } from 'node:events'
import type { IncomingHttpStatusHeader, OutgoingHttpHeaders } from 'node:http2'
import type { Duplex } from 'node:stream'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import { Slots } from '../../core/slots.ts'
import { TransferError, TransferErrorCode } from '../../files/transfer/errors.ts'
import type { DeputyGuest } from '../../jobs/invitations/invited.ts'
import { ControlPath, GuestHeader, GuestStatus } from '../control.ts'
import { httpSocketOf } from '../http-socket.ts'
import type { HostedDeputy } from './hosted-deputy.ts'

export const MAX_GUESTS_PER_DEPUTY = 256
/** Half of the node's connections. The others remain for jobs, and for the commands of deputies' users. */
const MAX_GUESTS = 512
/** A guest's node tries its standby earlier. */
const ADMISSION_MS = 15_000

type ChannelOf = (user: PeerId) => HostedDeputy['guestChannel']

/** The caller must close each stream. */
export class Guests {
  readonly #channelOf: ChannelOf
  readonly #invited = new Slots(MAX_GUESTS_PER_DEPUTY, MAX_GUESTS)

  constructor(channelOf: ChannelOf) {
    this.#channelOf = channelOf
  }

  /** @throws TransferError */
  async connectInvited({ user, deputy, key, from }: DeputyGuest): Promise<Duplex> {
    const slot = this.#invited.take(user)
    if (slot === undefined) throw new TransferError(TransferErrorCode.busy, 'too many connections of guests')
    try {
      const headers = { [GuestHeader.key]: key, [GuestHeader.peer]: from, [GuestHeader.deputy]: deputy }
      const stream = await this.#open(user, ControlPath.guest, headers)
      return httpSocketOf(stream).once('close', slot.free)
    } catch (error) {
      slot.free()
      throw error
    }
  }

  /** For a client on the deputy's port, which has its own limit. @throws TransferError */
  async connectClient(user: PeerId): Promise<Duplex> {
    return await this.#open(user, ControlPath.port, {})
  }

  async #open(user: PeerId, path: string, headers: OutgoingHttpHeaders): Promise<Duplex> {
    const channel = this.#channelOf(user)
    if (channel === undefined) throw notRunning()
    let stream: Duplex | undefined
    let status: number | undefined
    try {
      stream = channel.open(path, headers)
      const signal = AbortSignal.timeout(ADMISSION_MS)
      const [response] = (await once(stream, 'response', { signal })) as [IncomingHttpStatusHeader]
      status = response[':status']
    } catch {
      // It has just stopped, or does not respond.
    }
    if (status === GuestStatus.admitted && stream?.destroyed === false) return stream
    stream?.destroy()
    if (status !== GuestStatus.refused) throw notRunning()
    throw new TransferError(TransferErrorCode.refused, 'this invitation is not valid')
  }
}

/** It is the same for a user without a deputy, so that strangers do not learn who has one. */
function notRunning(): TransferError {
  return new TransferError(TransferErrorCode.gone, 'the deputy with this service is not running')
}
