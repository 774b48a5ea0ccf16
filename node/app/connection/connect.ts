/** Finds the node that a command talks to, and connects to it. */
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { LEVELS, ROOTLESS_LEVELS } from '../../machine/privileged/isolation.ts'
import type { Config, LoadedConfig } from '../../core/config/index.ts'
import type { Command } from 'commander'
import type { ClientResponse } from 'hono/client'
import { answer, type ApiClient, apiClient, noteDataDir } from '../http/client.ts'
import { isAlive, socketPath } from '../http/socket.ts'
import type { Action, CommonFlags, Invocation } from '../command/command.ts'
import { type CliError, internalError, UsageError } from '../command/errors.ts'
import { shellWord } from '../format/text.ts'
import { noteOtherVersion } from './other-version.ts'
import { findRootsNode, type RootsNode, rootsNodeNote, withSudo } from './roots-node.ts'
import { type Output, printJson, processOutput, warn } from '../terminal/output.ts'

/** Detects a hung node. A healthy one responds within a second, even on a busy machine. */
export const ANSWER_MS = 20_000

/** The node that a command talks to, which may not be running. */
export interface NodePlace {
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

/** For `--on`, which chooses the nodes before the flags after a job file or a map's inputs are parsed. */
export function pinNodeFlags(flags: CommonFlags): void {
  pinnedFlags = { ...flags }
}

function checkPinnedFlags({ dataDir, apiSocket }: CommonFlags): void {
  if (pinnedFlags === undefined) return
  if (apiSocket !== undefined) throw new UsageError('--api-socket and --on name two nodes', 'remove one of them')
  if (dataDir !== undefined && dataDir !== pinnedFlags.dataDir)
    throw new UsageError('with --on, --data-dir cannot follow a file', 'put it directly after `swarm`')
}

/** Finds the node by flags, variables and config.json. @throws ConfigError */
export async function findNode(flags: CommonFlags, env: NodeJS.ProcessEnv): Promise<NodePlace> {
  checkPinnedFlags(flags)
  const { loadConfig } = await import('../../core/config/load.ts')
  const { dataDir, apiSocket } = flags
  const { config, sources } = loadConfig({ dataDir, apiSocket }, env)
  return { dataDir: config.dataDir, socket: configuredSocket(config), config, sources }
}

/** A client for the running node. @throws CliError if it does not run */
export async function connect(invocation: Pick<Invocation<unknown>, 'flags' | 'env'>): Promise<ApiClient> {
  return (await connectTo(invocation)).client
}

/** Like `connect`, but also returns the socket path. */
export async function connectTo({
  flags,
  env
}: Pick<Invocation<unknown>, 'flags' | 'env'>): Promise<{ client: ApiClient; socket: string }> {
  const place = await findNode(flags, env)
  if (!(await isAlive(place.socket))) throw notRunning(place, flags)
  return { client: apiClient(place.socket, noteOtherVersion), socket: place.socket }
}

/**
 * Builds a command that makes one API request, with its first argument as `name`. With `--json` it prints the response
 * as is, and otherwise through the callback passed to `telling`.
 */
export function asking<T>(ask: (client: ApiClient, name: string) => Promise<ClientResponse<T, number, 'json'>>) {
  return {
    telling: <F>(tell: (found: T, output: Output, name: string) => void): Action<F> => {
      return async (invocation) => {
        const {
          args: [name = ''],
          output
        } = invocation
        const found = await answer(ask(await connect(invocation), name))
        if (output.json) printJson(output, found)
        else tell(found, output, name)
      }
    }
  }
}

/** The flags with which another command reaches the same node, after a space. Empty if there are none. */
export function placeFlags({ dataDir, apiSocket }: CommonFlags): string {
  const flag = (name: string, value = ''): string => (value === '' ? '' : ` ${name} ${shellWord(value)}`)
  return flag('--data-dir', dataDir) + flag('--api-socket', apiSocket)
}

/** Root's running node, if the command may be meant for it: the user specified its data directory, or none. */
export function rootsNodeBeside({ dataDir, config, sources }: NodePlace): RootsNode | undefined {
  const roots = findRootsNode()
  // A user who chose a rootless sandbox runs a provider of their own.
  const isUnnamed = config.sandbox === 'full' && sources.dataDir === 'default' && sources.apiSocket === 'default'
  return isUnnamed || roots?.dataDir === dataDir ? roots : undefined
}

/** Commands about the machine and its offer. By default only root's node runs jobs, so they rarely mean the user's own. */
const ABOUT_THE_MACHINE = /^(?:ban|doctor|drain|friends?|invite|provider|service|status|stop|unban|update)\b/

/** Warns before a command that may be meant for root's node, but not when users submit jobs to their own node. */
export async function noteRootsNode(command: Command): Promise<void> {
  const names = (one: Command): string[] => (one.parent === null ? [] : [...names(one.parent), one.name()])
  const words = names(command).join(' ')
  // Shells run completion while the user types, so it must not warn.
  if (words === 'completion') return
  // The command itself reports invalid settings.
  const place = await findNode(command.optsWithGlobals<CommonFlags>(), process.env).catch(() => undefined)
  const roots = place && rootsNodeBeside(place)
  if (place === undefined || roots === undefined) return
  // `--sandbox`, on this command or an earlier start, may have made the user's own node a provider.
  const hasHosted = ROOTLESS_LEVELS.some((level) => existsSync(join(place.dataDir, 'host', LEVELS[level].stateDir)))
  if (hasHosted || (command.getOptionValue('sandbox') ?? 'full') !== 'full') return
  if (ABOUT_THE_MACHINE.test(words) || !(await isAlive(place.socket)))
    warn(processOutput(false).err, rootsNodeNote(roots, process.argv.at(-1) === command.name() ? words : `${words} …`))
}

export function notRunning(place: NodePlace, flags: CommonFlags): CliError {
  const { dataDir } = place
  const roots = rootsNodeBeside(place)
  if (roots !== undefined)
    return internalError(
      'ERR_NODE_UNREACHABLE',
      `the node on this machine runs as root (pid ${roots.pid}), and only root can reach it`,
      `repeat the command with sudo: ${withSudo(roots)}`
    )
  const where = placeFlags(flags)
  return internalError(
    'ERR_NODE_UNREACHABLE',
    `no node is running with the data directory ${dataDir}`,
    `start one: \`swarm start${where}\` (in this terminal) or \`swarm start --detach${where}\` (in the background)`
  )
}

/** A background node's log. It is in the data directory, so that each node has its own. */
export function backgroundLog(dataDir: string): string {
  return join(dataDir, 'node.log')
}
