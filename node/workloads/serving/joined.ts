/**
 * A remote service that this node was invited to. Requests go through an inviting node, because only the requester of
 * the replicas' jobs may connect to them, and because that node meters each guest's usage. Of several inviting nodes,
 * the first that answers is used.
 */
import type * as z from 'zod'
import type { IncomingMessage } from 'node:http'
import { ownValue } from '../../../protocol/own-value.ts'
import type { Refusal } from '../base/api-errors.ts'
import type { ReplicaRequest } from '../base/replicas/connections.ts'
import { type Backend, BackendGoneError, BackendRefusedError, type Limits } from './gateway/backend.ts'
import { Load } from '../base/replicas/load.ts'
import { type ContextLengths, modelsIn } from '../base/replicas/model-list.ts'
import { Prefixes } from './gateway/prefixes.ts'
import { Spare } from './gateway/spare.ts'
import type { Served } from './gateway/target.ts'
import { FairQueue } from './gateway/fair-queue.ts'
import { type InvitingNode, isRefusal, MODELS_REQUEST } from './inviting-node.ts'
import type { JoinedSchema } from './schema.ts'

/** The inviting node has its own limits. This limit only keeps a slow service from exhausting local memory. */
const MAX_REQUESTS = 1000
/** How long the model list is cached. */
const MODELS_TTL_MS = 60_000
const MODELS_TIMEOUT_MS = 20_000
/** Requests for unknown models refresh it at most this often. */
const MODELS_FRESH_MS = 1_000
/** What a gateway answers if it no longer has the service, has no replica, or is stopping. */
const GONE_STATUSES = new Set([403, 503])

/** Stands for the replica in the metrics of forwarded requests. */
export const INVITING_NODE_ID = 'inviting-node'

/** A service of another node that this node may use. */
export type JoinedView = z.infer<typeof JoinedSchema>

export type InvitingNodes = readonly [InvitingNode, ...InvitingNode[]]

/** Acts as both the service and its only replica, which stands for the inviting nodes. */
export class JoinedService implements Served, Backend {
  readonly name: string
  /** In order of preference. Their owner closes them. */
  nodes: InvitingNodes
  readonly id = INVITING_NODE_ID
  readonly prefixes = new Prefixes()
  readonly queue = new FairQueue()
  readonly limits = (): Limits => ({ maxRequests: MAX_REQUESTS, parallelRequests: MAX_REQUESTS })
  readonly spare = new Spare(this.limits)
  readonly load = new Load(() => performance.now())
  #models: string[]
  #contextLengths: ContextLengths = {}
  #modelsFetchedAt = Number.NEGATIVE_INFINITY
  #modelsFetched = Promise.resolve()

  /** @param name the service's local name */
  constructor(name: string, nodes: InvitingNodes) {
    this.name = name
    this.nodes = nodes
    this.#models = [this.#remoteName]
  }

  /** The first entry is the service's name on the inviting node, which accepts it as a model name. */
  get models(): readonly string[] {
    void this.refreshModels(MODELS_TTL_MS)
    return this.#models
  }

  /**
   * Whether the user configured this model for the service. Only the name in the invitation counts, since the user
   * accepted it.
   */
  isGiven(model: string): boolean {
    return model === this.#remoteName
  }

