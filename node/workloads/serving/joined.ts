/**
 * A remote service that this node was invited to. Requests go through the inviting node, because only the requester of
 * the replicas' jobs may connect to them, and because that node meters each guest's usage.
 */
import type * as z from 'zod'
import type { IncomingMessage } from 'node:http'
import { ownValue } from '../../../protocol/own-value.ts'
import type { Invitation } from '../../jobs/invitations/invitation.ts'
import type { SwarmNode } from '../../jobs/node.ts'
import type { Refusal } from '../base/api-errors.ts'
import { type ReplicaRequest, Connections } from '../base/replicas/connections.ts'
import type { Backend, Limits } from './gateway/backend.ts'
import { Load } from '../base/replicas/load.ts'
import { type ContextLengths, modelsIn } from '../base/replicas/model-list.ts'
import { Prefixes } from './gateway/prefixes.ts'
import { Spare } from './gateway/spare.ts'
import type { Served } from './gateway/target.ts'
import { FairQueue } from './gateway/fair-queue.ts'
import type { JoinedSchema } from './schema.ts'

/** The inviting node has its own limits. This limit only keeps a slow service from exhausting local memory. */
const MAX_REQUESTS = 1000
/** How long the model list is cached. */
const MODELS_TTL_MS = 60_000
const MODELS_TIMEOUT_MS = 20_000

/** A service of another node that this node may use. */
export type JoinedView = z.infer<typeof JoinedSchema>

/** Acts as both the service and its only replica, which stands for the inviting node. */
export class JoinedService implements Served, Backend {
  readonly name: string
  /** The invitation in its original text form. */
  readonly text: string
  readonly invitation: Invitation
  readonly id = 'inviting-node'
  readonly prefixes = new Prefixes()
  readonly queue = new FairQueue()
  readonly limits = (): Limits => ({ maxRequests: MAX_REQUESTS, parallelRequests: MAX_REQUESTS })
  readonly spare = new Spare(this.limits)
  readonly load: Load
  readonly #connections: Connections
  readonly #ended = new AbortController()
  #models: string[]
  #contextLengths: ContextLengths = {}
  #modelsFetchedAt = Number.NEGATIVE_INFINITY

  /** @param name the service's local name */
  constructor(node: Pick<SwarmNode, 'invited'>, name: string, text: string) {
    const invitation = node.invited.read(text)
    this.name = name
    this.text = text
    this.invitation = invitation
    this.load = new Load(() => performance.now())
    this.#models = [invitation.service]
    this.#connections = new Connections(async () => await node.invited.connect(invitation, this.#ended.signal))
  }

  /** The first entry is the service's name on the inviting node, which accepts it as a model name. */
  get models(): readonly string[] {
    if (performance.now() > this.#modelsFetchedAt + MODELS_TTL_MS) void this.fetchModels().catch(() => {})
    return this.#models
  }

  /**
   * Whether the user configured this model for the service. Only the name in the invitation counts, since the user
   * accepted it.
   */
  isGiven(model: string): boolean {
    return model === this.invitation.service
  }

  contextLengths(): ContextLengths {
    const length = ownValue(this.#contextLengths, this.invitation.service)
    return length === undefined ? this.#contextLengths : { [this.name]: length, ...this.#contextLengths }
  }

  get view(): JoinedView {
    const { peer, expiresAt } = this.invitation
    return { name: this.name, peer, models: [...this.models], expiresAt }
  }

  ready(): readonly Backend[] {
    return [this]
  }

  /** Called if no replica is ready. A joined service cannot start one, so the request fails. */
  async hold(): Promise<Refusal> {
    return { status: 503, code: 'not_ready', message: `${this.name} cannot be reached` }
  }

  onRequestFailed(): void {
    // The inviting node is the only route to the service, so the next request tries it again.
  }

  /** Whether the inviting node still accepts connections. */
  async isThere(): Promise<boolean> {
    return await this.#connections.isThere()
  }

  /** Sends a request through the inviting node. */
  async ask(request: ReplicaRequest): Promise<IncomingMessage> {
    const { service, key } = this.invitation
    // `/v1` paths are routed by model there too. Other paths need the service's remote name as a prefix.
    const path = /^\/v1(\/|$)/.test(request.path) ? request.path : `/${service}${request.path}`
    const headers = { ...request.headers, authorization: `Bearer ${key}` }
    const response = await this.#connections.ask({ ...request, path, headers })
    if (response.statusCode === 401) {
      response.resume()
      throw new Error(`the invitation to ${service} is no longer valid; ask for a new one`)
    }
    const { location } = response.headers
    if (location?.startsWith(`/${service}/`) === true) response.headers.location = location.slice(service.length + 1)
    return response
  }

  /** Refreshes the model list. Rejects if the inviting node is unreachable or refuses this node. */
  async fetchModels(): Promise<void> {
    this.#modelsFetchedAt = performance.now()
    const signal = AbortSignal.any([this.#ended.signal, AbortSignal.timeout(MODELS_TIMEOUT_MS)])
    const headers = { host: 'localhost', accept: 'application/json' }
    const response = await this.ask({ method: 'GET', path: '/v1/models', headers, body: Buffer.alloc(0), signal })
    const { service } = this.invitation
    const { models, contextLengths } = await modelsIn(response)
    this.#models = [service, ...models.filter((id) => id !== service)]
    this.#contextLengths = contextLengths
  }

  close(): void {
    this.#ended.abort(new Error('this node has left the service'))
    this.spare.close()
    this.#connections.close()
  }
}
