/**
 * Routes under `/v1/jobs`: the jobs that this node requested. `/story` is a job's full event history, and `/road` its
 * shorter timeline.
 */
import { setImmediate as yieldToEventLoop } from 'node:timers/promises'
import type { HttpBindings } from '@hono/node-server'
import { Hono } from 'hono'
import type { TypedResponse } from 'hono/types'
import type { LogEvent } from '../../../core/events/events.ts'
import { LOG_OFFSET_HEADER } from '../../../core/text/log-gap.ts'
import { JobPhase, type LogChunk } from '../../../jobs/job.ts'
import { withPackageChanges } from '../../../jobs/package-changes.ts'
import { requestEnv } from '../../../core/caller-env.ts'
import type { ApiContext } from '../context.ts'
import { ApiError } from '../../schema/errors.ts'
import { Forwarding } from '../forward/forwarding.ts'
import { ATTACH_PROTOCOL } from '../../schema/attach.ts'
import { JobParam } from '../../schema/common.ts'
import { reportsIn } from '../../../jobs/history/reports.ts'
import { scalarsIn } from '../../../jobs/history/scalars.ts'
import {
  AgainSchema,
  AttachQuery,
  ConfirmSchema,
  ExtendSchema,
  ForecastAskSchema,
  ForwardSchema,
  LogsQuery,
  ReplaceSchema,
  ResultAskSchema,
  SubmitSchema,
  ValueHashesSchema,
  WaitQuery
} from '../../schema/jobs.ts'
import { JobListQuery } from '../../schema/job-list.ts'
import { GroupedList } from '../../../workloads/list/grouped-list.ts'
import type { GroupedPage } from '../../../workloads/list/page.ts'
import { receiptJson } from '../../schema/receipts.ts'
import { checkSourceGranted, submitJob, submitDescribed } from '../left-out.ts'
import { quoteOf } from '../quote.ts'
import { accept, check } from '../validate.ts'
import { streamed, streamedEvents } from './streamed.ts'
import { WaitLimit } from './wait-limit.ts'

/** Larger lists are streamed in chunks of this size, since years of jobs are too large for one string. */
const JOBS_PER_WRITE = 200

