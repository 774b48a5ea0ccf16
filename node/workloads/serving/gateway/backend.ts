/** A service's replica and its limits, for both requests and batches. */
import type { IncomingMessage } from 'node:http'
import type { Asked } from '../../base/replicas/connections.ts'
import type { Loaded } from '../../base/replicas/load.ts'

/** A replica as requests see it. */
export interface Backend extends Loaded {
  id: string
  /** Names of its models. Empty if it does not speak OpenAI's API. */
  models: readonly string[]
  ask: (asked: Asked) => Promise<IncomingMessage>
  /** Whether its program still takes connections. */
  isThere: () => Promise<boolean>
  /** Called when it did not answer at all, with the reason. */
  failed: (error: unknown) => void
}

/** How many requests a replica may have at one time. */
export interface Limits {
  /** Also those that wait for it. */
  maxRequests: number
  /** How many of them it gets. */
  parallelRequests: number
}
