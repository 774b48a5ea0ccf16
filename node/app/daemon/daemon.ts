/** Runs a node in this process, with its HTTP API, its log and its signal handlers. */
import { listConfig, type LoadedConfig } from '../../core/config/index.ts'
import { recordStartOutcome } from '../../core/disk/failed-start.ts'
import { swarmVersion } from '../../core/installation.ts'
import { settleWithin } from '../../core/waiting.ts'
import { JobPhase } from '../../jobs/job.ts'
import type { SwarmNode } from '../../jobs/node.ts'
import type { ServicesHost } from '../../workloads/serving/address.ts'
import { ExitCode } from '../command/exit-codes.ts'
import { notifyReady } from '../connection/background.ts'
import { backgroundLog } from '../connection/connect.ts'
import { plain } from '../format/text.ts'
import type { ApiContext } from '../http/context.ts'
import type { ApiServer } from '../http/server.ts'
import type { Sink } from '../terminal/output.ts'
import { execRestart } from './again.ts'
import { exitOnStopSignal, lifecycle, type LifecycleHooks } from './lifecycle.ts'
import { nodeOutput, type StderrKind } from './log-file.ts'
import { createNodeLog } from './log.ts'
import { collectWhenIdle, trackIdle } from './memory.ts'
import { logNewerVersions } from './newer.ts'
import { logNotices } from './notices.ts'
import { followTimeZone } from './time-zone.ts'
import { isConfined } from '../../machine/privileged/monitor/confined.ts'

/** How long the API may take to close, and how long the process may then take to exit on its own. */
const API_CLOSE_MS = 5000
const FORCED_EXIT_DELAY_MS = 1000

interface DaemonOptions {
  socket: string
  stderr: Sink
  /** For a confined node, where its monitor's stderr goes. */
  stderrIs?: StderrKind
  /** If the node is a deputy, the peer ID of its host. */
  deputyHost?: string | undefined
  /** If the node is a deputy, what its host does for its services. */
  servicesHost?: ServicesHost
  /** Why the node could not be confined, if it should have been. */
  confinementProblem?: string | undefined
  /** Called before the API listens and workloads resume. */
  onCreated?: (node: SwarmNode) => Promise<void>
  /** Called once the API is listening, with the sink of the node's log. */
  onReady: (node: SwarmNode, err: Sink, api: ApiServer) => Promise<void>
}

/** Resolves with the exit code when the node has ended. */
export async function runDaemon(
  loaded: LoadedConfig,
  { socket, stderr, deputyHost, servicesHost, confinementProblem, onCreated, onReady, ...outputOptions }: DaemonOptions
): Promise<number> {
  const { config } = loaded
  const err = nodeOutput(stderr, backgroundLog(config.dataDir), outputOptions)
  followTimeZone((text) => err.line(`warning: ${text}`))
  const startupSignalHandlers = exitOnStopSignal()
  const loginRelayWatcher =
    config.loginRelay === undefined
      ? undefined
      : new (await import('./way-out.ts')).LoginRelayWatcher(config.loginRelay, err)
  await loginRelayWatcher?.refresh()
  // Only this import loads libp2p, level and the rest of the node.
  const { createNode } = await import('../../jobs/create.ts')
  const { openOutside } = await import('../../network/p2p/outside.ts')
  const node = await recordStartOutcome(
    config.dataDir,
    createNode({
      config,
      sources: loaded.sources,
      version: swarmVersion(),
      outside: openOutside(config),
      deputyHost,
      confinementProblem,
      onSlowStart: (notice) => err.line(notice)
    })
  )
  if (onCreated !== undefined) await closeOnFailure(node, onCreated(node))
  const stopController = new AbortController()
  let log = await createNodeLog(err, config.logLevel)
  let isRestarting = false
  let closeServices: ApiServer['closeServices'] = async () => {}
  const hooks: LifecycleHooks = {
    async detachFromTerminal() {
      err.moveToFile()
      log = await createNodeLog(err, config.logLevel)
      log.write('info', 'the terminal was closed; the node keeps running in the background until `swarm stop`')
    },
    // A restart keeps the replicas, which saves a cold start. Only its host knows whether a deputy will be back soon.
    closeServices: async () => await closeServices(!isRestarting && deputyHost === undefined)
  }
  const nodeLifecycle = lifecycle(node, err, hooks, config)
  startupSignalHandlers[Symbol.dispose]()
  // A repeated signal must not kill a node that has closed and is about to exit.
  process.on('SIGTERM', () => {})
  let isShutdownRequested = false
  const shutdown: ApiContext['shutdown'] = async (options) => {
    isShutdownRequested = true
    isRestarting = options?.restart === true
    await nodeLifecycle.shutdown()
  }
  const { serveApi } = await import('../http/server.ts')
  const onFault = (error: unknown): void =>
    log.write('error', `fault: ${error instanceof Error ? (error.stack ?? error.message) : String(error)}`)
  // Start the API last, since `--detach` treats a confined node as ready once its socket is listening.
  if (config.metricsPort !== undefined) {
    const { serveMetrics } = await import('../http/metrics-port.ts')
    await closeOnFailure(node, serveMetrics(node, config.metricsPort, stopController.signal))
  }
  const api = await closeOnFailure(
    node,
    serveApi(node, {
      socket,
      version: swarmVersion(),
      shutdown,
      onFault,
      explain: async (view, self) => (await import('../job-text/summary.ts')).explain(view, self),
      modelHub: config.modelHub,
      strict: config.strict,
      python: config.python,
      needsToken: config.sandbox !== 'full' && !isConfined(),
      webOrigins: config.webOrigins,
      servicesHost,
      settings: listConfig(loaded)
    })
  ).catch((error: unknown) => {
    stopController.abort()
    throw error
  })
  closeServices = api.closeServices
  try {
    await onReady(node, err, api)
    void logNotices(node, () => log, stopController.signal).catch(onFault)
    void logNewerVersions(node, () => log, stopController.signal).catch(onFault)
    void loginRelayWatcher?.watch(node, stopController.signal).then(nodeLifecycle.giveUp, () => {})
    if (!isConfined()) notifyReady()
    const idle = trackIdle(node.events({ signal: stopController.signal }), () => isBusy(node))
    void idle.ended.catch(onFault)
    collectWhenIdle(idle.isIdle, stopController.signal)
    return await nodeLifecycle.ended.catch((error: Error) => {
      if (!isShutdownRequested) throw error
      // `swarm stop` has already reported the error. A nonzero exit code would make a service manager restart the node.
      err.line(`not saved: ${plain(error.message)}`)
      return ExitCode.ok
    })
  } finally {
    stopController.abort()
    await settleWithin(API_CLOSE_MS, api.close())
    if (isRestarting) execRestart(err, backgroundLog(config.dataDir))
    scheduleForcedExit()
  }
}

/**
 * Forces an exit if the process lingers. A timer or socket leaked by a library, for example after a failed write, must
 * not keep the process and its ports alive.
 */
function scheduleForcedExit(): void {
  setTimeout(() => process.exit(), FORCED_EXIT_DELAY_MS).unref()
}

/** Whether the node hosts any job, or has an unfinished job of its own. */
function isBusy(node: SwarmNode): boolean {
  return node.provider.view().leases.length > 0 || node.jobs().some(({ phase }) => phase !== JobPhase.ended)
}

async function closeOnFailure<T>(node: SwarmNode, work: Promise<T>): Promise<T> {
  try {
    return await work
  } catch (error) {
    await node.close()
    throw error
  }
}
