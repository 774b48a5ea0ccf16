/**
 * Prompts the user to confirm a job's plan if it costs something, involves strangers or has a weak sandbox. After a yes,
 * later attempts are accepted without a prompt if they cost no more.
 */
import type { LogEvent } from '../../../../core/events/events.ts'
import { responseJson, type ApiClient } from '../../../http/client.ts'
import type { JobView } from '../../../../jobs/job.ts'
import { backgroundError } from '../../../command/errors.ts'
import type { Sink } from '../../../terminal/output.ts'
import { askWord, YES_NO } from '../../../terminal/question.ts'
import type { PlanRow } from '../../../job-text/plan.ts'
import { isPoolStarting } from '../../../../core/text/waiting-for-busy.ts'
import type { AcceptedProviders } from './accepted-providers.ts'
import { isFree, isHarmless } from './brief-plan.ts'

const BIDS_EXPIRED_TEXT = 'the bids have expired; requesting new bids'

/**
 * Asked before the wait, because a provider reserves its units for a queued requester for only 2 s, too short for a
 * prompt.
 */
const START_WHEN_FREE_PROMPT = 'Start the job when providers are available, without asking again?'

/** Asked in advance, because a pool has no bids to show until its providers are running. */
const START_ON_POOL_PROMPT = 'Start the job when the pool is ready, without confirming its plan?'

/** Asked in advance, because the user may be away when the wait ends, and plans expire. */
const START_AFTER_JOBS_PROMPT = 'Start the job after that, without confirming its plan?'

const ACCEPT_ALL = { accept: true, inAdvance: true }

/** Handles one `job:submitted`, `job:planned`, `job:waiting` or `job:started` event. Aborting `signal` cancels the prompt. */
export type Confirmer = (event: LogEvent, view: JobView, signal: AbortSignal) => Promise<void>

export interface ConfirmingCommand {
  /** False while the command is in the background, where only a plan that needs no question is accepted. */
  mayAsk?: () => boolean
  /** Whether no plan can cost anything or have a stranger, so that a job that has to wait needs no question. */
  isSurelyHarmless?: (() => Promise<boolean>) | undefined
  /** Whether it submitted the job. */
  ownsJob?: boolean | undefined
  acceptedProviders?: Pick<AcceptedProviders, 'among' | 'add'> | undefined
}

