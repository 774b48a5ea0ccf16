/** Finds the node that a command talks to, and connects to it. */
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { LEVELS, ROOTLESS_LEVELS } from '../../machine/privileged/isolation.ts'
import type { Config, LoadedConfig } from '../../core/config/index.ts'
import type { Command } from 'commander'
import type { ClientResponse } from 'hono/client'
import { anyReleaseClient, responseJson, type ApiClient, apiClient, noteDataDir } from '../http/client.ts'
import { isAlive, socketPath } from '../http/socket.ts'
import type { Action, CommonFlags, Invocation } from '../command/command.ts'
import { type CliError, internalError, UsageError } from '../command/errors.ts'
import { shellWord } from '../format/text.ts'
import { noteOtherVersion } from './other-version.ts'
import { findRootsNode, type RootsNode, rootsNodeNote, withSudo } from './roots-node.ts'
import { type Output, printJson, processOutput, warn } from '../terminal/output.ts'

/** Detects a hung node. A healthy one responds within a second, even on a busy machine. */
export const NODE_RESPONSE_TIMEOUT_MS = 20_000

/** The node that a command talks to, which may not be running. */
export interface NodeLocation {
  dataDir: string
  socket: string
  /** The settings that a node would have if it were started now, and where each comes from. */
  config: Config
  sources: LoadedConfig['sources']
}

export function configuredSocket({ dataDir, apiSocket }: Pick<Config, 'dataDir' | 'apiSocket'>): string {
  const socket = apiSocket ?? socketPath(dataDir)
  noteDataDir(socket, dataDir)
  return socket
}

let pinnedFlags: CommonFlags | undefined

/**
 * Records the flags from which `--on` chose the node. Flags that follow a job file or a map's inputs are parsed only
 * later, and must not select a different node.
 */
export function pinNodeFlags(flags: CommonFlags): void {
  pinnedFlags = { ...flags }
}

function checkPinnedFlags({ dataDir, apiSocket }: CommonFlags): void {
  if (pinnedFlags === undefined) return
  if (apiSocket !== undefined) throw new UsageError('--api-socket and --on name two nodes', 'remove one of them')
  if (dataDir !== undefined && dataDir !== pinnedFlags.dataDir)
    throw new UsageError('with --on, --data-dir cannot follow a file', 'put it directly after `swarm`')
}

/**
 * Locates the node from flags, environment variables and config.json.
 * @throws ConfigError
 */
export async function findNode(flags: CommonFlags, env: NodeJS.ProcessEnv): Promise<NodeLocation> {
  checkPinnedFlags(flags)
  const { loadConfig } = await import('../../core/config/load.ts')
  const { dataDir, apiSocket } = flags
  const { config, sources } = loadConfig({ dataDir, apiSocket }, env)
  return { dataDir: config.dataDir, socket: configuredSocket(config), config, sources }
}

/**
 * A client for the running node.
 * @throws CliError if it is not running
 */
export async function connect(invocation: Pick<Invocation<unknown>, 'flags' | 'env'>): Promise<ApiClient> {
  return (await connectTo(invocation)).client
}

/** Like `connect`, but also reaches an outdated node. */
export async function connectToAnyRelease(invocation: Pick<Invocation<unknown>, 'flags' | 'env'>): Promise<ApiClient> {
  return anyReleaseClient((await connectTo(invocation)).socket, noteOtherVersion)
}

/** Like `connect`, but also returns the socket path. */
export async function connectTo({
  flags,
  env
}: Pick<Invocation<unknown>, 'flags' | 'env'>): Promise<{ client: ApiClient; socket: string }> {
  const nodeLocation = await findNode(flags, env)
  if (!(await isAlive(nodeLocation.socket))) throw nodeNotRunningError(nodeLocation, flags)
  return { client: apiClient(nodeLocation.socket, noteOtherVersion), socket: nodeLocation.socket }
}

/**
 * Builds a command that makes one API request, with its first argument as `name`. With `--json` it prints the response
 * as is, and otherwise through the callback passed to `telling`.
 */