  contextLengths(): ContextLengths {
    const length = ownValue(this.#contextLengths, this.#remoteName)
    return length === undefined ? this.#contextLengths : { [this.name]: length, ...this.#contextLengths }
  }

  get view(): JoinedView {
    const { peer, expiresAt } = this.nodes[0].invitation
    return { name: this.name, peer, models: [...this.models], expiresAt }
  }

  /** Resolves once the model list is at most this old, or could not be fetched. */
  async refreshModels(maxAgeMs = MODELS_FRESH_MS): Promise<void> {
    if (performance.now() > this.#modelsFetchedAt + maxAgeMs) {
      this.#modelsFetchedAt = performance.now()
      const request = { ...MODELS_REQUEST, signal: AbortSignal.timeout(MODELS_TIMEOUT_MS) }
      this.#modelsFetched = this.ask(request)
        .then(async (response) => await this.#readModels(response))
        .catch(() => {})
    }
    await this.#modelsFetched
  }

  /** Empty while all gateways are down, so that a batch waits and loses no line. */
  ready(): readonly Backend[] {
    return this.nodes.every(({ isDown }) => isDown) ? [] : [this]
  }

  /** Called while all gateways are down. The request waits only for a new probe. */
  async hold(): Promise<Refusal | undefined> {
    await Promise.all(this.nodes.map(async (node) => await node.probe()))
    if (this.ready().length > 0) return undefined
    const problem = this.nodes.some(({ state }) => state === 'not-ready')
      ? `no replica of ${this.name} is ready yet`
      : `the node that serves ${this.name} does not answer, or no longer runs it`
    return { status: 503, code: 'not_ready', message: `${problem}; try again later, or ask its owner` }
  }

  onRequestFailed(): void {
    // `ask` has already noted which gateways are down.
  }

  /** Whether the inviting node still accepts connections. */
  async isThere(): Promise<boolean> {
    return (await this.nodes.find(({ isDown }) => !isDown)?.isThere()) ?? false
  }

  /** Moves on to a standby only if a gateway is down. Its refusals, such as a rate limit, are final. */
  async ask(request: ReplicaRequest): Promise<IncomingMessage> {
    for (const node of this.nodes) {
      if (node.isDown) continue
      try {
        const response = await node.ask(request, () => this.#probeAll())
        response.on('error', () => {})
        if (GONE_STATUSES.has(response.statusCode ?? 0)) await node.probe()
        if (!node.isDown) return checkedResponse(node, response)
        response.destroy()
      } catch (error) {
        if (request.signal.aborted) throw error
        this.#probeAll()
        await node.probe()
        if (!node.isDown) throw isRefusal(error as Error) ? invalidInvitation(node) : error
      }
    }
    throw new BackendGoneError(`the node that serves ${this.name} does not answer`)
  }

  /** Presents these invitations, which binds each to this node. Rejects if one is refused, or no gateway answers. */
  async introduce(nodes: InvitingNodes): Promise<void> {
    this.#modelsFetchedAt = performance.now()
    const fetchFrom = async (node: InvitingNode): Promise<void> => {
      const response = await node.ask({ ...MODELS_REQUEST, signal: AbortSignal.timeout(MODELS_TIMEOUT_MS) }, () => {})
      await this.#readModels(checkedResponse(node, response))
    }
    const results = await Promise.allSettled(nodes.map(fetchFrom))
    const errors = results.flatMap((result) => (result.status === 'rejected' ? (result.reason as Error) : []))
    const failure = errors.find(isRefusal) ?? (errors.length === nodes.length ? errors[0] : undefined)
    if (failure !== undefined) throw failure
    // A gateway that is down is probed until it is back, and then binds its invitation too.
    if (errors.length > 0) for (const node of nodes) void node.probe()
  }

  close(): void {
    this.spare.close()
  }

  get #remoteName(): string {
    return this.nodes[0].invitation.service
  }

  /** All at once, so that a request does not wait for one timeout after the other. */
  #probeAll(): void {
    for (const node of this.nodes) void node.probe()
  }

  async #readModels(response: IncomingMessage): Promise<void> {
    const { models, contextLengths } = await modelsIn(response)
    this.#models = [...new Set([this.#remoteName, ...models])]
    this.#contextLengths = contextLengths
  }
}

function invalidInvitation({ invitation }: InvitingNode): BackendRefusedError {
  const message = `the invitation to ${invitation.service} is no longer valid; ask for a new one`
  return new BackendRefusedError({ status: 401, code: 'invalid_api_key', message })
}

function checkedResponse(node: InvitingNode, response: IncomingMessage): IncomingMessage {
  const { service } = node.invitation
  if (response.statusCode === 401) {
    response.resume()
    throw invalidInvitation(node)
  }
  const { location } = response.headers
  if (location?.startsWith(`/${service}/`) === true) response.headers.location = location.slice(service.length + 1)
  return response
}
