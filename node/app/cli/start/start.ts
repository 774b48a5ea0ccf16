/** `swarm start`: runs a node in the foreground, or in the background with `--detach`. */
import { type Config, givenFlags, loadConfig } from '../../../core/config/index.ts'
import { bareTimeWarnings } from '../../../core/config/options.ts'
import { membershipIn } from '../../../core/config/membership.ts'
import { FIRST_START, firstStartAt } from '../../../core/offering/lifetime.ts'
import { isConfinedByDefault } from '../../daemon/confinable.ts'
import { resumeStart, type StartState } from '../../daemon/confined-start.ts'
import { runDaemon } from '../../daemon/daemon.ts'
import { responseJson, apiClient } from '../../http/client.ts'
import { isAlive } from '../../http/socket.ts'
import type { NodeStatus, SwarmNode } from '../../../jobs/node.ts'
import { startInBackground } from '../../connection/background.ts'
import type { CommonFlags, Invocation } from '../../command/command.ts'
import { NODE_RESPONSE_TIMEOUT_MS, configuredSocket, nodeSelectionFlags } from '../../connection/connect.ts'
import { type CliError, internalError } from '../../command/errors.ts'
import { ExitCode } from '../../command/exit-codes.ts'
import { noPeersHint } from '../network/open.ts'
import { canAsk } from '../../terminal/question.ts'
import { OPEN_NETWORK } from '../../../../protocol/network/names.ts'
import { printFields } from '../../format/table.ts'
import { plain } from '../../format/text.ts'
import { type Output, printJson, processOutput, warn } from '../../terminal/output.ts'
import { nodeIdentityFields, nodeOfferFields } from '../own-node/status.ts'
import { SUGGESTED_COMMANDS } from '../../../core/installation.ts'
import { isRestartedProcess } from '../../daemon/again.ts'
import { setUpIfFresh, takeJoinToken } from '../../connection/join-token.ts'
import { withSafeLayers } from '../../daemon/own-layers.ts'
import { withFreePort } from '../../daemon/shared-port.ts'
import { checkOwnership } from '../../../core/store/ownership.ts'
import { ReachKind } from '../../../network/reach-kind.ts'
import { handover } from '../../../machine/privileged/monitor/confined.ts'
import { hasRootSettings } from '../../../core/config/root-settings.ts'

/** The flags of `start` that are not settings. */
export interface StartFlags {
  detach?: true
  dryRun?: true
}

/**
 * Resolves when the node exits or, with `--detach`, when it is ready.
 * @throws CliError if a node is already running
 */
export async function start(invocation: Invocation<StartFlags>): Promise<number> {
  const { flags, output, env, command } = invocation
  // Set only in a confined node, which receives its startup state from the privileged monitor that launched it.
  const handoverState = handover()
  if (handoverState !== undefined)
    return await runNode(resumeStart(handoverState), processOutput(output.json, env), flags)
  const configFlags = { ...givenFlags(command), dataDir: flags.dataDir, apiSocket: flags.apiSocket }
  let loadedConfig = loadConfig(configFlags, env)
  const { config, warnings } = loadedConfig
  for (const warning of [...bareTimeWarnings(configFlags), ...warnings]) warn(output.err, warning)
  if (flags.dryRun === true) {
    const { previewOffer, printOffer } = await import('./offer.ts')
    printOffer(output, config, await previewOffer(loadedConfig, env))
    return ExitCode.ok
  }
  const socket = configuredSocket(config)
  if (await isAlive(socket)) throw await alreadyRunningError(socket, config.dataDir)
  if (config.confine === true) await (await import('../../setup/confinement.ts')).excludeConfinedNode(config.dataDir)
  checkOwnership(config.dataDir)
  if (config.confine === true) await (await import('../../daemon/confine.ts')).checkConfinable(config)
  const hasNewToken = await takeJoinToken(loadedConfig, env, output.err)
  if (hasNewToken) loadedConfig = loadConfig(configFlags, env)
  if (membershipIn(loadedConfig.config) !== undefined) {
    // This node joined with a token, so it is set up unattended. But a confined node can forge its membership file, so
    // in a data directory that one has used, only a new token triggers the setup.
    if (hasNewToken || !hasRootSettings(config.dataDir)) await setUpIfFresh(config, output.err)
  } else if (canAsk(output) && !isRestartedProcess(env)) {
    const { askBeforeStart } = await import('../network/questions.ts')
    if (await askBeforeStart(output.err, loadedConfig)) loadedConfig = loadConfig(configFlags, env)
  }
  const shouldConfine = isConfinedByDefault(loadedConfig.config)
  if (shouldConfine) output.err.line('this node serves strangers; testing whether it can give up root …')
  if (flags.detach === true) return await startDetached(invocation, config, socket)
  loadedConfig = await withFreePort(loadedConfig, output.err)
  if (loadedConfig.config.confine === true) {
    const { execMonitor, checkConfinable } = await import('../../daemon/confine.ts')
    // The user has just enabled confinement at a prompt, so it has not been checked yet.
    if (config.confine !== true) await checkConfinable(loadedConfig.config)
    return await execMonitor(loadedConfig, socket, env)
  }
  const confinementProblem = shouldConfine
    ? await (await import('../../daemon/confine.ts')).confineIfPossible(loadedConfig, socket, env)
    : undefined
  const loaded = { ...loadedConfig, config: withSafeLayers(loadedConfig.config) }
  return await runNode({ loaded, socket, confinementProblem }, output, flags)
}

