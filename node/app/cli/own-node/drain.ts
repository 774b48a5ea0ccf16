/** `swarm drain` and `swarm stop --when-idle`: a node takes no new jobs, and those of others that run there end first. */
import { setTimeout as delay } from 'node:timers/promises'
import { printDraining } from '../../format/node.ts'
import { answer, type ApiClient } from '../../http/client.ts'
import { NodeUnreachableError } from '../../http/unix-fetch.ts'
import type { LeaseView, ProviderView } from '../../../jobs/node.ts'
import type { Invocation } from '../../command/command.ts'
import { connect, placeFlags } from '../../connection/connect.ts'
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

/** How a drain ended: no job is left, the user stopped waiting, or the node was told to offer again. */
export type Drained = 'idle' | 'interrupted' | 'offering'

const POLL_MS = 250

export async function drainNode(invocation: Invocation<DrainFlags>): Promise<number> {
  const { flags, output } = invocation
  const deadlineMs = deadlineOf(flags)
  const client = await connect(invocation)
  const { result, jobs } = await drain(client, { deadlineMs, stop: false, err: output.err })
  const where = placeFlags(flags)
  if (result === 'offering') throw offersAgain()
  if (output.json) printJson(output, { drained: result === 'idle', jobs })
  if (result === 'interrupted') return interrupted(output.err, where, false)
  output.err.line(
    `no hosted jobs are running, and none are accepted until you run: swarm provider resume${where}   (stop the node: swarm stop${where})`
  )
  return ExitCode.ok
}

/** The value of `--deadline` in milliseconds. */
export function deadlineOf({ deadline }: DrainFlags): number | undefined {
  return deadline === undefined ? undefined : time('--deadline', deadline, ['0s', '7d'])
}

/** What a user who stopped waiting is told. The node goes on by itself. Returns the exit code. */
export function interrupted({ line }: Sink, where: string, stops: boolean): number {
  line(
    `the node accepts no new jobs${stops ? ' and stops when the last one has finished' : ''}, even after this command exits`
  )
  line(`stop the jobs now: swarm drain --deadline 0s${where}`)
  line(`accept jobs again: swarm provider resume${where}`)
  return INTERRUPT_EXIT_CODE
}

/** Somebody told the node to offer again, which ends a drain. */
export function offersAgain(): CliError {
  const message = 'the node was resumed and keeps running'
  return new CliError(ExitCode.stopped, 'ERR_DRAIN_CANCELLED', message)
}

/**
 * Asks a node to drain, and shows what it waits for. With `stop`, the node stops by itself at the end.
 * Returns the ids of the jobs that it waited for.
 */
export async function drain(
  client: ApiClient,
  options: { deadlineMs: number | undefined; stop: boolean; restart?: boolean; err: Sink }
): Promise<{ result: Drained; jobs: string[] }> {
  const { deadlineMs, stop, restart = false, err } = options
  using interrupt = listenForInterrupt()
  const json = { stop, restart, ...(deadlineMs === undefined ? {} : { deadlineMs }) }
  const view = await answer(client.drain.$post({ json }))
  if (view.leases.length > 0) printWaiting(err, view.leases, stop)
  return await untilIdle(client, view, err, interrupt.signal)
}

/** Shows how the jobs of others end that run on a node now. `first` is what the node said when it was asked to end them. */
export async function untilIdle(
  client: ApiClient,
  first: ProviderView,
  err: Sink,
  interrupt: AbortSignal
): Promise<{ result: Drained; jobs: string[] }> {
  const steps = createSteps(err, Date.now())
  let view: ProviderView | undefined = first
  const jobs = [...new Set(view.leases.map(({ job }) => job))]
  let waiting = view.leases
  try {
    for (;;) {
      // A pause can be over before its jobs have ended, and then new ones come.
      const left: LeaseView[] = (view?.leases ?? []).filter(({ job }) => jobs.includes(job))
      for (const { job, name } of waiting)
        if (!left.some((lease) => lease.job === job)) steps.note(`${job}  ${plain(name)}  has ended`)
      waiting = left
      if (first.draining && view?.draining === false) return { result: 'offering', jobs }
      if (view === undefined || left.length === 0) return { result: 'idle', jobs }
      if (interrupt.aborted) return { result: 'interrupted', jobs }
      steps.now(waitingText({ ...view, leases: left }))
      await pause(interrupt)
      view = await viewOf(client)
    }
  } finally {
    steps.close()
  }
}

function printWaiting(err: Sink, leases: readonly LeaseView[], stop: boolean): void {
  printDraining(err, leases)
  const then = stop ? 'the node accepts no new jobs and stops when these have finished' : 'the node accepts no new jobs'
  err.line(`${then}. Ctrl+C stops waiting; the node keeps running`)
}

function waitingText({ leases, drainsUntilAt }: ProviderView): string {
  const text = `waiting for ${count(leases.length, 'job')}`
  if (drainsUntilAt === undefined) return text
  const leftMs = drainsUntilAt - Date.now()
  return leftMs > 0 ? `${text}, stopping in ${duration(leftMs)}` : `${text}, stopping; files are packed first`
}

async function pause(signal: AbortSignal): Promise<void> {
  await delay(POLL_MS, undefined, { signal }).catch(() => {})
}

/** Undefined if the node has stopped meanwhile. */
async function viewOf(client: ApiClient): Promise<ProviderView | undefined> {
  try {
    return await answer(client.provider.$get())
  } catch (error) {
    if (error instanceof NodeUnreachableError) return undefined
    throw error
  }
}
