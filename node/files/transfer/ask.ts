/** Sends requests to another node over a `/swarm/job/1.0.0` stream. `server.ts` handles them. */
import { addAbortListener } from 'node:events'
import { setTimeout as delay } from 'node:timers/promises'
import type { Stream } from '@libp2p/interface'
import { MAX_PHASE_TIMEOUT_MS } from '../../../protocol/limits.ts'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import { TransferError, TransferErrorCode } from './errors.ts'
import { parseTransferResponse, MAX_JSON_BYTES, sendLine, StreamReader, type TransferRequest } from './wire.ts'

/** The stream is aborted if the other node sends nothing for this long. */
const IDLE_TIMEOUT_MS = 20_000
/**
 * Requests that the other node answers only after work of its own, which takes long on a busy machine: it starts Ray or
 * a program, reads a whole archive, or deletes files. They get as long as a phase of a job. A node that is gone is
 * noticed much earlier, when its connection closes.
 */
const SLOW_KINDS: ReadonlyArray<TransferRequest['kind']> = [
  'dashboard',
  'shell',
  'ssh',
  'upload',
  'patch',
  'forget',
  'remainder'
]
/** The initial and maximum delay when polling for something that is not ready. */
const INITIAL_POLL_MS = 50
const MAX_POLL_MS = 1_000

/** The part of the network layer that opens streams. */
export interface Dialler {
  openStream(to: PeerId, signal?: AbortSignal): Promise<Stream>
  readonly outdated?: ReadonlyMap<PeerId, string>
}

/** A response whose body has not been read yet. */
export interface TransferResponse {
  reader: StreamReader
  sizeBytes: number
  headers: Record<string, string>
}

/** An outdated peer may only use a service, such as the report of its version, and have a finished result stored. */
export function needsCurrentPeer({ kind }: TransferRequest): boolean {
  return kind !== 'service' && kind !== 'keep'
}

/** Sends a request and waits for the first line of its response. Rejects with `TransferError` if the node refuses. */
export async function sendTransferRequest(
  network: Dialler,
  to: PeerId,
  request: TransferRequest,
  signal: AbortSignal
): Promise<TransferResponse> {
  const stream = await network.openStream(to, signal)
  using _ = guardStream(stream, signal, SLOW_KINDS.includes(request.kind) ? MAX_PHASE_TIMEOUT_MS : IDLE_TIMEOUT_MS)
  try {
    if (needsCurrentPeer(request) && network.outdated?.has(to) === true) throw new Error(`${to} needs \`swarm update\``)
    await sendLine(stream, request)
    const reader = new StreamReader(stream)
    const response = parseTransferResponse(await reader.json())
    if (!response.ok) throw new TransferError(response.code, `${to} answers: ${response.message}`)
    return { reader, sizeBytes: response.sizeBytes, headers: response.headers ?? {} }
  } catch (error) {
    stream.abort(error as Error)
    throw error
  }
}

/** Sends a request and parses its JSON response. */
export async function requestTransferJson(
  network: Dialler,
  to: PeerId,
  request: TransferRequest,
  signal: AbortSignal,
  maxBytes = MAX_JSON_BYTES
): Promise<unknown> {
  const response = await sendTransferRequest(network, to, request, signal)
  if (response.sizeBytes > maxBytes) {
    const error = new TransferError(
      TransferErrorCode.tooLarge,
      `the answer to ${request.kind} has ${response.sizeBytes} bytes, and ${maxBytes} at most are read`
    )
    response.reader.stream.abort(error)
    throw error
  }
  return JSON.parse(Buffer.concat(await Array.fromAsync(readTransferBody(response, signal))).toString('utf8'))
}

/**
 * Polls until the request succeeds. Rejects with the first error for which `isNotReady` is false, or the signal's
 * reason.
 */
export async function pollUntilReady<T>(
  request: () => Promise<T>,
  isNotReady: (error: unknown) => boolean,
  signal: AbortSignal
): Promise<T> {
  for (let pauseMs = INITIAL_POLL_MS; ; pauseMs = Math.min(MAX_POLL_MS, pauseMs * 2)) {
    try {
      return await request()
    } catch (error) {
      signal.throwIfAborted()
      if (!isNotReady(error)) throw error
    }
    await delay(pauseMs, undefined, { signal })
  }
}

/** Yields a response body as it arrives. Throws a `TransferError` with the code `cut` if it is truncated. */
export async function* readTransferBody(
  { reader, sizeBytes }: TransferResponse,
  signal: AbortSignal
): AsyncGenerator<Uint8Array> {
  const { stream } = reader
  using watchdog = guardStream(stream, signal)
  let remainingBytes = sizeBytes
  try {
    while (remainingBytes > 0) {
      const bytes = await reader.read()
      if (bytes === undefined)
        throw new TransferError(TransferErrorCode.cut, `cut ${remainingBytes} bytes before the end`)
      watchdog.refresh()
      remainingBytes -= bytes.length
      yield bytes
    }
    stream.close().catch(() => {})
  } finally {
    if (remainingBytes > 0) stream.abort(new Error('not wanted'))
  }
}

/**
 * Aborts a stream, and so its reader, when the signal aborts or after the idle timeout. `refresh` resets the timeout.
 */
export function guardStream(
  stream: Stream,
  signal: AbortSignal,
  timeoutMs = IDLE_TIMEOUT_MS
): Disposable & { refresh: () => void } {
  const abortListener = addAbortListener(signal, () => stream.abort(new Error('no longer wanted')))
  const onIdleTimeout = (): void =>
    stream.abort(new TransferError(TransferErrorCode.cut, `no data received for ${timeoutMs / 1000} s`))
  const timer = setTimeout(onIdleTimeout, timeoutMs)
  return {
    refresh: () => void timer.refresh(),
    [Symbol.dispose]() {
      clearTimeout(timer)
      abortListener[Symbol.dispose]()
    }
  }
}
