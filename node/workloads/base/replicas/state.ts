/** The states of a replica. */
export const ReplicaState = {
  /** Its job looks for a provider, or is being prepared there. */
  placing: 'placing',
  /** All providers that fit are busy. Its job asks them again and again. */
  waiting: 'waiting',
  /** The program runs and does not answer yet. */
  loading: 'loading',
  ready: 'ready',
  /** It was ready, and does not answer its health check. It gets no requests. */
  silent: 'silent',
  /** It gets no new requests, and ends when it has answered those that it has. */
  leaving: 'leaving'
} as const
export type ReplicaState = (typeof ReplicaState)[keyof typeof ReplicaState]
