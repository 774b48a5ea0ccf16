/**
 * Ends a node on signals. The first Ctrl+C waits for the jobs of others, a second one ends them, and so does SIGTERM. If its
 * terminal is closed, as by a dropped ssh session, a node with an offer or jobs goes on, and so does one that logs to a file.
 */
import { NodeError, NodeErrorCode } from '../../../core/errors.ts'
import { JobPhase } from '../../../jobs/job.ts'
import type { SwarmNode } from '../../../jobs/node.ts'
import { printLeases } from '../own-node/drain.ts'
import { ExitCode } from '../command/exit-codes.ts'
import { listed } from '../format/units.ts'
import type { NodeOutput } from './log-file.ts'
import type { Sink } from '../terminal/output.ts'

/**
 * Two interrupts within this time count as one: a terminal sends Ctrl+C to a whole process group, and a wrapper in it may pass
 * it on.
 */
const SAME_INTERRUPT_MS = 250

export interface Lifecycle {
  /** Ends the node as SIGTERM does. Resolves when that is under way. */
  shutdown: () => Promise<void>
  /** Resolves with the exit code when the node is closed. Rejects if it failed on its own. */
  ended: Promise<number>
}

/** Handles signals until the node has ended. @param goOn continues the node without its terminal */
export function lifecycle(node: SwarmNode, sink: NodeOutput, goOn: () => Promise<void>): Lifecycle {
  let interrupts = 0
  let closing: Promise<void> | undefined
  const close = (): Promise<void> => (closing ??= closeNode(node, sink))
  const closeAtOnce = async (): Promise<void> => {
    if (node.provider.view().leases.length > 0) await node.provider.endLeases()
    await close()
  }
  const closeDrained = async (): Promise<void> => {
    if (await drain(node, sink)) return await close()
    sink.line('the node was resumed and keeps running')
    interrupts = 0
  }
  let lastAt = Number.NEGATIVE_INFINITY
  const onInterrupt = (): void => {
    const isSame = performance.now() - lastAt < SAME_INTERRUPT_MS
    lastAt = performance.now()
    if (isSame) return
    interrupts++
    if (interrupts > 2) process.exit(ExitCode.internal)
    if (interrupts === 1) closeDrained().catch(fail)
    else if (closing === undefined) endLeases(node, sink).then(close).catch(fail)
    else sink.line('the node is stopping; press Ctrl+C again to quit immediately')
  }
  const onTerminate = (): void => void closeAtOnce().catch(fail)
  const onHangup = (): void => {
    if (sink.isFile) return
    const { settings, leases, closed } = node.provider.view()
    const isOffered = settings.offering || closed !== undefined
    const isNeeded = isOffered || leases.length > 0 || node.jobs().some(({ phase }) => phase !== JobPhase.ended)
    if (isNeeded && closing === undefined) void goOn().catch(fail)
    else onTerminate()
  }
  const { promise, resolve, reject } = Promise.withResolvers<number>()
  // Whatever waits on a node is refused as soon as the node begins to end. How that goes, `closed` tells.
  const fail = (error: unknown): void => (isEnding(error) ? undefined : reject(error as Error))
  process.on('SIGINT', onInterrupt)
  process.on('SIGTERM', onTerminate)
  process.on('SIGHUP', onHangup)
  node.closed.then(() => resolve(ExitCode.ok), reject)
  const ended = promise.finally(() => {
    process.off('SIGINT', onInterrupt)
    process.off('SIGTERM', onTerminate)
    process.off('SIGHUP', onHangup)
  })
  return {
    ended,
    shutdown: async () => {
      setImmediate(onTerminate)
    }
  }
}

function isEnding(error: unknown): boolean {
  return error instanceof NodeError && (error.code === NodeErrorCode.stopping || error.code === NodeErrorCode.failed)
}

/** Accepts no new jobs, lists the running jobs of others, and waits until they have ended. False if the node offers again. */
async function drain(node: SwarmNode, sink: Sink): Promise<boolean> {
  const { leases } = node.provider.view()
  sink.line()
  if (leases.length === 0) return true
  printLeases(sink, leases)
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
  const { activeJobs } = await node.status()
  if (activeJobs.length > 0)
    sink.line(
      `your jobs keep running on their providers: ${activeJobs.join(', ')}; their results are downloaded when this node is restarted`
    )
  await node.close()
}