async function runNode({ loaded, ...startOptions }: StartState, output: Output, flags: CommonFlags): Promise<number> {
  return await runDaemon(loaded, {
    ...startOptions,
    stderr: output.err,
    onReady: (node, err) => printStarted({ ...output, err }, node, flags)
  })
}

function dashboardHint(flags: CommonFlags): string {
  return `to open the dashboard: ${SUGGESTED_COMMANDS.swarm} dashboard${nodeSelectionFlags(flags)}`
}

async function alreadyRunningError(socket: string, dataDir: string): Promise<CliError> {
  const init = { signal: AbortSignal.timeout(NODE_RESPONSE_TIMEOUT_MS) }
  const status = await responseJson(apiClient(socket).status.$get({}, { init })).catch(() => undefined)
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
  const forwardedArgs = process.argv
    .slice(process.argv.indexOf('start') + 1)
    .filter((word) => word !== '-d' && word !== '--detach' && word !== '--json')
  const { pid, logFile } = await startInBackground(
    dataDir,
    apiSocket === undefined ? forwardedArgs : [...forwardedArgs, '--api-socket', apiSocket],
    // `--for` includes the time spent on prompts and on the first setup.
    { ...env, [FIRST_START]: String(firstStartAt()) }
  )
  const client = apiClient(socket)
  const status = await responseJson(client.status.$get())
  if (output.json) printJson(output, { pid, logFile, status })
  else {
    printStatus(output, status)
    if (status.network === OPEN_NETWORK && (await responseJson(client.peers.$get())).peers.length === 0)
      output.err.line(noPeersHint(status))
    output.err.line(
      `running in the background (pid ${pid}, log ${logFile}); stop it with: swarm stop${nodeSelectionFlags(flags)}`
    )
    output.err.line(dashboardHint(flags))
    if (status.reach.kind === ReachKind.unknown)
      output.err.line(`in a moment, \`swarm status${nodeSelectionFlags(flags)}\` shows how this node is reachable`)
  }
  return ExitCode.ok
}

function printStatus({ out, err }: Output, status: NodeStatus): void {
  printFields(out, { ...nodeIdentityFields(out, status), ...nodeOfferFields(out, status) })
  for (const warning of status.warnings) warn(err, plain(warning))
}

async function printStarted(output: Output, node: SwarmNode, flags: CommonFlags): Promise<void> {
  const { err } = output
  const status = await node.status()
  if (output.json) printJson(output, status)
  else printStatus(output, status)
  if (status.network === OPEN_NETWORK && node.peers().length === 0) err.line(noPeersHint(status))
  err.line(dashboardHint(flags))
  err.line(err.colors.dim('running; Ctrl+C stops it'))
}