export function jobRoutes(context: ApiContext) {
  const { node, dashboards, notebooks, explain } = context
  const job = accept('param', JobParam)
  const waitLimit = new WaitLimit(node)
  const grouped = new GroupedList(context)
  return new Hono()
    .get('/', accept('query', JobListQuery), async (c) => {
      const { state: states, group, ...filters } = c.req.valid('query')
      const query = { ...filters, states }
      const page: GroupedPage = group === true ? await grouped.page(query) : await node.listJobs(query)
      if (page.jobs.length <= JOBS_PER_WRITE) return c.json(page)
      c.header('content-type', 'application/json')
      const response = streamed(context, c, pageText(page), new AbortController())
      return response as Response & TypedResponse<GroupedPage, 200, 'json'>
    })
    .post('/', accept('json', SubmitSchema), async (c) =>
      c.json(await submitJob(node, c.req.valid('json'), c.req.raw.signal), 201)
    )
    .post('/forecast', accept('json', ForecastAskSchema), async (c) => c.json(await node.forecast(c.req.valid('json'))))
    .get('/:job', job, async (c) =>
      c.json(await withPackageChanges(node, await node.findJob(c.req.valid('param').job)))
    )
    .get('/:job/submission', job, async (c) => c.json(await node.submission(c.req.valid('param').job)))
    .get('/:job/advice', job, async (c) => {
      const [view, { peer }] = await Promise.all([node.findJob(c.req.valid('param').job), node.status()])
      return c.json({ lines: await explain(view, peer) })
    })
    .get('/:job/road', job, async (c) => {
      const { receipts: _, events, ...history } = await node.story(c.req.valid('param').job)
      return c.json({ ...history, events: events.filter(isTimelineEvent) })
    })
    .get('/:job/story', job, async (c) => {
      const { receipts, ...history } = await node.story(c.req.valid('param').job)
      const view = await withPackageChanges(node, history.view)
      return c.json({ ...history, view, receipts: receipts.map(receiptJson) })
    })
    .get('/:job/reports', job, async (c) => {
      const events = await node.history((await node.findJob(c.req.valid('param').job)).job)
      const scalars = scalarsIn(events)
      return c.json({ reports: reportsIn(events), ...(scalars.length > 0 && { scalars }) })
    })
    .get('/:job/logs', job, accept('query', LogsQuery), async (c) => {
      const { job, phase } = await node.findJob(c.req.valid('param').job)
      const disconnected = new AbortController()
      const { keepWaiting, tail, ...query } = c.req.valid('query')
      const isLimited = query.follow === true && keepWaiting !== true
      const unreachableTimeout = isLimited ? waitLimit.errorOf(job) : undefined
      if (unreachableTimeout !== undefined && (await isEmpty(node.logs(job, { ...query, follow: false }))))
        throw unreachableTimeout
      const chunks = node.logs(job, { ...query, tail, signal: disconnected.signal })[Symbol.asyncIterator]()
      // The log of an ended job may have been deleted. Read the first chunk now, while an error status can still be
      // sent.
      const first = phase === JobPhase.ended || tail !== undefined ? await chunks.next() : undefined
      if (tail !== undefined && first?.done === false) c.header(LOG_OFFSET_HEADER, String(first.value.offset))
      c.header('content-type', 'application/octet-stream')
      // Ending the stream cleanly would look like a complete log. After a broken connection, clients retry and get the
      // error.
      const destroyConnection = (): void => void (c.env as HttpBindings | undefined)?.outgoing.destroy()
      const parts = async function* (): AsyncGenerator<Uint8Array> {
        using _ = isLimited ? waitLimit.watch(job, destroyConnection) : undefined
        yield* bytesOf(chunks, first)
      }
      return streamed(context, c, parts(), disconnected)
    })
    .get('/:job/wait', job, accept('query', WaitQuery), async (c) => {
      const { job } = c.req.valid('param')
      const { until, keepWaiting } = c.req.valid('query')
      const unreachableTimeout = new AbortController()
      using _ = keepWaiting === true ? undefined : waitLimit.watch(job, (error) => unreachableTimeout.abort(error))
      const view = await node.wait(job, {
        until,
        signal: AbortSignal.any([c.req.raw.signal, unreachableTimeout.signal])
      })
      return c.json(await withPackageChanges(node, view))
    })
    .post('/:job/stop', job, async (c) => {
      await node.stop(c.req.valid('param').job)
      return c.json(await node.findJob(c.req.valid('param').job))
    })
    .post('/:job/again', job, accept('json', AgainSchema), async (c) => {
      const { flags, dryRun, prices } = c.req.valid('json')
      const { repeatedJob } = await import('../../submit/again.ts')
      const repeated = await repeatedJob(node, c.req.valid('param').job, { ...flags, dryRun }, requestEnv())
      const submitted = await submitDescribed(node, repeated, undefined, prices)
      return c.json({ ...submitted, differences: repeated.differences(await node.submission(submitted.job)) }, 201)
    })
    .post('/:job/again/quote', job, accept('json', AgainSchema.pick({ flags: true })), async (c) => {
      const { repeatedJob } = await import('../../submit/again.ts')
      const repeated = await repeatedJob(node, c.req.valid('param').job, c.req.valid('json').flags, requestEnv())
      const submission = check(SubmitSchema, repeated.body)
      checkSourceGranted(submission)
      const differences = repeated.differences(await node.preview(submission, c.req.raw.signal))
      return c.json({ ...(await quoteOf(node, submission)), differences })
    })
    .post('/:job/variables/match', job, accept('json', ValueHashesSchema), async (c) => {
      // This route confirms guessed secrets, so the dashboard must never be allowed to call it.
      return c.json({ hashes: await node.matchVariables(c.req.valid('param').job, c.req.valid('json').hashes) })
    })
    .post('/:job/confirm', job, accept('json', ConfirmSchema), async (c) => {
      const { job: id } = c.req.valid('param')
      const { accept: isAccepted, inAdvance } = c.req.valid('json')
      await (isAccepted && inAdvance === true ? node.acceptPlans(id) : node.confirm(id, isAccepted))
      return c.json(await node.findJob(id))
    })
    .post('/:job/extend', job, accept('json', ExtendSchema), async (c) => {
      const { job: id } = c.req.valid('param')
      const { waitMs, maxTimeMs } = c.req.valid('json')
      if (waitMs !== undefined) await node.extendWait(id, waitMs)
      if (maxTimeMs !== undefined) await node.extendTerm(id, maxTimeMs)
      return c.json(await node.findJob(id))
    })
    .post('/:job/replace', job, accept('json', ReplaceSchema), async (c) => {
      const { provider, now } = c.req.valid('json')
      await node.replaceProvider(c.req.valid('param').job, provider, now)
      return c.json(await node.findJob(c.req.valid('param').job))
    })
    .post('/:job/result', job, accept('json', ResultAskSchema), async (c) => {
      const { job: id } = c.req.valid('param')
      const request = c.req.valid('json')
      const isStillNeeded = request.output !== undefined && (await context.steps.needsResult(id))
      return c.json(await node.result(id, isStillNeeded ? { ...request, isStillNeeded } : request))
    })
    .get('/:job/attach', job, accept('query', AttachQuery), () => {
      // Requests with the Upgrade header are handled in `attachments.ts`, and never get here.
      throw new ApiError(
        426,
        'ERR_UPGRADE',
        `this needs the headers Connection: Upgrade and Upgrade: ${ATTACH_PROTOCOL}`
      )
    })
    .post('/:job/dashboard', job, async (c) => c.json(await dashboards.open(c.req.valid('param').job)))
    .post('/:job/notebook', job, async (c) => {
      const { url, page } = await notebooks.open(c.req.valid('param').job)
      return c.json({ url, page })
    })
    .delete('/:job/dashboard', job, async (c) => {
      await dashboards.close(c.req.valid('param').job)
      return c.json({ closed: true })
    })
    .post('/:job/forward', job, accept('json', ForwardSchema), async (c) => {
      const forwarding = await Forwarding.open(node, c.req.valid('param').job, c.req.valid('json').ports)
      const disconnected = new AbortController()
      disconnected.signal.addEventListener('abort', () => void forwarding.close())
      return streamedEvents(context, c, forwarding.events(), ({ type }) => type, disconnected)
    })
}

