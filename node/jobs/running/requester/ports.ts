/** Connects a requester to its running jobs: to ports in them, and to shells and SSH servers in their sandboxes. */
import { randomUUID } from 'node:crypto'
import { type Duplex, duplexPair } from 'node:stream'
import { setTimeout as delay } from 'node:timers/promises'
import type { JobId } from '../../../../protocol/messages/messages.ts'
import { NodeError, NodeErrorCode } from '../../../core/errors.ts'
import { INPUT_CHUNK_BYTES } from '../../../files/transfer/job-input.ts'
import type { JobFiles } from '../../../files/transfer/job-files.ts'
import type { EmitTo } from '../../../network/interpreter/world.ts'
import {
  type Attachment,
  type AttachTarget,
  type JobMember,
  JobPhase,
  type JobView,
  type PortTarget
} from '../../job.ts'
import type { TransferClient } from '../../../files/transfer/client.ts'
import { TransferError, TransferErrorCode } from '../../../files/transfer/errors.ts'
import { byRank, isReturned } from '../../../../protocol/messages/roster.ts'

/** How long a connection waits for a restarting job or an unreachable provider. */
const WAIT_MS = 20_000
const RETRY_MS = 500
/** Bounds the set of logged ports. When it is full it is cleared, so some ports are logged again. */
const MAX_LOGGED = 1000

/** The dependencies of `JobPorts`. */
export interface PortsOptions {
  /** Resolves once the job reaches the running phase or a later one. */
  untilRunning: (job: JobId, signal: AbortSignal) => Promise<JobView>
  client: Pick<TransferClient, 'port'>
  emit: EmitTo
}

export class JobPorts {
  #options: PortsOptions
  #logged = new Set<string>()

  constructor(options: PortsOptions) {
    this.#options = options
  }

  /** See `SwarmNode.openPort`. */
  async open(job: JobId, { port, rank, signal: callerSignal, waitMs = WAIT_MS }: PortTarget): Promise<Duplex> {
    const timeout = AbortSignal.timeout(waitMs)
    const signal = callerSignal === undefined ? timeout : AbortSignal.any([callerSignal, timeout])
    for (;;) {
      const view = await this.#options.untilRunning(job, signal).catch((error: unknown) => {
        callerSignal?.throwIfAborted()
        throw timeout.aborted ? new NodeError(NodeErrorCode.jobNotRunning, `job ${job} is not running yet`) : error
      })
      const member = memberAt(view, rank)
      try {
        const socket = await this.#options.client.port(member.peer, job, view.attempt, port, signal)
        this.#logOnce(view, member, port)
        return socket
      } catch (error) {
        callerSignal?.throwIfAborted()
        const problem = permanentError(error, port, member)
        if (problem !== undefined) throw problem
        await delay(RETRY_MS, undefined, { signal }).catch(() => {})
        callerSignal?.throwIfAborted()
        if (timeout.aborted) throw unreachableError(error, member)
      }
    }
  }

  /** Logs only the first connection to each port, since a browser opens many. */
  #logOnce({ job, attempt }: JobView, { peer }: JobMember, port: number): void {
    const key = `${job}/${attempt} ${peer} ${port}`
    if (this.#logged.has(key)) return
    if (this.#logged.size >= MAX_LOGGED) this.#logged.clear()
    this.#logged.add(key)
    this.#options.emit({ event: 'port:opened', job, attempt, peer, port })
  }
}

/**
 * Returns the member with this rank, or by default the lead (the role `driver`). The view lists members in the order of
 * the job's Commit message, which defines the ranks.
 */
export function memberAt({ job, phase, members }: JobView, rank: number | undefined): JobMember {
  if (phase !== JobPhase.running) {
    const hint = phase === JobPhase.ended ? `: download its files with \`swarm job result ${job}\`` : ''
    throw new NodeError(NodeErrorCode.jobNotRunning, `job ${job} is not running (it is ${phase})${hint}`)
  }
  const member = rank === undefined ? members.find(({ roles }) => roles.includes('driver')) : byRank(members)[rank]
  if (member === undefined) {
    const ranks =
      members.length === 1 ? 'one provider, whose rank is 0' : `the ranks 0 to ${byRank(members).length - 1}`
    throw new NodeError(NodeErrorCode.noPort, `job ${job} has no rank ${rank}: it runs with ${ranks}`)
  }
  if (member.lost !== undefined)
    throw new NodeError(
      NodeErrorCode.noPort,
      `${member.name} was ${isReturned(member.lost) ? 'returned' : 'lost'}, and job ${job} continues without it`
    )
  return member
}

/** The error for the caller, or undefined if a retry may help. */
function permanentError(error: unknown, port: number, { name }: JobMember): NodeError | undefined {
  const isNotListening = error instanceof TransferError && error.code === TransferErrorCode.gone
  const reason = isNotListening
    ? `nothing is listening on port ${port} of the job on ${name}; start your server there and try again`
    : explainRefusal(error, name)
  return reason === undefined ? undefined : new NodeError(NodeErrorCode.noPort, reason, { cause: error })
}

function unreachableError(error: unknown, { name }: JobMember): NodeError {
  const message = `no connection to ${name}: ${error instanceof Error ? error.message : String(error)}`
  return new NodeError(NodeErrorCode.noPort, message, { cause: error })
}

/** See `SwarmNode.attach`. Logs one event on open and one on close. */
export async function attachTo(
  view: JobView,
  { program, rank, signal = new AbortController().signal }: AttachTarget,
  { client, files, emit }: { client: Pick<TransferClient, 'attach'>; files: Pick<JobFiles, 'input'>; emit: EmitTo }
): Promise<Attachment> {
  const { job, attempt } = view
  if (program === 'stdin') {
    if (view.phase === JobPhase.ended) throw new NodeError(NodeErrorCode.notAttached, `job ${job} has ended`)
    const [connection, inner] = duplexPair({ highWaterMark: INPUT_CHUNK_BYTES })
    files.input(job).receive(inner)
    // The sides of a pair do not close each other.
    connection.once('close', () => inner.push(null))
    inner.once('close', () => connection.destroy())
    return { connection, provider: '' }
  }
  const { peer, name: provider } = memberAt(view, rank)
  const connection = await client.attach(peer, job, attempt, program, signal).catch((cause: unknown) => {
    throw new NodeError(NodeErrorCode.notAttached, whyNotAttached(cause, job, provider), { cause })
  })
  const openedAt = performance.now()
  const id = randomUUID().slice(0, 8)
  emit({ event: 'attach:opened', job, attempt, peer, program, id })
  connection.once('close', () => {
    emit({ event: 'attach:closed', job, attempt, peer, program, id, ms: Math.round(performance.now() - openedAt) })
  })
  return { connection, provider }
}

function whyNotAttached(error: unknown, job: string, name: string): string {
  const refusal = explainRefusal(error, name)
  if (refusal !== undefined) return refusal
  const { code, message } = error instanceof TransferError ? error : { code: undefined, message: String(error) }
  return code === TransferErrorCode.gone || code === TransferErrorCode.refused
    ? `job ${job} is no longer running on ${name}`
    : `no connection to job ${job} on ${name}: ${message}`
}

/** The message for a permanent refusal, or undefined for any other error. */
export function explainRefusal(error: unknown, provider: string): string | undefined {
  if (!(error instanceof TransferError)) return undefined
  switch (error.code) {
    case TransferErrorCode.noAttach:
      return `${provider} does not allow attaching to running jobs: its owner disabled it (--no-attach)`
    case TransferErrorCode.busy:
      return `${provider} accepts no more connections to its jobs; close some`
    default:
      return undefined
  }
}
