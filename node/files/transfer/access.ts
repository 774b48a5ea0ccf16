/** Authorization of other peers' requests about a job. */
import type { JobId, PeerId } from '../../../protocol/messages/messages.ts'
import type { TransferRequest } from './wire.ts'

/** Access checks for an attempt of a job. Each comment says on which node the check applies, and who is allowed. */
export interface Access {
  /**
   * On the requester: providers that were selected in the current attempt (with an Award or Commit message) may fetch
   * the working directory's archive.
   */
  mayFetchWork(peer: PeerId, job: JobId, attempt: number, sha256: string): boolean
  /** On the requester: the job's committed members. */
  mayFetchEnv(peer: PeerId, job: JobId, attempt: number): boolean
  /** On a provider: the members of the attempt. They may also fetch the wheels in the lock file. */
  mayFetchLock(peer: PeerId, job: JobId, attempt: number): boolean
  /**
   * On a provider with the lease or its result: the requester, the lead and the job's delegates (members that sign for
   * the requester while it is offline).
   */
  mayFetchBlob(peer: PeerId, job: JobId, attempt: number): boolean
  /** On a provider: the requester. If every member runs a process, also the lead, which merges their logs. */
  mayReadLog(peer: PeerId, job: JobId, attempt: number): boolean
  /** On a provider: the requester. */
  mayFollow(peer: PeerId, job: JobId, attempt: number): boolean
  /** On a provider with a running lease: the requester, which may connect to the programs in it. */
  mayAttach(peer: PeerId, job: JobId, attempt: number): boolean
}

/** The access check for each kind of request. `elsewhere` means that its handler does the authorization. */
const ACCESS_CHECKS: Readonly<Record<TransferRequest['kind'], Exclude<keyof Access, 'mayFetchWork'> | 'elsewhere'>> = {
  env: 'mayFetchEnv',
  stdin: 'mayFetchEnv',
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
  change: 'mayFollow',
  remainder: 'mayFollow',
  dashboard: 'mayAttach',
  port: 'mayAttach',
  shell: 'mayAttach',
  ssh: 'mayAttach',
  // The request carries a ticket signed by the requester, which is checked against the storage's metadata.
  storage: 'elsewhere',
  saved: 'elsewhere',
  // `mayFetchWork` is checked with the archive's digest.
  upload: 'elsewhere',
  patch: 'elsewhere',
  // The key from the service's invitation is checked.
  service: 'elsewhere',
  // Checks whether a provider has leased the same units twice. Its content is signed, and the response reveals nothing
  // about this node's own jobs.
  promise: 'elsewhere',
  // A peer can delete only its own data.
  forget: 'elsewhere',
  volumes: 'elsewhere',
  // A benchmark request. The provider's own rules decide.
  measure: 'elsewhere'
}

/** Whether this peer is authorized to make the request. */
export function isAllowed(access: Access, { kind, job, attempt }: TransferRequest, from: PeerId): boolean {
  const check = ACCESS_CHECKS[kind]
  return check === 'elsewhere' || access[check](from, job, attempt)
}
