/** Formats a job for agents: its state, its latest output, and which tool to call next. */
import { EndCause, RefusalCode } from '../../../protocol/messages/messages.ts'
import { JobPhase, type JobView } from '../../jobs/job.ts'
import { responseJson, type ApiClient, responseBytes } from '../http/client.ts'
import { duration, listed, metricsText } from '../format/units.ts'
import { labelLine } from '../job-text/labels.ts'
import { exitCodeOf, hasRun, outcomeText } from '../job-text/outcome.ts'
import { programAdvice } from '../job-text/program-advice.ts'
import { funnelAdvice, totalAdvice, funnelLine, poolProblemLines, refusalLines } from '../job-text/refusals.ts'
import { resultNotices } from '../job-text/summary.ts'
import { fittingLines, MAX_TOOL_RESPONSE_BYTES } from './long-answers.ts'
import { nameText, quoted } from './program-output.ts'
import { flagsToToolArguments } from './tool-words.ts'
import { withRelation } from '../job-text/plan.ts'
import { totalCost } from '../job-text/cost.ts'
import { obstacleIn } from '../../../protocol/requester/payment/obstacles.ts'
import { unreachableText } from '../../core/text/unreachable.ts'
import { costText } from '../format/cost.ts'
import { priceLines } from '../job-text/prices.ts'
import { currentMembers, memberStateText } from '../format/members.ts'
import { updateWaitText } from '../../core/text/waiting-for-busy.ts'

/** Longer log lines are truncated. */
const MAX_LINE_CHARS = 4000
/** The size of a log page, which leaves room for its header and footer. */
const PAGE_BYTES = MAX_TOOL_RESPONSE_BYTES - 2000

/**
 * Returns the last lines of a log, and the line number of the last one. With several providers, each line is prefixed
 * with its provider.
 * @param before only lines before this line number are read. The first line is 1
 */
async function lastLines(
  client: ApiClient,
  view: JobView,
  maxLines: number,
  before = Infinity
): Promise<{ lines: string[]; last: number }> {
  if (view.startedAt === undefined || maxLines === 0) return { lines: [], last: 0 }
  const log = client.jobs[':job'].logs.$get({ param: { job: view.job }, query: { follow: 'false' } })
  let tail: string[] = []
  let last = 0
  for await (const line of linesIn(responseBytes(log))) {
    if (last + 1 >= before) break
    last++
    if (tail.push(line) >= 2 * maxLines) tail = tail.slice(-maxLines)
  }
  const lines = tail.slice(-maxLines).map((line) => {
    const { provider, text } = labelLine(line, view.members)
    return view.members.length > 1 ? `${nameText(provider)}: ${text}` : text
  })
  return { lines, last }
}

