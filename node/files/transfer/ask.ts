/** Asks another node for something over a stream of `/swarm/job/1.0.0`. `server.ts` answers. */
import { addAbortListener } from 'node:events'
import { setTimeout as delay } from 'node:timers/promises'
import type { Stream } from '@libp2p/interface'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import { TransferError, TransferErrorCode } from './errors.ts'
import { checkAnswer, MAX_JSON_BYTES, sendLine, StreamReader, type TransferRequest } from './wire.ts'

/** A node that sends nothing for this long is given up. */
const STALL_MS = 20_000
/** Pauses between two requests for something that is not ready. They are short at first. */
const PAUSE_MS = 50
const MAX_PAUSE_MS = 1_000

/** What this file needs of the network. */
export interface Dialler {
  openStream(to: PeerId, signal?: AbortSignal): Promise<Stream>
}

/** An answer whose bytes are still to be read. */
export interface Answer {
  reader: StreamReader
  sizeBytes: number
  headers: Record<string, string>
}

/** Sends a request and waits for the first line of its answer. Rejects with `TransferError` if the node refuses. */
export async function ask(
  network: Dialler,
  to: PeerId,
  request: TransferRequest,
  signal: AbortSignal
): Promise<Answer> {
  const stream = await network.openStream(to, signal)
  using _ = guard(stream, signal)
  try {
    await sendLine(stream, request)
    const reader = new StreamReader(stream)
    const answer = checkAnswer(await reader.json())
    if (!answer.ok) throw new TransferError(answer.code, `${to} answers: ${answer.message}`)
    return { reader, sizeBytes: answer.sizeBytes, headers: answer.headers ?? {} }
  } catch (error) {
    stream.abort(error as Error)
    throw error
  }
}

/** Asks for something that comes as JSON. */
export async function askJson(
  network: Dialler,
  to: PeerId,
  request: TransferRequest,
  signal: AbortSignal,
  maxBytes = MAX_JSON_BYTES
): Promise<unknown> {
  const answer = await ask(network, to, request, signal)
  if (answer.sizeBytes > maxBytes) {
    const error = new TransferError(
      TransferErrorCode.tooLarge,
      `the answer to ${request.kind} has ${answer.sizeBytes} bytes, and ${maxBytes} at most are read`
    )
    answer.reader.stream.abort(error)
    throw error
  }
  return JSON.parse(Buffer.concat(await Array.fromAsync(readAnswer(answer, signal))).toString('utf8'))
}

/** Asks until the answer is ready. Rejects with the first error that is not `isLater`, or the signal's reason. */
export async function askUntilReady<T>(
  request: () => Promise<T>,
  isLater: (error: unknown) => boolean,
  signal: AbortSignal
): Promise<T> {
  for (let pauseMs = PAUSE_MS; ; pauseMs = Math.min(MAX_PAUSE_MS, pauseMs * 2)) {
    try {
      return await request()
    } catch (error) {
      signal.throwIfAborted()
      if (!isLater(error)) throw error
    }
    await delay(pauseMs, undefined, { signal })
  }
}

/** The bytes of an answer as they arrive. Throws `cut` if they end too early. */
export async function* readAnswer({ reader, sizeBytes }: Answer, signal: AbortSignal): AsyncGenerator<Uint8Array> {
  const { stream } = reader
  using watch = guard(stream, signal)
  let left = sizeBytes
  try {
    while (left > 0) {
      const bytes = await reader.read()
      if (bytes === undefined) throw new TransferError(TransferErrorCode.cut, `cut ${left} bytes before the end`)
      watch.refresh()
      left -= bytes.length
      yield bytes
    }
    stream.close().catch(() => {})
  } finally {
    if (left > 0) stream.abort(new Error('not wanted'))
  }
}

/** Aborts a stream, and so whoever reads it, once the signal aborts or nothing has come for too long. */
export function guard(stream: Stream, signal: AbortSignal): Disposable & { refresh: () => void } {
  const listening = addAbortListener(signal, () => stream.abort(new Error('no longer wanted')))
  const onSilence = (): void =>
    stream.abort(new TransferError(TransferErrorCode.cut, `no data received for ${STALL_MS / 1000} s`))
  const timer = setTimeout(onSilence, STALL_MS)
  return {
    refresh: () => void timer.refresh(),
    [Symbol.dispose]() {
      clearTimeout(timer)
      listening[Symbol.dispose]()
    }
  }
}
