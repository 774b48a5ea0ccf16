/** Runs a node in this process, with its HTTP API, its log and its signal handlers. */
import { listConfig, type LoadedConfig } from '../../core/config/index.ts'
import { noteStart } from '../../core/disk/failed-start.ts'
import { swarmVersion } from '../../core/installation.ts'
import { settleWithin } from '../../core/waiting.ts'
import { JobPhase } from '../../jobs/job.ts'
import type { SwarmNode } from '../../jobs/node.ts'
import { ExitCode } from '../command/exit-codes.ts'
import { notifyReady } from '../connection/background.ts'
import { backgroundLog } from '../connection/connect.ts'
import { plain } from '../format/text.ts'
import type { ApiContext } from '../http/context.ts'
import type { Sink } from '../terminal/output.ts'
import { startAgain } from './again.ts'
import { exitOnStopSignal, lifecycle } from './lifecycle.ts'
import { nodeOutput, type StderrKind } from './log-file.ts'
import { createNodeLog } from './log.ts'
import { collectWhenIdle, trackIdle } from './memory.ts'
import { logNewerVersions } from './newer.ts'
import { logNotices } from './notices.ts'
import { isConfined } from '../../machine/privileged/monitor/confined.ts'

/** How long the API may take to close, and the process to end by itself after that. */
const API_CLOSE_MS = 5000
const LAST_EXIT_MS = 1000

interface DaemonOptions {
  socket: string
  stderr: Sink
  /** For a confined node, where its monitor's stderr goes. */
  stderrIs?: StderrKind
  /** Called once the API listens, with the sink of the node's log. */
  onReady: (node: SwarmNode, err: Sink) => Promise<void>
}

/** Resolves with the exit code when the node has ended. */
export async function runDaemon(
  loaded: LoadedConfig,
  { socket, stderr, onReady, ...kind }: DaemonOptions
): Promise<number> {
  const { config } = loaded
  const err = nodeOutput(stderr, backgroundLog(config.dataDir), kind)
  const starting = exitOnStopSignal()
  const wayOut =
    config.loginRelay === undefined ? undefined : new (await import('./way-out.ts')).WayOut(config.loginRelay, err)
  await wayOut?.refresh()
  // Only this import loads libp2p, level and the rest of the node.
  const { createNode } = await import('../../jobs/create.ts')
  const { openOutside } = await import('../../network/p2p/outside.ts')
  const node = await noteStart(
    config.dataDir,
    createNode({ config, version: swarmVersion(), outside: openOutside(config) })
  )
  const ending = new AbortController()
  let log = await createNodeLog(err, config.logLevel)
  const life = lifecycle(
    node,
    err,
    async () => {
      err.moveToFile()
      log = await createNodeLog(err, config.logLevel)
      log.write('info', 'the terminal was closed; the node keeps running in the background until `swarm stop`')
    },
    config
  )
  starting[Symbol.dispose]()
  // A repeated signal must not kill a node that has closed and is about to exit.
  process.on('SIGTERM', () => {})
  let isAskedToEnd = false
  let isRestarting = false
  const shutdown: ApiContext['shutdown'] = async (options) => {
    isAskedToEnd = true
    isRestarting = options?.restart === true
    await life.shutdown()
  }
  const { serveApi } = await import('../http/server.ts')
  const onFault = (error: unknown): void =>
    log.write('error', `fault: ${error instanceof Error ? (error.stack ?? error.message) : String(error)}`)
  // The API comes last, since `--detach` takes a confined node for ready when its socket listens.
  if (config.metricsPort !== undefined) {
    const { serveMetrics } = await import('../http/metrics-port.ts')
    await closeOnFailure(node, serveMetrics(node, config.metricsPort, ending.signal))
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
      python: config.python,
      needsToken: config.sandbox !== 'full' && !isConfined(),
      webOrigins: config.webOrigins,
      settings: listConfig(loaded)
    })
  ).catch((error: unknown) => {
    ending.abort()
    throw error
  })
  try {
    await onReady(node, err)
    void logNotices(node, () => log, ending.signal).catch(onFault)
    void logNewerVersions(node, () => log, ending.signal).catch(onFault)
    void wayOut?.watch(node, ending.signal).then(life.giveUp, () => {})
    if (!isConfined()) notifyReady()
    const idle = trackIdle(node.events({ signal: ending.signal }), () => isAtWork(node))
    void idle.ended.catch(onFault)
    collectWhenIdle(idle.isIdle, ending.signal)
    return await life.ended.catch((error: Error) => {
      if (!isAskedToEnd) throw error
      // `swarm stop` has told its user. With another exit code, a service would start the node again.
      err.line(`not saved: ${plain(error.message)}`)
      return ExitCode.ok
    })
  } finally {
    ending.abort()
    await settleWithin(API_CLOSE_MS, api.close())
    if (isRestarting) startAgain(err, backgroundLog(config.dataDir))
    exitIfOpen()
  }
}

/** A timer or socket that a library forgot, for example after a failed write, must not keep the ended node and its ports. */
function exitIfOpen(): void {
  setTimeout(() => process.exit(), LAST_EXIT_MS).unref()
}

/** Whether jobs of others run here, or jobs of this node elsewhere. */
function isAtWork(node: SwarmNode): boolean {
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
