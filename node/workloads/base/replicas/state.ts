/** The states of a replica. */
export const ReplicaState = {
  /** Its job is searching for a provider, or being prepared on one. */
  placing: 'placing',
  /** All matching providers are busy. Its job keeps retrying. */
  waiting: 'waiting',
  /** The program is running, but does not respond yet. */
  loading: 'loading',
  ready: 'ready',
  /** It was ready, but now fails its health check. It gets no requests. */
  silent: 'silent',
  /** Draining: it gets no new requests, and stops once those in flight have finished. */
  leaving: 'leaving'
} as const
export type ReplicaState = (typeof ReplicaState)[keyof typeof ReplicaState]
