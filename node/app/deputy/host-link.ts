/** The deputy's end of what its host does for its services. */
import type { IncomingHttpHeaders, ServerHttp2Stream } from 'node:http2'
import type { Socket } from 'node:net'
import * as z from 'zod'
import {
  ControlPath,
  type DeputyRequest,
  GuestHeader,
  GuestStatus,
  HOST_TARGET,
  PortResponseSchema
} from '../../deputies/control.ts'
import { httpSocketOf } from '../../deputies/http-socket.ts'
import { join } from '../../files/transfer/bridge.ts'
import { TransferError, TransferErrorCode } from '../../files/transfer/errors.ts'
import { type Via, ViaSchema } from '../../jobs/invitations/invitation.ts'
import type { SwarmNode } from '../../jobs/node.ts'
import { askPeer } from '../../jobs/peer-requests/request.ts'
import { WorkloadError } from '../../workloads/base/errors.ts'
import type { Listener, ServicesHost } from '../../workloads/serving/address.ts'
import type { GatewayProxy } from './gateway-proxy.ts'

type Invited = Pick<SwarmNode['invited'], 'admit'>

export class HostLink implements ServicesHost {
  readonly #proxy: GatewayProxy
  readonly #invited = Promise.withResolvers<Invited>()
  #connectToGateway: (() => Socket) | undefined

  constructor(proxy: GatewayProxy) {
    this.#proxy = proxy
  }

  async via(): Promise<Via> {
    return await this.#ask({ type: 'via' }, ViaSchema)
  }

  async openPort(port: number): Promise<Listener> {
    const response = await this.#ask({ type: 'open-port', port }, PortResponseSchema)
    if ('network' in response) return response.network
    throw new WorkloadError('service', 'ADDRESS', `your deputy's host ${response.refusal}`)
  }

  async closePort(): Promise<void> {
    await this.#ask({ type: 'close-port' }, z.object({}))
  }

  forwardPortTo(connect: (() => Socket) | undefined): void {
    this.#connectToGateway = connect
  }

  admitGuestsTo(invited: Invited): void {
    this.#invited.resolve(invited)
  }

  /** Returns false if the stream is one of the host's commands, and still needs a response. */
  take(stream: ServerHttp2Stream, headers: IncomingHttpHeaders): boolean {
    // The host may have reset it at once, and a response would then throw.
    if (stream.destroyed || stream.closed) return true
    const path = headers[':path']
    if (path === ControlPath.tunnel) this.#proxy.offer(stream)
    else if (path === ControlPath.guest) void this.#serveGuest(stream, headers)
    else if (path === ControlPath.port) this.#serveClient(stream)
    else return false
    return true
  }

  /** The host can act as the user anyway, so believing it about the guest's peer ID adds no trust. Never rejects. */
  async #serveGuest(stream: ServerHttp2Stream, headers: IncomingHttpHeaders): Promise<void> {
    try {
      const invited = await this.#invited.promise
      const header = (name: keyof typeof GuestHeader): string => String(headers[GuestHeader[name]])
      const accept = await invited.admit(header('key'), header('peer'), header('deputy'))
      stream.respond({ ':status': GuestStatus.admitted })
      accept(httpSocketOf(stream))
    } catch (error) {
      if (stream.destroyed || stream.closed) return
      const isRefused = error instanceof TransferError && error.code === TransferErrorCode.refused
      stream.respond({ ':status': isRefused ? GuestStatus.refused : GuestStatus.unavailable }, { endStream: true })
    }
  }

  #serveClient(stream: ServerHttp2Stream): void {
    const gateway = this.#connectToGateway?.()
    if (gateway === undefined) return stream.respond({ ':status': GuestStatus.unavailable }, { endStream: true })
    stream.respond({ ':status': GuestStatus.admitted })
    void join(stream, gateway)
  }

  async #ask<Response>(body: DeputyRequest, schema: z.ZodType<Response>): Promise<Response> {
    const client = { service: async () => this.#proxy.open(HOST_TARGET) }
    return await askPeer(client, { peer: HOST_TARGET, key: body.type, body, schema })
  }
}
