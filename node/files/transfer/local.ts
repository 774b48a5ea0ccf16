/** A node's local resources for its own jobs and for the leases on its machine. Peers request them over streams. */
import type { Duplex } from 'node:stream'
import type { Blob, Digest, JobId, PeerId } from '../../../protocol/messages/messages.ts'
import type { UsageFeed } from '../../core/usage/feed.ts'
import type { KeptResult } from '../data/kept-result.ts'
import type { SetProgress } from '../data/progress.ts'
import type { DeletionScope, SignedDeletion } from './deletion.ts'
import type { StoredVolume } from '../stored-volume.ts'
import { TransferError, TransferErrorCode } from './errors.ts'
import type { JobInput } from './job-input.ts'
import type { LiveLog } from '../logs/live-log.ts'
import type { PairFeed } from './pair-feed.ts'
import type { Sender } from './upload/difference.ts'
import type { RequesterHubRequest, KeepRequest, UploadRequest } from './wire.ts'

export interface LocalResources {
  /** Path of a blob in this node's store. */
  blob(sha256: string): string | undefined
  /** Serves the archives of this node's jobs. Absent only in tests. */
  uploader?: {
    assemble: (job: JobId, sha256: Digest) => Promise<void>
    senderOf: (request: UploadRequest) => Promise<Sender | undefined>
  }
  /** The environment variables for one of this node's jobs. */
  env(job: JobId, member: PeerId): Promise<Record<string, string>>
  /** The standard input of one of this node's jobs. Absent only in tests. */
  input?: (job: JobId) => Pick<JobInput, 'read'>
  /** The log of a program on this node, growing or complete. */
  liveLog(job: JobId, attempt: number): LiveLog | undefined
  /** Stores the result of a lease for a later job. */
  keep(request: KeepRequest): Promise<KeptResult>
  /** Deletes a job that `from` requested. Absent until the node has started. */
  forget?: (scope: DeletionScope, from: PeerId) => Promise<SignedDeletion>
  /** Lists the volumes of `from`, or removes one. Absent until the node has started. */
  volumes?: (from: PeerId, remove: string | undefined) => Promise<StoredVolume[]>
  /** Handles model hub requests from members of this node's jobs. Absent only in tests. */
  hub?: { answer(job: JobId, request: RequesterHubRequest): Promise<unknown> }
  /** A lease that is being prepared or is running here. */
  lease(job: JobId, attempt: number): LocalLease | undefined
}

/** The parts of a lease that peers can request. */
export interface LocalLease {
  readonly program: { readonly log: LiveLog | undefined; say?: (line: string) => Promise<void> }
  /** The network paths from this member to the others. */
  readonly paths: PairFeed
  /** Its GPU, CPU and memory usage. */
  readonly usage: { readonly feed: UsageFeed; idleMs?: () => number; isTransferring?: () => boolean }
  /** Its datasets. Absent on a node that cannot fetch any. */
  readonly data?: { progress(): SetProgress[] }
  readonly environment: {
    /** The lock file that the lead resolved the requirements to, once it is known. */
    readonly lock: Promise<string>
    /** A wheel on this disk that the environment needs. */
    wheel(digest: Digest): Promise<(Blob & { file: string }) | undefined>
  }
  /** Starts Ray's dashboard if necessary, and connects to it. Every request needs the headers. */
  readonly ray: { dashboard(): Promise<{ socket: Duplex; headers: Record<string, string> }> }
  /** Connects to a new shell or to the SSH server in the sandbox. */
  readonly attachments: { open(program: 'shell' | 'ssh', caller: AbortSignal): Promise<Duplex> }
  /** Connects to a port inside the lease's network. Waits briefly if the program is not listening yet. */
  readonly ports: { connect(port: number, caller: AbortSignal): Promise<Duplex> }
}

/** @throws TransferError if the lease is not here */
export function requireLocalLease(local: Pick<LocalResources, 'lease'>, job: JobId, attempt: number): LocalLease {
  const lease = local.lease(job, attempt)
  if (lease === undefined) throw new TransferError(TransferErrorCode.gone, `${job}/${attempt} is not running here`)
  return lease
}

export function localInput(local: Pick<LocalResources, 'input'>, job: JobId): Pick<JobInput, 'read'> {
  if (local.input === undefined) throw new TransferError(TransferErrorCode.gone, `the input of ${job} is not here`)
  return local.input(job)
}

/** @throws TransferError, with `busy` if the requester should retry */
export async function forgetLocalJob(
  local: Pick<LocalResources, 'forget'>,
  scope: DeletionScope,
  from: PeerId
): Promise<SignedDeletion> {
  if (local.forget === undefined) throw new TransferError(TransferErrorCode.busy, 'the node is starting')
  return await local.forget(scope, from)
}
