/** `swarm start`: a node in this terminal, or with `--detach` in the background. */
import { type Config, givenFlags, listConfig, loadConfig, type LoadedConfig } from '../../../core/config/index.ts'
import { membershipIn } from '../../../core/config/membership.ts'
import { noteStart } from '../../../core/disk/failed-start.ts'
import { FIRST_START, firstStartAt } from '../../../core/offering/lifetime.ts'
import { answer, apiClient } from '../../http/client.ts'
import type { ApiContext } from '../../http/context.ts'
import { isAlive } from '../../http/socket.ts'
import { JobPhase } from '../../../jobs/job.ts'
import type { NodeStatus, SwarmNode } from '../../../jobs/node.ts'
import { startInBackground, notifyReady } from '../../connection/background.ts'
import type { CommonFlags, Invocation } from '../../command/command.ts'
import { ANSWER_MS, backgroundLog, configuredSocket, placeFlags } from '../../connection/connect.ts'
import { type CliError, internalError } from '../../command/errors.ts'
import { ExitCode } from '../../command/exit-codes.ts'
import { howToMeet } from '../network/open.ts'
import { canAsk } from '../../terminal/question.ts'
import { OPEN_NETWORK } from '../../../../protocol/network/names.ts'
import { printFields } from '../../format/table.ts'
import { plain } from '../../format/text.ts'
import { type Output, printJson, warn } from '../../terminal/output.ts'
import { identity, offer } from '../own-node/status.ts'
import { settleWithin } from '../../../core/waiting.ts'
import { swarmVersion, TYPED } from '../../../core/installation.ts'
import { isStartedAgain, startAgain } from '../../daemon/again.ts'
import { setUpIfFresh, takeJoinToken } from '../../connection/join-token.ts'
import { exitOnStopSignal, lifecycle } from '../../daemon/lifecycle.ts'
import { createNodeLog } from '../../daemon/log.ts'
import { nodeOutput } from '../../daemon/log-file.ts'
import { collectWhenIdle, trackIdle } from '../../daemon/memory.ts'
import { logNewerVersions } from '../../daemon/newer.ts'
import { logNotices } from '../../daemon/notices.ts'
import { withFreePort } from '../../daemon/shared-port.ts'
import { checkOwnership } from '../../../core/store/ownership.ts'
import { ReachKind } from '../../../network/reach-kind.ts'
import { jobMaker } from '../../daemon/job-maker.ts'

/** How long the API may take to close, and the process to end by itself after that. */
const API_CLOSE_MS = 5000
const LAST_EXIT_MS = 1000

/** The flags of `start` that are not settings. */
export interface StartFlags {
  detach?: true
  dryRun?: true
}

/** Resolves when the node has ended or, with `--detach`, when it is ready. @throws CliError if it runs already */
export async function start(invocation: Invocation<StartFlags>): Promise<number> {
  const { flags, output, env, command } = invocation
  const given = { ...givenFlags(command), dataDir: flags.dataDir, apiSocket: flags.apiSocket }
  let loaded = loadConfig(given, env)
  const { config, warnings } = loaded
  for (const warning of warnings) warn(output.err, warning)
  if (flags.dryRun === true) {
    const { previewOffer, printOffer } = await import('./offer.ts')
    printOffer(output, config, await previewOffer(loaded, env))
    return ExitCode.ok
  }
  const socket = configuredSocket(config)
  if (await isAlive(socket)) throw await alreadyRunningError(socket, config.dataDir)
  checkOwnership(config.dataDir)
  if (await takeJoinToken(loaded, env, output.err)) loaded = loadConfig(given, env)
  if (membershipIn(loaded.config) !== undefined) await setUpIfFresh(config, output.err)
  else if (canAsk(output) && !isStartedAgain(env)) {
    const { askBeforeStart } = await import('../network/questions.ts')
    if (await askBeforeStart(output.err, loaded)) loaded = loadConfig(given, env)
  }
  return flags.detach === true
    ? await startDetached(invocation, config, socket)
    : await runHere(output, await withFreePort(loaded, output.err), socket, howToLook(flags))
}

function howToLook(flags: CommonFlags): string {
  return `to open the dashboard: ${TYPED.swarm} dashboard${placeFlags(flags)}`
}

