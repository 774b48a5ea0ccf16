/**
 * A service of another node that has invited this one. Requests go to that node and not straight to the replicas: only the
 * requester of their jobs may connect to them, and the inviting node counts what each guest uses.
 */
import type * as z from 'zod'
import type { IncomingMessage } from 'node:http'
import type { Invitation } from '../../jobs/invitations/invitation.ts'
import type { SwarmNode } from '../../jobs/node.ts'
import type { Refusal } from '../base/api-errors.ts'
import { type Asked, Connections } from '../base/replicas/connections.ts'
import type { Backend, Limits } from './gateway/backend.ts'
import { Load } from '../base/replicas/load.ts'
import { modelsIn } from '../base/replicas/model-list.ts'
import { Prefixes } from './gateway/prefixes.ts'
import { Spare } from './gateway/spare.ts'
import type { Served } from './gateway/target.ts'
import { FairQueue } from './gateway/fair-queue.ts'
import type { JoinedSchema } from './schema.ts'

/** The other node has its own limits. This one keeps a slow service from filling the memory. */
const MAX_REQUESTS = 1000
/** After this time the other node is asked again which models there are. */
const MODELS_MS = 60_000
const ASK_MODELS_MS = 20_000

/** A service of another node that this node may use. */
export type JoinedView = z.infer<typeof JoinedSchema>

export class Joined implements Served, Backend {
  readonly name: string
  /** The invitation as it was given. */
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
  #askedAt = Number.NEGATIVE_INFINITY

  /** @param name what the service is called on this node */
  constructor(node: Pick<SwarmNode, 'invited'>, name: string, text: string) {
    const invitation = node.invited.read(text)
    this.name = name
    this.text = text
    this.invitation = invitation
    this.load = new Load(() => performance.now())
    this.#models = [invitation.service]
    this.#connections = new Connections(async () => await node.invited.connect(invitation, this.#ended.signal))
  }

  /** The first is the name of the service on the other node, which takes it as a model. */
  get models(): readonly string[] {
    if (performance.now() > this.#askedAt + MODELS_MS) void this.askModels().catch(() => {})
    return this.#models
  }

  /** The name in the invitation, which the user has accepted. */
  isGiven(model: string): boolean {
    return model === this.invitation.service
  }

  get view(): JoinedView {
    const { peer, expiresAt } = this.invitation
    return { name: this.name, peer, models: [...this.models], expiresAt }
  }

  ready(): readonly Backend[] {
    return [this]
  }

  async hold(): Promise<Refusal> {
    return { status: 503, code: 'not_ready', message: `${this.name} cannot be reached` }
  }

  failed(): void {
    // It is the only way to the service, so it is tried again with the next request.
  }

  async isThere(): Promise<boolean> {
    return await this.#connections.isThere()
  }

  async ask(asked: Asked): Promise<IncomingMessage> {
    const { service, key } = this.invitation
    // The other node finds the service by the model too, and calls it by its own name.
    const path = /^\/v1(\/|$)/.test(asked.path) ? asked.path : `/${service}${asked.path}`
    const headers = { ...asked.headers, authorization: `Bearer ${key}` }
    const answer = await this.#connections.ask({ ...asked, path, headers })
    if (answer.statusCode === 401) {
      answer.resume()
      throw new Error(`the invitation to ${service} is no longer valid; ask for a new one`)
    }
    const { location } = answer.headers
    if (location?.startsWith(`/${service}/`) === true) answer.headers.location = location.slice(service.length + 1)
    return answer
  }

  /** Rejects if the other node cannot be reached, or does not let this one in. */
  async askModels(): Promise<void> {
    this.#askedAt = performance.now()
    const signal = AbortSignal.any([this.#ended.signal, AbortSignal.timeout(ASK_MODELS_MS)])
    const headers = { host: 'localhost', accept: 'application/json' }
    const answer = await this.ask({ method: 'GET', path: '/v1/models', headers, body: Buffer.alloc(0), signal })
    const { service } = this.invitation
    this.#models = [service, ...(await modelsIn(answer)).filter((id) => id !== service)]
  }

  close(): void {
    this.#ended.abort(new Error('this node has left the service'))
    this.spare.close()
    this.#connections.close()
  }
}
