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
import type { Backend, Limits } from './gateway/backend.ts'
import { Load } from '../base/replicas/load.ts'
import { type ContextLengths, modelsIn } from '../base/replicas/model-list.ts'
import { Prefixes } from './gateway/prefixes.ts'
import { Spare } from './gateway/spare.ts'
import type { Served } from './gateway/target.ts'
import { FairQueue } from './gateway/fair-queue.ts'
import { type InvitingNode, MODELS_REQUEST } from './inviting-node.ts'
import type { JoinedSchema } from './schema.ts'

/** The inviting node has its own limits. This limit only keeps a slow service from exhausting local memory. */
const MAX_REQUESTS = 1000
/** How long the model list is cached. */
const MODELS_TTL_MS = 60_000
const MODELS_TIMEOUT_MS = 20_000
/** While a standby gets the requests, the gateways before it are probed this often. */
const RETURN_EVERY_MS = 5_000

/** A service of another node that this node may use. */
export type JoinedView = z.infer<typeof JoinedSchema>

export type InvitingNodes = readonly [InvitingNode, ...InvitingNode[]]

/** Acts as both the service and its only replica, which stands for the inviting nodes. */
export class JoinedService implements Served, Backend {
  readonly name: string
  /** In order of preference. Their owner closes them. */
  nodes: InvitingNodes
  readonly id = 'inviting-node'
  readonly prefixes = new Prefixes()
  readonly queue = new FairQueue()
  readonly limits = (): Limits => ({ maxRequests: MAX_REQUESTS, parallelRequests: MAX_REQUESTS })
  readonly spare = new Spare(this.limits)
  readonly load = new Load(() => performance.now())
  #models: string[]
  #contextLengths: ContextLengths = {}
  #modelsFetchedAt = Number.NEGATIVE_INFINITY

  /** @param name the service's local name */
  constructor(name: string, nodes: InvitingNodes) {
    this.name = name
    this.nodes = nodes
    this.#models = [this.#remoteName]
  }

  /** The first entry is the service's name on the inviting node, which accepts it as a model name. */
  get models(): readonly string[] {
    if (performance.now() > this.#modelsFetchedAt + MODELS_TTL_MS) {
      this.#modelsFetchedAt = performance.now()
      void this.#refreshModels().catch(() => {})
    }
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

  /** The first gateway that is not known to be down. Those before it are probed, so that requests return to them. */
  choose(): InvitingNode | undefined {
    for (const node of this.nodes) {
      if (!node.isDown) return node
      if (performance.now() - node.probedAt >= RETURN_EVERY_MS) void node.probe()
    }
    return undefined
  }

  ready(): readonly Backend[] {
    return [this]
  }

  /** Called if no replica is ready. A joined service cannot start one, so the request fails. */
  async hold(): Promise<Refusal> {
    return { status: 503, code: 'not_ready', message: `${this.name} cannot be reached` }
  }

  onRequestFailed(): void {
    // `ask` has already noted which gateways are down.
  }

  /** Whether the inviting node still accepts connections. */
  async isThere(): Promise<boolean> {
    return (await this.choose()?.isThere()) ?? false
  }

  /** Moves on to a standby only if a gateway is down. Its refusals, such as a rate limit, are final. */
  async ask(request: ReplicaRequest): Promise<IncomingMessage> {
    const chosen = this.choose()
    if (chosen === undefined) this.#probeAll()
    for (const node of this.nodes.slice(chosen === undefined ? 0 : this.nodes.indexOf(chosen))) {
      if (node.isDown) await node.probe()
      if (node.isDown) continue
      try {
        return checkedResponse(node, await node.ask(request, () => this.#probeAll()))
      } catch (error) {
        if (request.signal.aborted) throw error
        this.#probeAll()
        await node.probe()
        if (!node.isDown) throw error
      }
    }
    throw new Error(`the node that serves ${this.name} does not answer; try again later, or ask its owner`)
  }

  /**
   * Presents the invitations of these nodes, which binds each to this node. Rejects if none accepts its invitation.
   */
  async introduce(nodes: InvitingNodes): Promise<void> {
    this.#modelsFetchedAt = performance.now()
    const fetchFrom = async (node: InvitingNode): Promise<void> => {
      const response = await node.ask({ ...MODELS_REQUEST, signal: AbortSignal.timeout(MODELS_TIMEOUT_MS) }, () => {})
      await this.#readModels(checkedResponse(node, response))
    }
    await Promise.any(nodes.map(fetchFrom)).catch(({ errors }: AggregateError) => {
      throw errors[0]
    })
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

  async #refreshModels(): Promise<void> {
    await this.#readModels(await this.ask({ ...MODELS_REQUEST, signal: AbortSignal.timeout(MODELS_TIMEOUT_MS) }))
  }

  async #readModels(response: IncomingMessage): Promise<void> {
    const { models, contextLengths } = await modelsIn(response)
    this.#models = [...new Set([this.#remoteName, ...models])]
    this.#contextLengths = contextLengths
  }
}

function checkedResponse({ invitation: { service } }: InvitingNode, response: IncomingMessage): IncomingMessage {
  if (response.statusCode === 401) {
    response.resume()
    throw new Error(`the invitation to ${service} is no longer valid; ask for a new one`)
  }
  const { location } = response.headers
  if (location?.startsWith(`/${service}/`) === true) response.headers.location = location.slice(service.length + 1)
  return response
}
