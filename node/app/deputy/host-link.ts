/** The deputy's end of what its host does for its services. */
import type { IncomingHttpHeaders, ServerHttp2Stream } from 'node:http2'
import type * as z from 'zod'
import { ControlPath, type DeputyRequest, GuestHeader, GuestStatus, HOST_TARGET } from '../../deputies/control.ts'
import { httpSocketOf } from '../../deputies/http-socket.ts'
import { TransferError, TransferErrorCode } from '../../files/transfer/errors.ts'
import { type Via, ViaSchema } from '../../jobs/invitations/invitation.ts'
import type { SwarmNode } from '../../jobs/node.ts'
import { askPeer } from '../../jobs/peer-requests/request.ts'
import type { ServicesHost } from '../../workloads/serving/address.ts'
import type { GatewayProxy } from './gateway-proxy.ts'

type Invited = Pick<SwarmNode['invited'], 'admit'>

export class HostLink implements ServicesHost {
  readonly #proxy: GatewayProxy
  readonly #invited = Promise.withResolvers<Invited>()

  constructor(proxy: GatewayProxy) {
    this.#proxy = proxy
  }

  async via(): Promise<Via> {
    return await this.#ask({ type: 'via' }, ViaSchema)
  }

  admitGuestsTo(invited: Invited): void {
    this.#invited.resolve(invited)
  }

  /** Returns false if the stream is neither a tunnel nor a guest's. */
  take(stream: ServerHttp2Stream, headers: IncomingHttpHeaders): boolean {
    const path = headers[':path']
    if (path === ControlPath.tunnel) this.#proxy.offer(stream)
    else if (path === ControlPath.guest) void this.#serveGuest(stream, headers)
    else return false
    return true
  }

  /** The host can act as the user anyway, so believing it about the guest's peer ID adds no trust. Never rejects. */
  async #serveGuest(stream: ServerHttp2Stream, headers: IncomingHttpHeaders): Promise<void> {
    try {
      const invited = await this.#invited.promise
      const accept = await invited.admit(String(headers[GuestHeader.key]), String(headers[GuestHeader.peer]))
      stream.respond({ ':status': GuestStatus.admitted })
      accept(httpSocketOf(stream))
    } catch (error) {
      if (stream.destroyed || stream.closed) return
      const isRefused = error instanceof TransferError && error.code === TransferErrorCode.refused
      stream.respond({ ':status': isRefused ? GuestStatus.refused : GuestStatus.unavailable }, { endStream: true })
    }
  }

  async #ask<Response>(body: DeputyRequest, schema: z.ZodType<Response>): Promise<Response> {
    const client = { service: async () => this.#proxy.open(HOST_TARGET) }
    return await askPeer(client, { peer: HOST_TARGET, key: body.type, body, schema })
  }
}
