/** The way to one gateway that has invited this node. It notices when that gateway no longer answers. */
import type { IncomingMessage } from 'node:http'
import type { Duplex } from 'node:stream'
import { TransferError, TransferErrorCode } from '../../files/transfer/errors.ts'
import { unlessAborted } from '../../core/shared-work.ts'
import type { Invitation } from '../../jobs/invitations/invitation.ts'
import type { SwarmNode } from '../../jobs/node.ts'
import { Connections, isConnectionLimitError, type ReplicaRequest } from '../base/replicas/connections.ts'
import { modelsIn } from '../base/replicas/model-list.ts'
import { NOT_READY_HEADER } from './gateway/target.ts'

/** A model may think for minutes, so silence only leads to a probe. Together they stay below ten seconds. */
const SILENCE_MS = 2_000
const PROBE_TIMEOUT_MS = 6_000
/** The requests that fail together share one probe. */
const PROBE_FRESH_MS = 1_000
/** A gateway that is down is probed again after a tenth of its downtime, within these bounds. */
const MIN_RETRY_MS = 5_000
const MAX_RETRY_MS = 60_000
/** A probe would queue behind a large upload, which is given the time that it needs at this rate. */
const SLOW_UPLOAD_BYTES_PER_MS = 100

export const MODELS_REQUEST = {
  method: 'GET',
  path: '/v1/models',
  headers: { host: 'localhost', accept: 'application/json' },
  body: Buffer.alloc(0)
} as const

/** `gone` also means a gateway that no longer has the service. */
export type GatewayState = 'up' | 'not-ready' | 'gone'

export class InvitingNode {
  /** The invitation in its original text form. */
  readonly text: string
  readonly invitation: Invitation
  /** What its last probe found. */
  state: GatewayState = 'up'
  readonly #node: Pick<SwarmNode, 'invited'>
  #open: { connections: Connections; ended: AbortController }
  #heardAt = Number.NEGATIVE_INFINITY
  #probe: Promise<void> | undefined
  #probedAt = Number.NEGATIVE_INFINITY
  #downSince: number | undefined
  #retryTimer: NodeJS.Timeout | undefined
  readonly #closed = new AbortController()

  /** @throws InvitationError */
  constructor(node: Pick<SwarmNode, 'invited'>, text: string) {
    this.#node = node
    this.text = text
    this.invitation = node.invited.read(text)
    this.#open = this.#newConnections()
  }

  get isDown(): boolean {
    return this.state !== 'up'
  }

  /** @param onSilence is called while the request is open and nothing arrives from this gateway */
  async ask(request: ReplicaRequest, onSilence: () => void): Promise<IncomingMessage> {
    const check = (): void => {
      const silentMs = performance.now() - this.#heardAt
      if (silentMs >= SILENCE_MS) onSilence()
      timer = setTimeout(check, silentMs >= SILENCE_MS ? SILENCE_MS : SILENCE_MS - silentMs)
    }
    let timer = setTimeout(check, SILENCE_MS + request.body.length / SLOW_UPLOAD_BYTES_PER_MS)
    try {
      return (await this.#send(request)).once('close', () => clearTimeout(timer))
    } catch (error) {
      clearTimeout(timer)
      throw error
    }
  }

  /** Updates `state`. If the gateway is gone, its open requests fail. Never rejects. */
  async probe(): Promise<void> {
    if (this.#probe === undefined && performance.now() - this.#probedAt < PROBE_FRESH_MS) return
    this.#probe ??= this.#runProbe().finally(() => (this.#probe = undefined))
    await this.#probe
  }

  async isThere(): Promise<boolean> {
    return await this.#open.connections.isThere()
  }

  close(): void {
    this.#closed.abort()
    clearTimeout(this.#retryTimer)
    this.#endConnections('this node has left the service')
  }

  async #runProbe(): Promise<void> {
    const startedAt = performance.now()
    // On a busy link, the probe may lose against the responses.
    const isLively = (): boolean => this.#heardAt > Math.max(startedAt, performance.now() - SILENCE_MS)
    this.state = await this.#fetchState().catch((error: Error) =>
      isRefusal(error) || isConnectionLimitError(error) || isLively() ? 'up' : 'gone'
    )
    const now = performance.now()
    this.#probedAt = now
    this.#downSince = this.isDown ? (this.#downSince ?? now) : undefined
    clearTimeout(this.#retryTimer)
    if (this.#downSince === undefined || this.#closed.signal.aborted) return
    if (this.state === 'gone') {
      this.#endConnections('it does not answer')
      this.#open = this.#newConnections()
    }
    const retryMs = Math.min(MAX_RETRY_MS, Math.max(MIN_RETRY_MS, (now - this.#downSince) / 10))
    this.#retryTimer = setTimeout(() => void this.probe(), retryMs).unref()
  }

  /** A refused key does not count against the gateway: its user must see that error. */
  async #fetchState(): Promise<GatewayState> {
    const { service } = this.invitation
    const response = await this.#send({ ...MODELS_REQUEST, signal: AbortSignal.timeout(PROBE_TIMEOUT_MS) })
    if (response.statusCode !== 200) return response.resume().statusCode === 503 ? 'gone' : 'up'
    if (!(await modelsIn(response)).models.includes(service)) return 'gone'
    const notReady = String(response.headers[NOT_READY_HEADER] ?? '').split(',')
    return notReady.includes(service) ? 'not-ready' : 'up'
  }

  async #send(request: ReplicaRequest): Promise<IncomingMessage> {
    const { service, key } = this.invitation
    // `/v1` paths are routed by model there too. Other paths need the service's remote name as a prefix.
    const path = /^\/v1(\/|$)/.test(request.path) ? request.path : `/${service}${request.path}`
    const headers = { ...request.headers, authorization: `Bearer ${key}` }
    return await this.#open.connections.ask({ ...request, path, headers })
  }

  #newConnections(): { connections: Connections; ended: AbortController } {
    const ended = new AbortController()
    const noteHeard = (): void => void (this.#heardAt = performance.now())
    const connect = async (): Promise<Duplex> => {
      // A dial through NAT can outlast a probe. It goes on, so that the next probe finds the peer connected.
      const connecting = this.#node.invited.connect(this.invitation, this.#closed.signal)
      connecting.then((connection) => ended.signal.aborted && connection.destroy()).catch(() => {})
      return (await unlessAborted(connecting, ended.signal)).on('data', noteHeard)
    }
    return { connections: new Connections(connect), ended }
  }

  #endConnections(why: string): void {
    this.#open.ended.abort(new Error(why))
    this.#open.connections.close()
  }
}

/** Whether the gateway has refused the invitation. */
export function isRefusal({ cause }: Error): boolean {
  return cause instanceof TransferError && cause.code === TransferErrorCode.refused
}