/**
 * Whether an event belongs in the timeline. Excludes messages and progress reports, which are most of a long job's
 * events.
 */
function isTimelineEvent({ event }: LogEvent): boolean {
  return event.startsWith('job:') && event !== 'job:progress' && event !== 'job:scalars'
}

async function isEmpty(chunks: AsyncIterable<LogChunk>): Promise<boolean> {
  for await (const { bytes } of chunks) if (bytes.length > 0) return false
  return true
}

async function* bytesOf(chunks: AsyncIterator<LogChunk>, first?: IteratorResult<LogChunk>): AsyncGenerator<Uint8Array> {
  try {
    for (let next = first ?? (await chunks.next()); next.done !== true; next = await chunks.next())
      yield next.value.bytes
  } finally {
    await chunks.return?.()
  }
}

/** Serializes a page of jobs in chunks, yielding to the event loop between them. */
async function* pageText({ jobs, ...rest }: GroupedPage): AsyncGenerator<string> {
  for (let at = 0; at < jobs.length; at += JOBS_PER_WRITE) {
    const texts = jobs.slice(at, at + JOBS_PER_WRITE).map((job) => JSON.stringify(job))
    yield `${at === 0 ? '{"jobs":[' : ','}${texts.join()}`
    await yieldToEventLoop()
  }
  const fields = JSON.stringify(rest).slice(1, -1)
  yield `]${fields === '' ? '' : `,${fields}`}}`
}