/** @param ask prompts the user; replaced in tests */
export function createConfirmer(
  client: ApiClient,
  sink: Sink,
  job: string,
  ask = askYesNo,
  {
    mayAsk = (): boolean => true,
    ownsJob = false,
    acceptedProviders,
    isSurelyHarmless = async (): Promise<boolean> => false
  }: ConfirmingCommand = {}
): Confirmer {
  /** The providers of the plans that the user accepted. */
  let accepted: PlanRow[] | undefined
  /** Whether the job may start as soon as its wait ends. Undefined until the user has been asked. */
  let mayStart: boolean | undefined
  /** Whether the node confirms plans by itself, so that the job starts even if this command has exited. */
  let isAutoConfirmed = false
  let hasStarted = false
  const param = { job }
  const acceptInAdvance = async (): Promise<void> => {
    mayStart = true
    // The node refuses this if the job has ended meanwhile.
    isAutoConfirmed = (await client.jobs[':job'].confirm.$post({ param, json: ACCEPT_ALL })).ok
  }
  const askInAdvance = async (question: string, signal: AbortSignal, isConsent: boolean): Promise<void> => {
    if (question !== START_ON_POOL_PROMPT && (await isSurelyHarmless())) return await acceptInAdvance()
    if (!mayAsk()) return
    // Nobody may be there to answer, so the question gives way to the plan, which may need none.
    const over = new AbortController()
    const asking = AbortSignal.any([signal, over.signal])
    untilPlanned(client, job, asking).then(
      () => over.abort(),
      () => {}
    )
    const answer = await ask(sink, question, true, asking, isConsent)
    if (over.signal.aborted) return
    over.abort()
    mayStart = answer
    if (mayStart) await acceptInAdvance()
  }
  const askAboutPlan = async (plan: readonly PlanRow[], signal: AbortSignal): Promise<boolean> => {
    if (mayAsk()) {
      const isYes = await ask(sink, 'Run the job with this plan?', true, signal)
      if (isYes && !signal.aborted) await acceptedProviders?.add(plan)
      return isYes
    }
    // A job that has made progress, or that another command submitted, is not given up.
    if (hasStarted || !ownsJob)
      throw backgroundError(
        `the ${hasStarted ? 'restart' : 'plan'} was not confirmed`,
        `confirm it with \`swarm job wait ${job}\` in the foreground; \`swarm run --yes\` skips this question`
      )
    await client.jobs[':job'].stop.$post({ param })
    throw backgroundError('the job was not started')
  }
  return async (event, view, signal) => {
    if (event.event === 'job:started') {
      hasStarted = true
      return
    }
    if (event.event === 'job:submitted') {
      if (view.waitsFor !== undefined) await askInAdvance(START_AFTER_JOBS_PROMPT, signal, true)
      return
    }
    if (event.event === 'job:waiting') {
      if (view.waiting === undefined || mayStart !== undefined) return
      await askInAdvance(isPoolStarting(view.waiting) ? START_ON_POOL_PROMPT : START_WHEN_FREE_PROMPT, signal, false)
      if (mayStart === false && !signal.aborted)
        sink.line(`the job keeps waiting, and you will be asked about its plan; to cancel it: swarm cancel ${job}`)
      return
    }
    if (isAutoConfirmed) return
    // If the user was slow to answer, there may be a newer plan by now, which has its own event.
    if (view.phase !== 'planned' || event.attempt !== view.attempt) return
    const plan = (event['plan'] ?? []) as PlanRow[]
    const rows = plan.filter(needsConfirmation)
    // The user may be away at a restart, so only a price makes it wait for her. `--only` decides who may get the job.
    // Before the start, she was promised the question if she did not let the job start after its wait.
    const needsNoQuestion = hasStarted
      ? rows.every(isFree)
      : isHarmless(event, await acceptedProviders?.among(plan)) && mayStart !== false
    const accept =
      needsNoQuestion ||
      mayStart === true ||
      (accepted !== undefined && costsNoMore(rows, accepted)) ||
      (await askAboutPlan(plan, signal))
    if (signal.aborted) return
    if (accept) {
      if (!needsNoQuestion) accepted = [...(accepted ?? []), ...rows]
      // The plan may have expired. The node would then apply the answer to a newer plan that the user has not seen.
      const { attempt } = await responseJson(client.jobs[':job'].$get({ param }))
      if (attempt !== event.attempt) return sink.line(BIDS_EXPIRED_TEXT)
    }
    try {
      await responseJson(client.jobs[':job'].confirm.$post({ param, json: { accept } }))
    } catch (error) {
      if ((error as { code?: unknown }).code !== 'ERR_NOT_CONFIRMABLE') throw error
      sink.line(BIDS_EXPIRED_TEXT)
    }
  }
}

async function untilPlanned(client: ApiClient, job: string, signal: AbortSignal): Promise<void> {
  const query = { until: 'planned', keepWaiting: 'true' } as const
  await responseJson(client.jobs[':job'].wait.$get({ param: { job }, query }, { init: { signal } }))
}

/**
 * Members always need confirmation. A spare (a standby provider) can replace a member without another prompt, so it
 * needs confirmation if it costs money.
 */
function needsConfirmation({ role, payment }: PlanRow): boolean {
  return role === 'member' || payment !== undefined
}

/**
 * Whether earlier confirmations cover these rows. Prices are compared only within one currency, and accepting a spare
 * does not cover a member.
 */
function costsNoMore(rows: readonly PlanRow[], accepted: readonly PlanRow[]): boolean {
  const covers = (earlier: PlanRow, row: PlanRow): boolean =>
    (earlier.role === 'member' || row.role !== 'member') &&
    earlier.payment?.currency === row.payment?.currency &&
    earlier.priceMicroPerGpuHour >= row.priceMicroPerGpuHour
  return rows.every((row) => row.priceMicroPerGpuHour === 0 || accepted.some((earlier) => covers(earlier, row)))
}

/**
 * Asks a yes-or-no question. Ctrl+C and Ctrl+D mean no.
 * @param fallback the answer if the user only presses Enter
 * @param signal cancels the prompt. The result is then false, and should be ignored.
 * @param isConsent if true, discards type-ahead, and makes Ctrl+C end the command
 */
export async function askYesNo(
  sink: Sink,
  question: string,
  fallback: boolean,
  signal: AbortSignal,
  isConsent = false
): Promise<boolean> {
  return (
    (await askWord(sink, `${question} [${fallback ? 'Y/n' : 'y/N'}]`, YES_NO, fallback, signal, isConsent)) ?? false
  )
}
