/** The tools that `swarm mcp` offers to agents. Each returns a few lines of text that say which tool to call next. */
import type { McpServer } from '@modelcontextprotocol/server'
import * as z from 'zod'
import type { JobView } from '../../jobs/job.ts'
import { responseJson, type ApiClient } from '../http/client.ts'
import { describeFailure, UsageError } from '../command/errors.ts'
import type { ServicePlaces } from '../remote/services/places.ts'
import { HERE } from '../remote/commands.ts'
import { coresAndMemory, units } from '../format/gpus.ts'
import { count, priceText } from '../format/units.ts'
import { readNeeds } from '../submit/job/needs.ts'
import { refusalLines, searchLine } from '../job-text/refusals.ts'
import { isJobId, resolveJob } from '../connection/resolve-job.ts'
import { fileListText, fileText } from './files.ts'
import { jobLine, jobText, logText } from './job-text.ts'
import { MachineShape, run, RunShape, viewOf } from './jobs.ts'
import { nameText, quoted } from './program-output.ts'
import { flagsToToolArguments, labelOf } from './tool-words.ts'
import { findService, serve, serviceLine, serviceLines, ServeShape, serviceText, stopService } from './services.ts'
import { openPlaces, pollUntil, type Session } from './session.ts'
import { poolLine, unitCounts, withoutPoolProviders } from '../format/pools.ts'
import { formatAmount } from '../../core/text/money.ts'
import { hasProtoKey, PROTO_KEY_PROBLEM } from '../../core/text/schema-fields.ts'
import { whileReachable } from '../connection/unreachable.ts'
import { CANCELED_WHILE_UNREACHABLE } from '../../core/text/unreachable.ts'

/** Clients time out after a minute, and some show no progress until then. */
const MAX_WAIT_SECONDS = 50
/** The interval between progress notifications. */
const PROGRESS_INTERVAL_MS = 3000
const MAX_LISTED = 200

const Id = z.string().min(1).describe('ID of a job (j-…), or name of a service')

/** Sends a progress notification to the client. */
type ReportProgress = (text: string) => void

interface Tool<Shape extends z.ZodObject> {
  description: string
  shape: Shape
  isReadOnly: boolean
  call: (
    session: Session,
    args: z.output<Shape>,
    signal: AbortSignal,
    reportProgress: ReportProgress
  ) => Promise<string>
}

function tool<Shape extends z.ZodObject>(definition: Tool<Shape>): Tool<Shape> {
  return definition
}

