/** Which peer may ask this node for what of a job. */
import type { JobId, PeerId } from '../../../protocol/messages/messages.ts'
import type { TransferRequest } from './wire.ts'

/**
 * Whether a peer may have something of an attempt. "Own job" is one that this node requested, "lease here" one that it
 * provides for.
 */
export interface Access {
  /** Own job: the archive, for providers with an award or commitment in the current attempt. */
  mayFetchWork(peer: PeerId, job: JobId, attempt: number, sha256: string): boolean
  /** Own job: its committed members. */
  mayFetchEnv(peer: PeerId, job: JobId, attempt: number): boolean
  /** Lease here: the members of the attempt. They may also have the wheels that the lock names. */
  mayFetchLock(peer: PeerId, job: JobId, attempt: number): boolean
  /** Lease here, or a result kept here: its requester, its lead, its delegates. */
  mayFetchBlob(peer: PeerId, job: JobId, attempt: number): boolean
  /** Lease here: its requester. With a process on each member also the lead, which merges their logs. */
  mayReadLog(peer: PeerId, job: JobId, attempt: number): boolean
  /** Lease here: its requester. */
  mayFollow(peer: PeerId, job: JobId, attempt: number): boolean
  /** Running lease here: its requester, who may connect to what runs in it. */
  mayAttach(peer: PeerId, job: JobId, attempt: number): boolean
}

/** What decides whether a request may be answered. */
const RIGHTS: Readonly<Record<TransferRequest['kind'], Exclude<keyof Access, 'mayFetchWork'> | 'elsewhere'>> = {
  env: 'mayFetchEnv',
  hub: 'mayFetchEnv',
  ticket: 'mayFetchEnv',
  lock: 'mayFetchLock',
  log: 'mayReadLog',
  keep: 'mayFollow',
  bucket: 'mayFollow',
  spans: 'mayFollow',
  data: 'mayFollow',
  paths: 'mayFollow',
  usage: 'mayFollow',
  dashboard: 'mayAttach',
  port: 'mayAttach',
  shell: 'mayAttach',
  ssh: 'mayAttach',
  // The request carries a ticket of its requester, which is checked against the storage's note.
  storage: 'elsewhere',
  saved: 'elsewhere',
  // `mayFetchWork` is checked with the archive's digest.
  upload: 'elsewhere',
  patch: 'elsewhere',
  // The key of the invitation is checked.
  service: 'elsewhere',
  // What it brings is signed, and the answer says nothing of this node's own jobs.
  promise: 'elsewhere',
  // Only what the asking peer has brought is deleted.
  forget: 'elsewhere',
  volumes: 'elsewhere',
  // The provider's own rules decide.
  measure: 'elsewhere'
}

/** Whether a request may be answered, as far as that depends on who asks. */
export function isAllowed(access: Access, { kind, job, attempt }: TransferRequest, from: PeerId): boolean {
  const right = RIGHTS[kind]
  return right === 'elsewhere' || access[right](from, job, attempt)
}
