/** Asks at the terminal whether a plan shall be committed. Later attempts that cost no more are not asked about again. */
import type { LogEvent } from '../../../../core/events/events.ts'
import { answer, type ApiClient } from '../../../http/client.ts'
import type { JobView } from '../../../../jobs/job.ts'
import type { Sink } from '../../../terminal/output.ts'
import { askWord, YES_NO } from '../../../terminal/question.ts'
import type { PlanRow } from '../../../job-text/plan.ts'
import { isPoolStarting } from '../../../../core/text/waiting-for-busy.ts'

const EXPIRED = 'the bids have expired; requesting new bids'

/** Asked before the wait: a provider keeps its units for 2 s for who has waited, which is too short for a question. */
const MAY_START = 'Start the job when providers are available, without asking again?'

/** A pool has no bids to show before its providers run. */
const MAY_START_ON_POOL = 'Start the job when the pool is ready, without confirming its plan?'

/** The user may be away when the wait is over, and plans expire. */
const MAY_START_LATER = 'Start the job after that, without confirming its plan?'

const ACCEPT_ALL = { accept: true, inAdvance: true }

/** Handles one `job:submitted`, `job:planned` or `job:waiting` event. Aborting `over` withdraws the question. */
export type Confirmer = (event: LogEvent, view: JobView, over: AbortSignal) => Promise<void>

/** @param ask asks the user; replaced in tests */
export function createConfirmer(client: ApiClient, sink: Sink, job: string, ask = askYesNo): Confirmer {
  /** The providers of the plans that the user accepted. */
  let accepted: PlanRow[] | undefined
  /** Whether the job may start as soon as its wait is over. Undefined: not asked yet. */
  let mayStart: boolean | undefined
  /** Whether the node confirms the plans, so that the job starts even if this command is gone by then. */
  let isLeftToNode = false
  const param = { job }
  const askInAdvance = async (question: string, over: AbortSignal, isConsent: boolean): Promise<void> => {
    mayStart = await ask(sink, question, true, over, isConsent)
    // Nodes up to 0.5.0 refuse this, and the command then confirms each plan itself.
    if (mayStart) isLeftToNode = (await client.jobs[':job'].confirm.$post({ param, json: ACCEPT_ALL })).ok
  }
  return async (event, view, over) => {
    if (event.event === 'job:submitted') {
      if (view.waitsFor !== undefined) await askInAdvance(MAY_START_LATER, over, true)
      return
    }
    if (event.event === 'job:waiting') {
      if (view.waiting === undefined || mayStart !== undefined) return
      await askInAdvance(isPoolStarting(view.waiting) ? MAY_START_ON_POOL : MAY_START, over, false)
      if (mayStart !== true && !over.aborted)
        sink.line(`the job keeps waiting, and you will be asked about its plan; to cancel it: swarm cancel ${job}`)
      return
    }
    if (isLeftToNode) return
    // If the user took long to answer, there may be a newer plan by now, which has its own event.
    if (view.phase !== 'planned' || event.attempt !== view.attempt) return
    const rows = ((event['plan'] ?? []) as PlanRow[]).filter(isToConfirm)
    const accept =
      mayStart === true ||
      (accepted !== undefined && costsNoMore(rows, accepted)) ||
      (await ask(sink, 'Run the job with this plan?', true, over))
    if (over.aborted) return
    if (accept) {
      accepted = [...(accepted ?? []), ...rows]
      // Plans expire. The node would take the answer for its newest plan, which the user has not seen yet.
      const { attempt } = await answer(client.jobs[':job'].$get({ param }))
      if (attempt !== event.attempt) return sink.line(EXPIRED)
    }
    try {
      await answer(client.jobs[':job'].confirm.$post({ param, json: { accept } }))
    } catch (error) {
      if ((error as { code?: unknown }).code !== 'ERR_NOT_CONFIRMABLE') throw error
      sink.line(EXPIRED)
    }
  }
}

/** Other rows can replace a member without another question, which matters if they cost money. */
function isToConfirm({ role, payment }: PlanRow): boolean {
  return role === 'member' || payment !== undefined
}

/** A price in one unit says nothing about another, and a yes to a spare is no yes to a member. */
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
 * @param over withdraws the question; the answer is a no then, and has no meaning
 * @param isConsent see `askWord`
 */
export async function askYesNo(
  sink: Sink,
  question: string,
  fallback: boolean,
  over: AbortSignal,
  isConsent = false
): Promise<boolean> {
  return (await askWord(sink, `${question} [${fallback ? 'Y/n' : 'y/N'}]`, YES_NO, fallback, over, isConsent)) ?? false
}
