/** Follows a job until it ends, streaming its events and log to callbacks. */
import { Readable } from 'node:stream'
import { setTimeout as delay } from 'node:timers/promises'
import { responseJson, type ApiClient, responseBytes, NodeAnswerError, serverEvents } from '../../../http/client.ts'
import { NodeUnreachableError } from '../../../http/unix-fetch.ts'
import type { LogEvent } from '../../../../core/events/events.ts'
import type { JobView } from '../../../../jobs/job.ts'
import { internalError } from '../../../command/errors.ts'
import type { LogPrinter } from '../../../job-text/labels.ts'
import { isUnreachableError, waitUnlessOverdue } from '../../../connection/unreachable.ts'

export interface FollowOptions {
  client: ApiClient
  job: string
  /** Only events from this time on are delivered. Pass the submission time to get them all. */
  sinceAt: number
  signal: AbortSignal
  /** Called for each event, in order. `over` aborts when the job has ended or the user has detached. */
  onEvent: (event: LogEvent, view: JobView, over: AbortSignal) => Promise<void> | void
  /** Called each time the job's state is fetched. */
  onView: (view: JobView) => void
  /** Receives the log. If undefined, the log is not fetched. */
  log: LogPrinter | undefined
  /** Whether to keep the markers that delimit stderr in the log. */
  marks?: boolean
  /** Called if the job has been unreachable for too long. Following continues unless it throws. */
  onOverdue?: (error: Error) => Promise<void>
}

/**
 * The end of the log may arrive shortly after the event that the program has ended, so that event is delayed by up to
 * this long.
 */
const LOG_TAIL_MS = 1500

/**
 * How long to wait for the last live events after the job has ended. Any still missing are read from the node's event
 * log.
 */
const EVENT_TAIL_MS = 2000

/**
 * How long a running job's log waits for earlier events to be replayed. They may never arrive: the node replays only
 * recent events, and none from before a restart.
 */
const REPLAY_MS = 500

const MAX_QUEUED_EVENTS = 1000

/** The cached job state is refetched if it is older than this, for example after a prompt. */
const MAX_VIEW_AGE_MS = 100

const pause = (ms: number, signal: AbortSignal): Promise<void> => delay(ms, undefined, { signal }).catch(() => {})

/**
 * Skipped events: timing spans, and this node's events as the job's provider. Refetching the job for each would delay
 * its log.
 */
const SKIPPED_EVENTS = /^(span$|(gang|head|hold|lease|program|work):)/

/** Events that come after the last line of the program's log. */
const AFTER_LOG = new Set(['job:held', 'job:finishing', 'job:result', 'job:ended'])

/**
 * Resolves with the job's final state.
 * @throws CliError if the node stops. The job keeps running on its providers.
 */
export async function followJob(options: FollowOptions): Promise<JobView> {
  const { client, job, signal } = options
  const param = { job }
  const finished = new AbortController()
  const activeSignal = AbortSignal.any([signal, finished.signal])
  let lastEvent: LogEvent | undefined
  let logCopy: Promise<void> | undefined
  let attempt = 1
  const readView = async (): Promise<JobView> => {
    const view = await responseJson(client.jobs[':job'].$get({ param }))
    attempt = view.attempt
    options.onView(view)
    return view
  }
  const followLog = (): void => {
    logCopy ??= copyLog(options, activeSignal, async () => {
      // Refetch the job before each write, since no event marks where a later attempt's log begins.
      if (attempt > 1) await readView()
    })
    // If the node stops, the error is reported once, below.
    logCopy.catch(() => {})
  }
  const handleAll = async (
    events: AsyncIterable<LogEvent> | Iterable<LogEvent>,
    stopSignal = activeSignal
  ): Promise<void> => {
    const queue = Readable.from(events, { highWaterMark: MAX_QUEUED_EVENTS })
    let handled = 0
    // One fetch of the job's state serves all events that were already queued at that time.
    let latest: { view: JobView; covers: number; readAt: number } | undefined
    for await (const event of queue as AsyncIterable<LogEvent>) {
      if (stopSignal.aborted) return
      lastEvent = event
      handled++
      if (SKIPPED_EVENTS.test(event.event)) continue
      if (latest === undefined || handled > latest.covers || performance.now() - latest.readAt > MAX_VIEW_AGE_MS) {
        const covers = handled + queue.readableLength
        latest = { view: await readView(), covers, readAt: performance.now() }
      }
      const { view } = latest
      if (event.event === 'job:started') followLog()
      if (AFTER_LOG.has(event.event) && logCopy !== undefined)
        await Promise.race([logCopy, pause(LOG_TAIL_MS, activeSignal)])
      await options.onEvent(event, view, stopSignal)
      if (event.event === 'job:ended') return
    }
  }
  try {
    const initialView = await readView()
    const ended = untilEnded(options, activeSignal)
    // Prevents an unhandled rejection while events are handled. `await ended` below throws the error.
    ended.catch(() => {})
    if (initialView.phase === 'ended') await handleAll(await pastEvents(options))
    else {
      const liveStream = new AbortController()
      const liveSignal = AbortSignal.any([activeSignal, liveStream.signal])
      const handled = handleAll(liveEvents(options, liveSignal), liveSignal)
      if (initialView.startedAt !== undefined)
        delay(REPLAY_MS, undefined, { signal: liveSignal }).then(followLog, () => {})
      await Promise.race([handled, ended.then(() => pause(EVENT_TAIL_MS, activeSignal))])
      await ended
      liveStream.abort()
      // Aborting the stream may make it fail.
      await handled.catch(() => {})
      if (lastEvent?.event !== 'job:ended') await handleAll(eventsAfter(lastEvent, await pastEvents(options)))
    }
    const view = await ended
    if (view.startedAt !== undefined) followLog()
    await logCopy
    return view
  } catch (error) {
    throw signal.aborted ? error : nodeGoneError(error, job)
  } finally {
    finished.abort()
  }
}