async function alreadyRunningError(socket: string, dataDir: string): Promise<CliError> {
  const init = { signal: AbortSignal.timeout(ANSWER_MS) }
  const status = await answer(apiClient(socket).status.$get({}, { init })).catch(() => undefined)
  const node = status === undefined ? 'a node that is not responding' : `node ${status.name} (pid ${status.pid})`
  return internalError(
    'ERR_NODE_RUNS',
    `the data directory ${dataDir} is in use by ${node}`,
    '`swarm status` shows it, `swarm stop` stops it; a second node needs its own directory: --data-dir'
  )
}

async function startDetached(
  { flags, output, env }: Invocation<StartFlags>,
  { dataDir, apiSocket }: Config,
  socket: string
): Promise<number> {
  const passed = process.argv
    .slice(process.argv.indexOf('start') + 1)
    .filter((word) => word !== '-d' && word !== '--detach' && word !== '--json')
  const { pid, logFile } = await startInBackground(
    dataDir,
    apiSocket === undefined ? passed : [...passed, '--api-socket', apiSocket],
    // `--for` includes the time that questions and the first setup have taken.
    { ...env, [FIRST_START]: String(firstStartAt()) }
  )
  const client = apiClient(socket)
  const status = await answer(client.status.$get())
  if (output.json) printJson(output, { pid, logFile, status })
  else {
    printStatus(output, status)
    if (status.network === OPEN_NETWORK && (await answer(client.peers.$get())).peers.length === 0)
      output.err.line(howToMeet(status))
    output.err.line(
      `running in the background (pid ${pid}, log ${logFile}); stop it with: swarm stop${placeFlags(flags)}`
    )
    output.err.line(howToLook(flags))
    if (status.reach?.kind === ReachKind.unknown)
      output.err.line(`in a moment, \`swarm status${placeFlags(flags)}\` shows how this node is reachable`)
  }
  return ExitCode.ok
}

async function runHere(given: Output, loaded: LoadedConfig, socket: string, howToLook: string): Promise<number> {
  const { config } = loaded
  const err = nodeOutput(given.err, backgroundLog(config.dataDir))
  const output = { ...given, err }
  const starting = exitOnStopSignal()
  const wayOut =
    config.loginRelay === undefined
      ? undefined
      : new (await import('../../daemon/way-out.ts')).WayOut(config.loginRelay, err)
  await wayOut?.refresh()
  // Only this import loads libp2p, level and the rest of the node.
  const { createNode } = await import('../../../jobs/create.ts')
  const { openOutside } = await import('../../../network/p2p/outside.ts')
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
  let [isAskedToEnd, isRestarting] = [false, false]
  const shutdown: ApiContext['shutdown'] = async (options) => {
    isAskedToEnd = true
    isRestarting = options?.restart === true
    await life.shutdown()
  }
  const { serveApi } = await import('../../http/server.ts')
  const onFault = (error: unknown): void =>
    log.write('error', `fault: ${error instanceof Error ? (error.stack ?? error.message) : String(error)}`)
  const api = await closeOnFailure(
    node,
    serveApi(node, {
      socket,
      version: swarmVersion(),
      shutdown,
      onFault,
      maker: jobMaker(config),
      python: config.python,
      needsToken: config.sandbox !== 'full',
      webOrigins: config.webOrigins,
      settings: listConfig(loaded)
    })
  )
  try {
    if (config.metricsPort !== undefined) {
      const { serveMetrics } = await import('../../http/metrics-port.ts')
      await closeOnFailure(node, serveMetrics(node, config.metricsPort, ending.signal))
    }
    const status = await node.status()
    if (output.json) printJson(output, status)
    else printStatus(output, status)
    if (status.network === OPEN_NETWORK && node.peers().length === 0) err.line(howToMeet(status))
    err.line(howToLook)
    err.line(err.colors.dim('running; Ctrl+C stops it'))
    void logNotices(node, () => log, ending.signal).catch(onFault)
    void logNewerVersions(node, () => log, ending.signal).catch(onFault)
    void wayOut?.watch(node, ending.signal).then(life.giveUp, () => {})
    notifyReady()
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

function printStatus({ out, err }: Output, status: NodeStatus): void {
  printFields(out, { ...identity(out, status), ...offer(out, status) })
  for (const warning of status.warnings) warn(err, plain(warning))
}