export function requestCommand<T>(
  request: (client: ApiClient, name: string) => Promise<ClientResponse<T, number, 'json'>>
) {
  return {
    telling: <F>(print: (response: T, output: Output, name: string) => void): Action<F> => {
      return async (invocation) => {
        const {
          args: [name = ''],
          output
        } = invocation
        const response = await responseJson(request(await connect(invocation), name))
        if (output.json) printJson(output, response)
        else print(response, output, name)
      }
    }
  }
}

/**
 * Formats the flags that select this node, with a leading space, for use in suggested commands. Empty if there are
 * none.
 */
export function nodeSelectionFlags({ dataDir, apiSocket }: CommonFlags): string {
  const flag = (name: string, value = ''): string => (value === '' ? '' : ` ${name} ${shellWord(value)}`)
  return flag('--data-dir', dataDir) + flag('--api-socket', apiSocket)
}

/**
 * Returns the node that runs as root, if the command may be meant for it: the user specified either its data directory
 * or none at all.
 */
export function intendedRootNode({ dataDir, config, sources }: NodeLocation): RootsNode | undefined {
  const rootNode = findRootsNode()
  // A user who chose a rootless sandbox runs a provider of their own.
  const usesDefaults = config.sandbox === 'full' && sources.dataDir === 'default' && sources.apiSocket === 'default'
  return usesDefaults || rootNode?.dataDir === dataDir ? rootNode : undefined
}

/**
 * Commands that manage this machine as a provider. By default only root's node runs jobs, so they are rarely meant for
 * the user's own node.
 */
const PROVIDER_COMMANDS = /^(?:ban|doctor|drain|friends?|invite|provider|service|status|stop|unban|update)\b/

/** Warns before a command that may be meant for root's node, but not when users submit jobs to their own node. */
export async function warnAboutRootNode(command: Command): Promise<void> {
  const commandNames = (one: Command): string[] =>
    one.parent === null ? [] : [...commandNames(one.parent), one.name()]
  const commandPath = commandNames(command).join(' ')
  // Shells run completion while the user types, so it must not warn.
  if (commandPath === 'completion') return
  // The command itself reports invalid settings.
  const nodeLocation = await findNode(command.optsWithGlobals<CommonFlags>(), process.env).catch(() => undefined)
  const rootNode = nodeLocation && intendedRootNode(nodeLocation)
  if (nodeLocation === undefined || rootNode === undefined) return
  // `--sandbox`, on this command or an earlier start, may have made the user's own node a provider.
  const hasHosted = ROOTLESS_LEVELS.some((level) =>
    existsSync(join(nodeLocation.dataDir, 'host', LEVELS[level].stateDir))
  )
  if (hasHosted || (command.getOptionValue('sandbox') ?? 'full') !== 'full') return
  if (PROVIDER_COMMANDS.test(commandPath) || !(await isAlive(nodeLocation.socket)))
    warn(
      processOutput(false).err,
      rootsNodeNote(rootNode, process.argv.at(-1) === command.name() ? commandPath : `${commandPath} …`)
    )
}

export function nodeNotRunningError(nodeLocation: NodeLocation, flags: CommonFlags): CliError {
  const { dataDir } = nodeLocation
  const rootNode = intendedRootNode(nodeLocation)
  if (rootNode !== undefined)
    return internalError(
      'ERR_NODE_UNREACHABLE',
      `the node on this machine runs as root (pid ${rootNode.pid}), and only root can reach it`,
      `repeat the command with sudo: ${withSudo(rootNode)}`
    )
  const nodeFlags = nodeSelectionFlags(flags)
  return internalError(
    'ERR_NODE_UNREACHABLE',
    `no node is running with the data directory ${dataDir}`,
    `start one: \`swarm start${nodeFlags}\` (in this terminal) or \`swarm start --detach${nodeFlags}\` (in the background)`
  )
}

/** A background node's log. It is in the data directory, so that each node has its own. */
export function backgroundLog(dataDir: string): string {
  return join(dataDir, 'node.log')
}
