/**
 * Shuts a node down on signals. The first Ctrl+C drains hosted jobs. A second one stops them, as do SIGTERM, SIGUSR1
 * and the expiry of `--for`. On SIGHUP, such as from a dropped ssh session, a node keeps running if it offers the
 * machine, has jobs or logs to a file.
 */
import { constants } from 'node:os'
import type { Config } from '../../core/config/index.ts'
import { lifetimeOf } from '../../core/offering/lifetime.ts'
import { formatDuration } from '../../core/text/duration.ts'
import { settleWithin } from '../../core/waiting.ts'
import { NodeError, NodeErrorCode } from '../../core/errors.ts'
import { JobPhase } from '../../jobs/job.ts'
import type { SwarmNode } from '../../jobs/node.ts'
import { isSigusr1Pending } from '../../machine/privileged/monitor/signals.ts'
import { printDraining } from '../format/node.ts'
import { ExitCode } from '../command/exit-codes.ts'
import { listed } from '../format/units.ts'
import type { NodeOutput } from './log-file.ts'
import type { Sink } from '../terminal/output.ts'
import { placedJobs, paidJobsWarning, waitingJobsNote } from '../job-text/node-stop.ts'

/**
 * Two interrupts within this time count as one: a terminal sends Ctrl+C to a whole process group, and a wrapper in it may pass
 * it on.
 */
const INTERRUPT_DEBOUNCE_MS = 250

/** Slurm warns with SIGUSR1 before a time limit. */
const STOP_SIGNALS = ['SIGTERM', 'SIGUSR1'] as const

/**
 * The interval for checking the `--for` deadline, which limits how long the node runs. It is polled, because timers
 * pause while the machine is suspended.
 */
const POLL_MS = 1000

/** If shutdown overruns, the node exits this long before its deadline, so that it can still log why. */
const EXIT_MARGIN_MS = 200

/** Time to notify requesters, even if the deadline passed while the machine was suspended. */
const MIN_SHUTDOWN_MS = 2000

/** How long services may take to close. Providers finish stopping a replica on their own after that. */
const CLOSE_SERVICES_MS = 10_000

/** Exits on a stop signal until it is disposed. A container's first process ignores signals without a handler. */
export function exitOnStopSignal(): Disposable {
  const exit = (signal: (typeof STOP_SIGNALS)[number]): never => process.exit(128 + constants.signals[signal])
  for (const signal of STOP_SIGNALS) process.on(signal, exit)
  return {
    [Symbol.dispose]() {
      for (const signal of STOP_SIGNALS) process.off(signal, exit)
    }
  }
}

export interface LifecycleHooks {
  /** Detaches the node from its closed terminal. */
  detachFromTerminal: () => Promise<void>
  /** Called once, before the node closes. */
  closeServices: () => Promise<void>
}

export interface Lifecycle {
  /** Stops the node and its leases. Resolves once the shutdown is initiated. */
  shutdown: () => Promise<void>
  /** Stops the node, and makes `ended` reject with this error. */
  giveUp: (error: Error) => void
  /** Resolves with the exit code when the node is closed. Rejects if it failed on its own. */
  ended: Promise<number>
}

