/** Helpers for streaming responses. Errors after the client has disconnected are not reported as faults of the node. */
import type { Context } from 'hono'
import { type SSEStreamingApi, stream, streamSSE } from 'hono/streaming'
import type { StreamingApi } from 'hono/utils/stream'
import type { ApiContext } from '../context.ts'

type FaultReporter = Pick<ApiContext, 'onFault'>

/** @param disconnected aborted when the client disconnects */
export function streamed(
  { onFault }: FaultReporter,
  c: Context,
  parts: AsyncIterable<string | Uint8Array>,
  disconnected: AbortController
): Response {
  const send = async (out: StreamingApi): Promise<void> => {
    out.onAbort(() => disconnected.abort())
    for await (const part of parts) {
      if (disconnected.signal.aborted) return
      await out.write(part)
    }
  }
  return stream(c, send, async (error) => (disconnected.signal.aborted ? undefined : onFault(error)))
}

/** Like `streamed`, but sends server-sent events. @param nameOf returns an event's name */
export function streamedEvents<Event>(
  { onFault }: FaultReporter,
  c: Context,
  events: AsyncIterable<Event>,
  nameOf: (event: Event) => string,
  disconnected: AbortController
): Response {
  const send = async (out: SSEStreamingApi): Promise<void> => {
    out.onAbort(() => disconnected.abort())
    for await (const event of events) await out.writeSSE({ event: nameOf(event), data: JSON.stringify(event) })
  }
  return streamSSE(c, send, async (error) => (disconnected.signal.aborted ? undefined : onFault(error)))
}