async function untilEnded({ client, job, onOverdue }: FollowOptions, signal: AbortSignal): Promise<JobView> {
  try {
    return await waitUnlessOverdue(client, job, signal)
  } catch (error) {
    if (!isUnreachableError(error)) throw error
    await onOverdue?.(error)
    const query = { until: 'ended', keepWaiting: 'true' } as const
    return await responseJson(client.jobs[':job'].wait.$get({ param: { job }, query }, { init: { signal } }))
  }
}

/** Replays the events since `sinceAt`, then streams new ones. */
function liveEvents({ client, job, sinceAt }: FollowOptions, signal: AbortSignal): AsyncGenerator<LogEvent> {
  const query = { job, sinceAt: String(sinceAt) }
  return serverEvents<LogEvent>(client.events.$get({ query }, { init: { signal } }))
}

/** The events of a job that has ended, from its event history (the `story` endpoint). */
async function pastEvents({ client, job, sinceAt }: FollowOptions): Promise<LogEvent[]> {
  const { events } = await responseJson(client.jobs[':job'].story.$get({ param: { job } }))
  return (events as unknown as LogEvent[]).filter(({ t }) => t >= sinceAt)
}

/** Returns the events after `last`, or none if `last` is missing, which happens if the node's disk was full. */
function eventsAfter(last: LogEvent | undefined, events: readonly LogEvent[]): LogEvent[] {
  if (last === undefined) return [...events]
  const index = events.findLastIndex(({ event, t, mono }) => event === last.event && t === last.t && mono === last.mono)
  return index < 0 ? [] : events.slice(index + 1)
}

async function copyLog(
  { client, job, log, marks }: FollowOptions,
  signal: AbortSignal,
  beforeWrite: () => Promise<void>
): Promise<void> {
  if (log === undefined) return
  const query = {
    follow: 'true' as const,
    keepWaiting: 'true' as const,
    ...(marks === true ? { marks: 'true' as const } : {})
  }
  try {
    for await (const chunk of responseBytes(
      client.jobs[':job'].logs.$get({ param: { job }, query }, { init: { signal } })
    )) {
      await beforeWrite()
      log.write(chunk)
    }
  } catch (error) {
    // An old job's log may have been evicted. Its outcome is still available.
    const isGone = error instanceof NodeAnswerError && error.code === 'ERR_LOG_GONE'
    if (!signal.aborted && !isGone) throw error
  } finally {
    log.end()
  }
}

/** Converts errors caused by the node stopping into a clear message. Returns other errors unchanged. */
function nodeGoneError(error: unknown, job: string): unknown {
  const isDisconnect =
    (error as { code?: unknown }).code === 'ECONNRESET' ||
    (error instanceof NodeAnswerError && error.code === 'ERR_NODE_STOPPING')
  if (!isDisconnect && !(error instanceof NodeUnreachableError) && !(error instanceof TypeError)) return error
  return internalError(
    'ERR_NODE_GONE',
    `the node on this machine has stopped; job ${job} keeps running on its providers, but a paid job that needs this node ends within a minute`,
    `start the node again with \`swarm start --detach\`, then: swarm job wait ${job}`,
    { cause: error }
  )
}