/** Handles signals until the node has stopped. */
export function lifecycle(
  node: SwarmNode,
  sink: NodeOutput,
  { detachFromTerminal, closeServices }: LifecycleHooks,
  timeLimits: Partial<Pick<Config, 'for' | 'shutdownTimeout'>> = {}
): Lifecycle {
  let interrupts = 0
  let closing: Promise<void> | undefined
  let deadline: { mono: number; timer: NodeJS.Timeout | undefined } | undefined
  let closingServices: Promise<void> | undefined
  const closeServicesInTime = (): Promise<void> => {
    const leftMs = (deadline?.mono ?? Infinity) - performance.now()
    return (closingServices ??= settleWithin(Math.min(CLOSE_SERVICES_MS, leftMs / 4), closeServices()))
  }
  const close = (): Promise<void> => (closing ??= closeServicesInTime().then(async () => await closeNode(node, sink)))
  const closeAtOnce = async (): Promise<void> => {
    // Hosted jobs may use up all the time that is left.
    void closeServicesInTime()
    if (node.provider.view().leases.length > 0) await node.provider.endLeases()
    await close()
  }
  const closeDrained = async (): Promise<void> => {
    if (await drain(node, sink)) return await close()
    sink.line('the node was resumed and keeps running')
    interrupts = 0
  }
  let lastInterruptAt = Number.NEGATIVE_INFINITY
  const onInterrupt = (): void => {
    const isDuplicate = performance.now() - lastInterruptAt < INTERRUPT_DEBOUNCE_MS
    lastInterruptAt = performance.now()
    if (isDuplicate) return
    interrupts++
    if (interrupts > 2) process.exit(ExitCode.internal)
    if (interrupts === 1) closeDrained().catch(fail)
    else if (closing === undefined) endLeases(node, sink).then(close).catch(fail)
    else sink.line('the node is stopping; press Ctrl+C again to quit immediately')
  }
  const onTerminate = (): void => void closeAtOnce().catch(fail)
  const stopWithin = (reason: string, withinMs = Infinity): void => {
    const mono = performance.now() + withinMs
    // srun delivers SIGTERM twice, so a repeated signal must not extend the deadline.
    if (deadline !== undefined && deadline.mono <= mono) return
    clearTimeout(deadline?.timer)
    const isLimited = withinMs < Infinity
    deadline = { mono, timer: isLimited ? setTimeout(exitAfterTimeout, withinMs - EXIT_MARGIN_MS, sink) : undefined }
    sink.line(`${reason}: stopping${isLimited ? ` within ${formatDuration(Math.round(withinMs / 1000) * 1000)}` : ''}`)
    if (isLimited) node.provider.limitShutdown(withinMs)
    onTerminate()
  }
  const onStopSignal = (signal: string): void => stopWithin(signal, timeLimits.shutdownTimeout)
  let lifetime = lifetimeOf(timeLimits)
  const pollTimer = setInterval(() => {
    if (isSigusr1Pending()) onStopSignal('SIGUSR1')
    if (lifetime === undefined || Date.now() < lifetime.jobsEndAt) return
    stopWithin('the time of --for is almost over', Math.max(MIN_SHUTDOWN_MS, lifetime.exitsAt - Date.now()))
    lifetime = undefined
  }, POLL_MS).unref()
  const onHangup = (): void => {
    if (sink.isFile) return
    const { settings, leases, closed } = node.provider.view()
    const isOffered = settings.offering || closed !== undefined
    const isNeeded = isOffered || leases.length > 0 || node.jobs().some(({ phase }) => phase !== JobPhase.ended)
    if (isNeeded && closing === undefined) void detachFromTerminal().catch(fail)
    else onTerminate()
  }
  const { promise, resolve, reject } = Promise.withResolvers<number>()
  // Pending calls reject as soon as shutdown begins. Ignore that: `node.closed` reports the outcome.
  const fail = (error: unknown): void => (isShutdownError(error) ? undefined : reject(error as Error))
  process.on('SIGINT', onInterrupt)
  for (const signal of STOP_SIGNALS) process.on(signal, onStopSignal)
  process.on('SIGHUP', onHangup)
  // Shut down if the join token is revoked, since the machine then has no requesters.
  let fatalError: Error | undefined
  const giveUp = (error: Error): void => {
    fatalError = error
    onTerminate()
  }
  void node.ownerLink.refused.then(giveUp)
  node.closed.then(() => (fatalError === undefined ? resolve(ExitCode.ok) : reject(fatalError)), reject)
  const ended = promise.finally(() => {
    process.off('SIGINT', onInterrupt)
    for (const signal of STOP_SIGNALS) process.off(signal, onStopSignal)
    clearInterval(pollTimer)
    clearTimeout(deadline?.timer)
    process.off('SIGHUP', onHangup)
  })
  return {
    ended,
    giveUp,
    shutdown: async () => {
      setImmediate(onTerminate)
    }
  }
}

function exitAfterTimeout(sink: Sink): never {
  sink.line(
    'the node could not stop in time, so results or checkpoints may be lost; give it a longer --shutdown-timeout'
  )
  return process.exit(ExitCode.internal)
}

function isShutdownError(error: unknown): boolean {
  return error instanceof NodeError && (error.code === NodeErrorCode.stopping || error.code === NodeErrorCode.failed)
}

/** Stops accepting jobs, lists the hosted jobs and waits for them. Returns false if the provider is resumed. */
async function drain(node: SwarmNode, sink: Sink): Promise<boolean> {
  const { leases } = node.provider.view()
  sink.line()
  if (leases.length === 0) return true
  printDraining(sink, leases)
  sink.line('the node accepts no new jobs and stops when these have finished. Press Ctrl+C again to stop them now.')
  return await node.provider.drain()
}

async function endLeases(node: SwarmNode, sink: Sink): Promise<void> {
  const { leases } = node.provider.view()
  sink.line(
    `\nstopping ${listed(leases.map(({ job }) => job)) || 'the node'}; their files are packed and downloaded first …`
  )
  await node.provider.endLeases()
}

async function closeNode(node: SwarmNode, sink: Sink): Promise<void> {
  const status = await node.status()
  if (status.paidJobs.length > 0) sink.line(paidJobsWarning(status.paidJobs))
  if (status.waitingJobs.length > 0) sink.line(waitingJobsNote(status.waitingJobs))
  // This node's own jobs that also ran here. Their leases have ended by now, but they may still be collecting results.
  const hosted = node.jobs().filter(({ members }) => members.some(({ peer }) => peer === status.peer))
  const continuing = placedJobs(status, hosted)
  if (continuing.length > 0)
    sink.line(
      `your jobs keep running on their providers: ${continuing.join(', ')}; their results are downloaded when this node is restarted`
    )
  await node.close()
}
