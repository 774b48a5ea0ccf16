/** `swarm drain` and `swarm stop --when-idle`: stop accepting jobs, and wait for the hosted ones to finish. */
import { setTimeout as delay } from 'node:timers/promises'
import { printDraining } from '../../format/node.ts'
import { responseJson, type ApiClient } from '../../http/client.ts'
import { NodeUnreachableError } from '../../http/unix-fetch.ts'
import type { LeaseView, ProviderView } from '../../../jobs/node.ts'
import type { Invocation } from '../../command/command.ts'
import { connectToAnyRelease, nodeSelectionFlags } from '../../connection/connect.ts'
import { CliError } from '../../command/errors.ts'
import { ExitCode } from '../../command/exit-codes.ts'
import { plain } from '../../format/text.ts'
import { count, duration } from '../../format/units.ts'
import { INTERRUPT_EXIT_CODE, listenForInterrupt } from '../../terminal/interrupt.ts'
import { printJson, type Sink } from '../../terminal/output.ts'
import { time } from '../../submit/job/values.ts'
import { createSteps } from '../../format/steps.ts'

export interface DrainFlags {
  deadline?: string
}

/**
 * How a drain ended: no jobs are left (`idle`), the user stopped waiting (`interrupted`), or the provider was resumed
 * (`offering`).
 */
export type DrainOutcome = 'idle' | 'interrupted' | 'offering'

/** What the node does once it is idle. */
type AfterDrain = 'stops' | 'restarts'

const POLL_MS = 250

export async function drainNode(invocation: Invocation<DrainFlags>): Promise<number> {
  const { flags, output } = invocation
  const deadlineMs = deadlineOf(flags)
  const client = await connectToAnyRelease(invocation)
  const { result, jobs } = await drain(client, { deadlineMs, stop: false, err: output.err })
  const nodeFlags = nodeSelectionFlags(flags)
  if (result === 'offering') throw drainCanceledError()
  if (output.json) printJson(output, { drained: result === 'idle', jobs })
  if (result === 'interrupted') return reportDrainInterrupted(output.err, nodeFlags)
  output.err.line(
    `no hosted jobs are running, and none are accepted until you run: swarm provider resume${nodeFlags}   (stop the node: swarm stop${nodeFlags})`
  )
  return ExitCode.ok
}

/** The value of `--deadline` in milliseconds. */
export function deadlineOf({ deadline }: DrainFlags): number | undefined {
  return deadline === undefined ? undefined : time('--deadline', deadline, ['0s', '7d'])
}

/** Tells a user who pressed Ctrl+C that the node keeps draining. Returns the exit code. */
export function reportDrainInterrupted({ line }: Sink, nodeFlags: string, then?: AfterDrain): number {
  line(
    `the node accepts no new jobs${then === undefined ? '' : ` and ${then} when the last one has finished`}, even after this command exits`
  )
  line(`stop the jobs now: swarm drain --deadline 0s${nodeFlags}`)
  line(`accept jobs again: swarm provider resume${nodeFlags}`)
  return INTERRUPT_EXIT_CODE
}

/** The error for a drain that was canceled because the provider was resumed. */
export function drainCanceledError(): CliError {
  const message = 'the node was resumed and keeps running'
  return new CliError(ExitCode.stopped, 'ERR_DRAIN_CANCELLED', message)
}

/**
 * Starts a drain and shows the jobs that it waits for. With `stop`, the node stops when they have finished. Returns the
 * outcome and the IDs of those jobs.
 */
export async function drain(
  client: ApiClient,
  options: { deadlineMs: number | undefined; stop: boolean; restart?: boolean; err: Sink }
): Promise<{ result: DrainOutcome; jobs: string[] }> {
  const { deadlineMs, stop, restart = false, err } = options
  using interrupt = listenForInterrupt()
  const json = { stop, restart, ...(deadlineMs === undefined ? {} : { deadlineMs }) }
  const view = await responseJson(client.drain.$post({ json }))
  if (view.leases.length > 0) printWaiting(err, view.leases, stop ? (restart ? 'restarts' : 'stops') : undefined)
  return await untilIdle(client, view, err, interrupt.signal)
}

/**
 * Reports the hosted jobs as they end, until none is left.
 * @param initialView the node's response to the drain or pause request
 */
export async function untilIdle(
  client: ApiClient,
  initialView: ProviderView,
  err: Sink,
  interrupt: AbortSignal
): Promise<{ result: DrainOutcome; jobs: string[] }> {
  const steps = createSteps(err, Date.now())
  let view: ProviderView | undefined = initialView
  const jobs = [...new Set(view.leases.map(({ job }) => job))]
  let waiting = view.leases
  try {
    for (;;) {
      // Track only the original jobs: a pause can expire before they end, and new jobs may then arrive.
      const remaining: LeaseView[] = (view?.leases ?? []).filter(({ job }) => jobs.includes(job))
      for (const { job, name } of waiting)
        if (!remaining.some((lease) => lease.job === job)) steps.note(`${job}  ${plain(name)}  has ended`)
      waiting = remaining
      if (initialView.draining && view?.draining === false) return { result: 'offering', jobs }
      if (view === undefined || remaining.length === 0) return { result: 'idle', jobs }
      if (interrupt.aborted) return { result: 'interrupted', jobs }
      steps.now(waitingText({ ...view, leases: remaining }))
      await sleepUntilNextPoll(interrupt)
      view = await fetchProviderView(client)
    }
  } finally {
    steps.close()
  }
}

function printWaiting(err: Sink, leases: readonly LeaseView[], then: AfterDrain | undefined): void {
  printDraining(err, leases)
  const outcomeText = then === undefined ? '' : ` and ${then} when these have finished`
  err.line(`the node accepts no new jobs${outcomeText}. Ctrl+C stops waiting; the node keeps running`)
}

function waitingText({ leases, drainsUntilAt }: ProviderView): string {
  const text = `waiting for ${count(leases.length, 'job')}`
  if (drainsUntilAt === undefined) return text
  const remainingMs = drainsUntilAt - Date.now()
  return remainingMs > 0 ? `${text}, stopping in ${duration(remainingMs)}` : `${text}, stopping; files are packed first`
}

async function sleepUntilNextPoll(signal: AbortSignal): Promise<void> {
  await delay(POLL_MS, undefined, { signal }).catch(() => {})
}

/** Returns undefined if the node has stopped. */
async function fetchProviderView(client: ApiClient): Promise<ProviderView | undefined> {
  try {
    return await responseJson(client.provider.$get())
  } catch (error) {
    if (error instanceof NodeUnreachableError) return undefined
    throw error
  }
}