const TOOLS = {
  status: tool({
    description:
      'Lists running jobs and services with their IDs, and the remaining budget for agents. Call it first, and after a restart.',
    shape: z.object({}),
    isReadOnly: true,
    async call(session) {
      const { spending } = session
      await using places = await openPlaces(session)
      const { client } = places
      const { network, connectedPeers } = await responseJson(client.status.$get())
      const active = await responseJson(client.jobs.$get({ query: { state: 'active', limit: String(MAX_LISTED) } }))
      const latest = await responseJson(client.jobs.$get({ query: { limit: '5' } }))
      const ended = latest.jobs.filter(({ phase }) => phase === 'ended')
      const remainingMicro = await spending.leftMicro()
      const running = [...(await serviceLines(places)), ...active.jobs.map(jobLine)]
      return [
        `connected to ${count(connectedPeers, 'machine')} in the network ${nameText(network)}`,
        `agents may still spend ${priceText(remainingMicro, spending.currency)} of ${formatAmount(spending.limitMicro, spending.currency)} in 24 hours; free machines can always be used`,
        ...(running.length === 0 ? ['nothing is running'] : running),
        ...ended.map(jobLine),
        'next: providers shows the available machines, and run starts a program'
      ].join('\n')
    }
  }),
  providers: tool({
    description: 'Lists machines that can run a program with these requirements now, with their GPUs and prices.',
    shape: z.object({ ...MachineShape }),
    isReadOnly: true,
    async call({ client: connect }, { gpus, cpus = 0.1, memory }) {
      const flags = { cpus, gpus, memory }
      const parsedNeeds = readNeeds(flags, labelOf)
      const needs = { ...parsedNeeds, termMs: 1, ...(parsedNeeds.gpus === undefined ? { acceptClaimed: true } : {}) }
      const client = await connect()
      const { connectedPeers } = await responseJson(client.status.$get())
      const found = await responseJson(client.providers.search.$post({ json: { needs, limit: MAX_LISTED } }))
      const lines = withoutPoolProviders(found.providers).map((listing) => {
        const { advert, friend, pool } = listing
        const { free, all } = unitCounts(listing)
        const { name, region, priceMicroPerGpuHour: price, units: offered } = advert
        const parts = [
          units(offered),
          `${free} of ${all} free`,
          coresAndMemory(offered),
          `${formatAmount(price, advert.payment?.currency)} per hour`,
          ...(region === '' ? [] : [region]),
          ...(friend === undefined ? [] : [`owned by ${friend}`]),
          ...(pool === undefined ? [] : [`a pool that starts such providers on demand: ${poolLine(pool)}`])
        ]
        return `${name}: ${parts.join(', ')}`
      })
      return [
        searchLine(found, connectedPeers),
        ...quoted('self-reported by the providers', lines),
        ...quoted('why others do not match', refusalLines({ refusals: found.unfit }, '').map(flagsToToolArguments))
      ].join('\n')
    }
  }),
  run: tool({
    description:
      "Runs a program on other people's machines. Returns a job ID within seconds, and the job continues in the background; use wait to wait for it. Everything that the program writes to its working directory is downloaded.",
    shape: RunShape,
    isReadOnly: false,
    call: run
  }),
  wait: tool({
    description:
      'Waits up to a timeout until a job has ended or a service is ready, and reports its progress. Call it again if it is not done.',
    shape: z.object({
      id: Id,
      seconds: z.number().min(0).default(30).describe(`timeout in seconds, up to ${MAX_WAIT_SECONDS}`)
    }),
    isReadOnly: true,
    async call(session, { id, seconds }, signal, reportProgress) {
      const client = await session.client()
      const timeoutMs = Math.min(seconds, MAX_WAIT_SECONDS) * 1000
      await using places = await placesOfService(session, id)
      if (places !== undefined) {
        await pollUntil(timeoutMs, signal, async () => {
          const view = await findService(places, id)
          if (view !== undefined) reportProgress(serviceLine(places, view))
          return view === undefined || ['ready', 'failed', 'resting'].includes(view.state)
        })
        return await serviceText(places, id)
      }
      const job = await findJobId(client, id)
      const hasEnded = async (): Promise<boolean> => {
        const view = await viewOf(client, job)
        reportProgress(jobLine(view))
        return view.phase === 'ended'
      }
      await whileReachable(client, [job], (reachabilitySignal) =>
        pollUntil(timeoutMs, AbortSignal.any([signal, reachabilitySignal]), hasEnded)
      )
      return await jobText(client, job, 20)
    }
  }),
  logs: tool({
    description: "Returns the last lines of a program's output, as many as fit into one answer.",
    shape: z.object({
      id: Id,
      lines: z.number().int().min(1).max(1000).default(100).describe('number of lines'),
      before: z.number().int().min(2).optional().describe('a line number, to get the lines before it')
    }),
    isReadOnly: true,
    async call(session, { id, lines, before }) {
      await using places = await placesOfService(session, id)
      const client = await (places?.connect((await findService(places, id))?.on ?? HERE) ?? session.client())
      const view =
        places === undefined ? await viewOf(client, await findJobId(client, id)) : await newestJob(client, id)
      if (view === undefined) return `${id} has no log yet; next: wait for ${id}`
      return await logText(client, view, lines, before)
    }
  }),
  files: tool({
    description: 'Lists the downloaded files of a finished job, or shows a page of one of them.',
    shape: z.object({
      id: z.string().min(1).describe('ID of a job (j-…)'),
      file: z.string().optional().describe('a file from the list to read'),
      offset: z.number().int().min(0).default(0).describe('the byte at which to start reading the file')
    }),
    isReadOnly: true,
    async call({ client: connect }, { id, file, offset }) {
      const client = await connect()
      const job = await findJobId(client, id)
      return file === undefined ? await fileListText(client, job) : await fileText(client, job, file, offset)
    }
  }),
  stop: tool({
    description: 'Stops a job or a service. The files that a job has written so far are downloaded.',
    shape: z.object({ id: Id }),
    isReadOnly: false,
    async call(session, { id }, signal) {
      await using places = await placesOfService(session, id)
      if (places !== undefined) return await stopService(places, id)
      const client = await session.client()
      const job = await findJobId(client, id)
      const { unreachableSinceAt } = await responseJson(client.jobs[':job'].stop.$post({ param: { job } }))
      if (unreachableSinceAt !== undefined)
        return `${job} is canceled; ${flagsToToolArguments(CANCELED_WHILE_UNREACHABLE)}`
      await pollUntil(10_000, signal, async () => (await viewOf(client, job)).phase === 'ended')
      return await jobText(client, job, 0)
    }
  }),
  serve: tool({
    description:
      "Serves an LLM on other people's machines, with an OpenAI-compatible API at a local address. Use wait until it is ready, and stop when it is no longer needed.",
    shape: ServeShape,
    isReadOnly: false,
    call: serve
  }),
  more: tool({
    description: 'Returns the next part of an answer that was too long.',
    shape: z.object({ cursor: z.string().describe('from the last line of that answer') }),
    isReadOnly: true,
    call: async ({ answers }, { cursor }) => answers.next(cursor)
  })
}

