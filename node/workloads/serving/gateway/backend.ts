/** A service's replica and its limits, for both requests and batches. */
import type { IncomingMessage } from 'node:http'
import type { Refusal } from '../../base/api-errors.ts'
import type { ReplicaRequest } from '../../base/replicas/connections.ts'
import type { HasLoad } from '../../base/replicas/load.ts'
import type { LlamaCpp } from '../../base/replicas/model-list.ts'

/** A replica as the load balancer sees it. */
export interface Backend extends HasLoad {
  id: string
  /** The names of its models. Empty if it is not OpenAI-compatible. */
  models: readonly string[]
  /** Set if its model list says that it runs llama.cpp. */
  llamaCpp?: LlamaCpp | undefined
  /** Sends a request to the replica. */
  ask: (request: ReplicaRequest) => Promise<IncomingMessage>
  /** Whether its server still accepts connections. */
  isThere: () => Promise<boolean>
  /** Called with the error when a request got no response. */
  onRequestFailed: (error: unknown) => void
}

/** A backend has withdrawn from its service's `ready`, so the request continues as if it had never been there. */
export class BackendGoneError extends Error {}

/** A backend does not accept this node, and the client gets this refusal. */
export class BackendRefusedError extends Error {
  readonly refusal: Refusal

  constructor(refusal: Refusal) {
    super(refusal.message)
    this.refusal = refusal
  }
}

/** Concurrency limits per replica. */
export interface Limits {
  /** The maximum number of requests, including queued ones. */
  maxRequests: number
  /** How many of those are sent to the replica concurrently. */
  parallelRequests: number
}