async function* linesIn(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<string> {
  const decoder = new TextDecoder()
  let line = ''
  for await (const chunk of chunks) {
    const lines = (line + decoder.decode(chunk, { stream: true })).split('\n').map(truncateLine)
    line = lines.pop() ?? ''
    yield* lines
  }
  if (line !== '') yield line
}

/** A progress bar can produce a line of megabytes. Keeps its start, which names the provider, and its last state. */
function truncateLine(line: string): string {
  const cut = (text: string): string => (text.length > MAX_LINE_CHARS ? `${text.slice(0, MAX_LINE_CHARS)}…` : text)
  const lastState = line.lastIndexOf('\r', line.length - 2)
  return lastState === -1 ? cut(line) : cut(line.slice(0, line.indexOf('\r'))) + cut(line.slice(lastState))
}

/** The tail of a log that fits in one response, and how to get earlier lines. */
export async function logText(client: ApiClient, view: JobView, maxLines: number, before?: number): Promise<string> {
  const { lines, last } = await lastLines(client, view, maxLines, before)
  if (last === 0) return `${jobLine(view)}\nits program has written nothing`
  const count = fittingLines(lines.map((line) => `| ${line}`).reverse(), PAGE_BYTES)
  const first = last - count + 1
  return [
    jobLine(view),
    ...quoted(`lines ${first} to ${last} of the program's output`, lines.slice(-count), Infinity),
    ...(first > 1 ? [`next: for earlier lines, call logs with before ${first}`] : [])
  ].join('\n')
}

export function jobLine(view: JobView): string {
  return `${view.job} (${nameText(view.name)}) ${stateText(view)}`
}

function stateText(view: JobView): string {
  const { phase, startedAt, progress, preparing, waiting, outcome } = view
  const providerNames = listed(currentMembers(view).map(({ name }) => nameText(name)))
  if (view.dryRun === true) return 'is a dry run, which starts nothing'
  if (phase === JobPhase.ended && outcome !== undefined)
    return `has ended: ${outcomeText(view, outcome)} (exit code ${exitCodeOf(outcome, startedAt !== undefined)})`
  if (view.outdatedLead !== undefined) return `is ${updateWaitText(nameText(view.outdatedLead))}`
  if (view.unreachableSinceAt !== undefined)
    return `has been ${unreachableText(view.unreachableSinceAt)}, and may still be running on ${providerNames}`
  if (phase === JobPhase.finishing) return `has ended on ${providerNames}, and its files are being downloaded`
  if (phase === JobPhase.running) {
    const report = progress === undefined ? '' : `; its program reports ${metricsText(progress)}`
    return `has run for ${duration(Date.now() - (startedAt ?? Date.now()))} on ${providerNames}${report}${view.cost === undefined ? '' : `; cost: ${costText(view)}`}`
  }
  if (view.waitsFor !== undefined) return `is waiting for ${listed(view.waitsFor.map(({ job }) => job))} to succeed`
  if (waiting?.pools !== undefined) return 'is waiting for a pool to start providers'
  if (waiting !== undefined) return `is queued for a free provider: ${nameText(waiting.why)}`
  if (preparing !== undefined) return `is being prepared on ${providerNames}: ${nameText(preparing)}`
  return providerNames === '' ? 'is looking for providers' : `is starting on ${providerNames}`
}

/** A job's status and the tail of its log. */
export async function jobText(client: ApiClient, job: string, maxLines: number): Promise<string> {
  const view = await responseJson(client.jobs[':job'].$get({ param: { job } }))
  const { lines } = await lastLines(client, view, maxLines).catch(() => ({ lines: view.outcome?.lastLines ?? [] }))
  const providers = view.members.map((member) =>
    `${withRelation(nameText(member.name), member)} ${memberStateText(member)}`.trimEnd()
  )
  const log = [
    ...(providers.length === 0 ? [] : [`providers: ${providers.join(', ')}`]),
    ...(view.packageChanges === undefined ? [] : quoted('warning: differences from the project', view.packageChanges)),
    ...quoted('reported by the pool', view.waiting?.pools === undefined ? [] : [view.waiting.why]),
    ...quoted(`last lines of the program's output`, lines)
  ]
  if (view.phase !== JobPhase.ended)
    return [jobLine(view), ...priceLines(view), ...log, `next: wait for ${job}, or stop it`].join('\n')
  if (view.refusal !== undefined) return jobLine(view)
  const { cause } = view.outcome ?? {}
  if (cause === EndCause.noProvider || cause === EndCause.notStarted) return await noProviderText(client, view)
  const advice = programAdvice(lines, view.image !== undefined)
  return [
    jobLine(view),
    ...log,
    ...(advice === undefined ? [] : [`advice: ${advice}`]),
    ...(await missingResultLines(client, view)),
    `cost: ${await finalCost(client, view)}`,
    `next: files of ${job} lists the downloaded files (in ${view.output}); logs shows more of its output`
  ].join('\n')
}

async function missingResultLines(client: ApiClient, view: JobView): Promise<string[]> {
  if (!hasRun(view)) return []
  const param = { job: view.job }
  const result = await responseJson(client.jobs[':job'].result.$post({ param, json: {} })).catch(() => undefined)
  return quoted('about its files', resultNotices(view.job, result))
}

async function finalCost(client: ApiClient, view: JobView): Promise<string> {
  if (view.cost !== undefined) return costText(view)
  if (view.isPriceCeiling !== undefined) return 'nothing'
  // A job that was stored without its cost has only its receipts.
  const { receipts } = await responseJson(client.receipts.$get({ query: { job: view.job } }))
  return totalCost(receipts)
}

/** Explains why no provider ran the job, and what to change. */
async function noProviderText(client: ApiClient, view: JobView): Promise<string> {
  const { peer } = await responseJson(client.status.$get())
  const advice = totalAdvice(view) ?? funnelAdvice(view.funnel, view.nodes)
  return [
    jobLine(view),
    ...(await missingResultLines(client, view)),
    `providers: ${funnelLine(view.funnel)}`,
    ...quoted('why they refused', [
      ...refusalLines(view.funnel, peer).map(flagsToToolArguments),
      ...poolProblemLines(view.funnel)
    ]),
    ...(advice === '' ? [] : [`advice: ${flagsToToolArguments(advice)}`]),
    `next: ${retryAdvice(view)}`
  ].join('\n')
}

function retryAdvice({ funnel }: JobView): string {
  const price = funnel.refusals.find(({ code }) => code === RefusalCode.price)
  if (price === undefined) return 'request hardware that the providers tool lists'
  return obstacleIn(price) === undefined
    ? 'request fewer minutes or a higher max_cost, so that the job can pay a higher hourly price'
    : 'tell the user, who alone decides about money; agents need a budget with a currency, like `swarm mcp --max-cost 5USD`'
}