export function registerTools(server: McpServer, session: Session): void {
  for (const [name, definition] of Object.entries(TOOLS)) {
    const { description, shape, isReadOnly, call } = definition as unknown as Tool<z.ZodObject>
    const config = { description, inputSchema: argumentsSchema(shape), annotations: { readOnlyHint: isReadOnly } }
    server.registerTool(name, config, async (args, { mcpReq }) => {
      const { _meta: meta, signal } = mcpReq
      const token = meta?.progressToken
      let progress = 0
      let lastReportedAt = -PROGRESS_INTERVAL_MS
      const reportProgress: ReportProgress = (message) => {
        if (token === undefined || performance.now() < lastReportedAt + PROGRESS_INTERVAL_MS) return
        lastReportedAt = performance.now()
        const params = { progressToken: token, progress: ++progress, message }
        void mcpReq.notify({ method: 'notifications/progress', params }).catch(() => {})
      }
      try {
        return {
          content: [{ type: 'text', text: session.answers.first(await call(session, args, signal, reportProgress)) }]
        }
      } catch (error) {
        const { message, hint } = describeFailure(error)
        const text = session.answers.first(flagsToToolArguments(`${message}${hint === '' ? '' : `\nnext: ${hint}`}`))
        return { isError: true, content: [{ type: 'text', text }] }
      }
    })
  }
}

/** Treats `null` as an absent argument, because models often send `null` for arguments that they mean to omit. */
function argumentsSchema(shape: z.ZodObject): z.ZodType<z.output<z.ZodObject>> {
  return z.preprocess((args: object, context) => {
    if (hasProtoKey(args)) context.addIssue({ code: 'custom', message: PROTO_KEY_PROBLEM })
    return Object.fromEntries(Object.entries(args).filter(([, value]) => value !== null))
  }, shape)
}

/** @throws UsageError if no job matches `id` */
async function findJobId(client: ApiClient, id: string): Promise<string> {
  try {
    return await resolveJob(client, id)
  } catch (cause) {
    if (!(cause instanceof UsageError)) throw cause
    throw new UsageError(`there is no job or service ${id}`, 'call status, which lists them', { cause })
  }
}

/** Undefined if no service has this name. A job's ID does not wait for a deputy's host. */
async function placesOfService(session: Session, id: string): Promise<ServicePlaces | undefined> {
  const places = isJobId(id) ? undefined : await openPlaces(session)
  return places?.names.includes(id) === true ? places : undefined
}

async function newestJob(client: ApiClient, name: string): Promise<JobView | undefined> {
  const { jobs } = await responseJson(client.jobs.$get({ query: { name, limit: '5' } }))
  return jobs.find(({ startedAt }) => startedAt !== undefined)
}
