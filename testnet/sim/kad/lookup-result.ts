/** The result of a DHT lookup. It counts hops in three ways, because published papers use different definitions. */
export interface LookupResult {
  node: number
  target: number
  /** The tag that was given to `lookup`. */
  tag: number
  /** True if it ended because no peer was left to query; false if it was stopped. */
  complete: boolean
  /** Whether the node went offline during its look-up. */
  gone: boolean
  ms: number
  /** Number of requests that were sent. */
  rpcs: number
  timeouts: number
  /**
   * How many of the k closest known peers did not respond in the final step, which queries all of them at once. Only
   * lookups with the `resiliency` option have that step, so this is 0 for others.
   */
  silent: number
  /** Those unresponsive peers. Available only for a client that tracks its dials. */
  silentPeers?: readonly number[]
  /** The time until the first response from a peer that holds the requested record, or -1 if none does. */
  firstRecordMs: number
  /** The length of the longest chain of responses that led to one of the closest peers. */
  depth: number
  /** The length of the chain that led to the single closest peer. */
  firstDepth: number
  /** The length of the longest chain in the entire lookup, including chains that did not lead to the closest peers. */
  walkDepth: number
  /** The number of rounds. A round ends when `alpha` requests have completed or failed. */
  rounds: number
  /**
   * The closest peers that responded, nearest first. This is not a typed array, because each small typed array would
   * allocate its own buffer.
   */
  found: readonly number[]
}
