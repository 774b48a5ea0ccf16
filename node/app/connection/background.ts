/** Starts a node in the background, for `swarm start --detach` and for commands that need a node when none runs. */
import { spawn } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { constants, open } from 'node:fs/promises'
import { fileURLToPath } from 'node:url'
import { NO_REQUIREMENTS } from '../../../protocol/messages/messages.ts'
import { OPEN_NETWORK } from '../../../protocol/network/names.ts'
import { makeFolder } from '../../core/disk/folder.ts'
import { answer, type ApiClient, apiClient } from '../http/client.ts'
import { isAlive } from '../http/socket.ts'
import { until } from '../../machine/privileged/host/wait.ts'
import type { NodeStatus } from '../../jobs/node.ts'
import { holderOf } from '../../core/store/holder.ts'
import type { Invocation } from '../command/command.ts'
import { backgroundLog, type NodePlace, placeFlags } from './connect.ts'
import { type CliError, internalError } from '../command/errors.ts'
import { noteOtherVersion } from './other-version.ts'
import type { Sink } from '../terminal/output.ts'
import { createSteps } from '../format/steps.ts'
import { checkDisk } from '../../core/disk/unwritable.ts'
import { checkOwnership } from '../../core/store/ownership.ts'
import { ReachKind } from '../../network/reach-kind.ts'
import { hasRootSettings } from '../../core/config/root-settings.ts'
import { withHostMounts } from '../command/no-links.ts'

/** How many of the log's last lines are shown if the start fails. */
const SHOWN_LINES = 50
/** How long to wait for a node that another command is starting or stopping. Allows for a busy machine. */
const OTHER_START_MS = 60_000
/** How long to wait instead if no process is known to hold the data directory's lock. */
const UNSEEN_START_MS = 5000
/**
 * A node that sees no provider within this time of its start will not see one soon: dialling takes 0.1 to 3 s, and providers
 * repeat new adverts every 5 s.
 */
const JOIN_MS = 8000
/** A start can include the removal of large jobs. */
const CONFINED_START_MS = 30 * 60_000
const POLL_MS = 100

/** This command line's main file, in the clone or in the built package. */
const MAIN = fileURLToPath(import.meta.url).replace(/connection\/background\.(ts|js)$/, 'cli/main.$1')
export const PROGRAM = [process.execPath, '--disable-sigusr1', '--', MAIN]

export interface BackgroundNode {
  pid: number
  logFile: string
}

/**
 * Runs `swarm start` with these flags as a process of its own, with its output in a log file, and waits until it is ready.
 * @param command the command `swarm`. Default: this one
 * @throws CliError with the end of the log if the process ends before that
 */
export async function startInBackground(
  dataDir: string,
  flags: readonly string[],
  env: NodeJS.ProcessEnv,
  command: readonly string[] = PROGRAM
): Promise<BackgroundNode> {
  const [program = '', ...words] = withHostMounts(command)
  const logFile = backgroundLog(dataDir)
  const fail = (what: string, cause: Error): never => {
    const message = `the data directory ${dataDir} cannot be ${what} (${cause.message})`
    throw internalError('ERR_NODE_START', message, 'choose another with --data-dir', { cause })
  }
  checkDisk(dataDir)
  await makeFolder(dataDir, 0o700).catch((cause: Error) => fail('created', cause))
  // The TypeScript client comes here without the protection of `no-links.ts`.
  const { O_APPEND, O_CREAT, O_NOFOLLOW, O_WRONLY } = constants
  const how = O_WRONLY | O_APPEND | O_CREAT | (hasRootSettings(dataDir) ? O_NOFOLLOW : 0)
  const log = await open(logFile, how, 0o600).catch((cause: Error) => fail('written', cause))
  const { size: earlierBytes } = await log.stat()
  const child = spawn(program, [...words, 'start', '--data-dir', dataDir, ...flags], {
    detached: true,
    env,
    stdio: ['ignore', log.fd, log.fd, 'ipc']
  })
  // The child can end while the log is being closed, so the listeners come first.
  const { promise, resolve, reject } = Promise.withResolvers<void>()
  child.on('message', ({ socket }: { socket?: string }) => {
    if (socket === undefined) return resolve()
    const isOver = async (): Promise<boolean> =>
      (child.exitCode ?? child.signalCode) !== null || (await isAlive(socket))
    const late = internalError(
      'ERR_NODE_START',
      `the node (pid ${child.pid}) is not responding`,
      `see its log: ${logFile}`
    )
    until(isOver, CONFINED_START_MS, POLL_MS).then((isInTime) => {
      child.unref()
      return isInTime ? resolve() : reject(late)
    }, reject)
  })
  child.on('error', reject)
  child.on('exit', (code, signal) => reject(startError(logFile, earlierBytes, signal ?? code)))
  await Promise.all([promise, log.close()])
  child.removeAllListeners('exit')
  if (child.connected) child.disconnect()
  child.unref()
  return { pid: child.pid ?? 0, logFile }
}

/** @param earlierBytes the size of the log before this start */
function startError(logFile: string, earlierBytes: number, end: string | number | null): CliError {
  const log = readFileSync(logFile)
  // The node rotates an oversized log at startup.
  const own = log.subarray(log.length < earlierBytes ? 0 : earlierBytes)
  const lines = own.toString().trimEnd().split('\n').slice(-SHOWN_LINES)
  if (lines.join('') === '') {
    const message = `the node failed to start and exited with ${end}, and logged nothing`
    return internalError('ERR_NODE_START', message, `is the disk full? See: df -h ${logFile}`)
  }
  const message = `the node failed to start and exited with ${end}; the end of its log:\n${lines.map((line) => `  ${line}`).join('\n')}`
  return internalError('ERR_NODE_START', message, `full log: ${logFile}`)
}

/** Signals readiness to the parent process, if it has an IPC channel. */
export function notifyReady(): void {
  process.send?.('ready', () => {})
}

/** The channel does not survive the execve into the monitor, so the parent is told to wait for the socket instead. */
export async function notifyStarting(socket: string): Promise<void> {
  if (process.connected) await new Promise((resolve) => process.send?.({ socket }, resolve))
}

/** Connects to the node. If none runs, starts one in the background, which offers this machine only if the caller wants that. */
export async function ensureNode(
  place: NodePlace,
  { flags, output, env }: Pick<Invocation<object>, 'flags' | 'output' | 'env'>,
  { offers = false, program = PROGRAM }: { offers?: boolean; program?: readonly string[] } = {}
): Promise<ApiClient> {
  if (await isAlive(place.socket)) return apiClient(place.socket, noteOtherVersion)
  checkOwnership(place.dataDir)
  const { err } = output
  err.line(`no node is running; starting one in the background${offers ? '' : ', which only requests jobs'}`)
  const steps = createSteps(err, Date.now())
  steps.now('starting the node')
  // A provider on this machine may want the default port. A requester can use any.
  const listen = place.sources.listen === 'default' ? ['--listen', '/ip4/0.0.0.0/tcp/0'] : []
  const more = [
    ...(offers ? [] : ['--no-offer', ...listen]),
    ...(flags.apiSocket === undefined ? [] : ['--api-socket', flags.apiSocket])
  ]
  const start = async () => await startInBackground(place.dataDir, more, env, program)
  const started = await start()
    .catch(async (error: unknown) => {
      // A node that another command just started, or one that is shutting down, may hold the data directory's lock.
      const holder = holderOf(place.dataDir)
      if (holder !== undefined) steps.now(`waiting for the node with pid ${holder}, which is starting or stopping`)
      const isFree = (): boolean => holderOf(place.dataDir) === undefined
      const waitMs = holder === undefined ? UNSEEN_START_MS : OTHER_START_MS
      await until(async () => (holder !== undefined && isFree()) || (await isAlive(place.socket)), waitMs, POLL_MS)
      if (await isAlive(place.socket)) return undefined
      if (isFree()) return await start()
      throw error
    })
    .finally(steps.close)
  if (started === undefined) return apiClient(place.socket)
  const { pid, logFile } = started
  err.line(
    err.colors.dim(
      `  node started (pid ${pid}, log ${logFile}); it keeps running for later jobs; stop it with: swarm stop${placeFlags(flags)}`
    )
  )
  return apiClient(place.socket)
}

/**
 * Waits until a newly started node sees a provider, because a job without providers fails immediately. Does not wait if
 * the node has no peers and no way to discover any.
 */
export async function waitForProviders(client: ApiClient, { config }: NodePlace, err: Sink): Promise<void> {
  const { peers } = await answer(client.peers.$get())
  const { network, networkMark } = await answer(client.status.$get())
  const isPublic = config.publicDht && (network === OPEN_NETWORK || networkMark !== undefined)
  if (peers.length === 0 && config.bootstrap.length === 0 && !config.mdns && !isPublic) return
  // DHT servers see the query, and must not learn what a restricted job needs.
  const needs = { ...NO_REQUIREMENTS, termMs: 1 }
  await whileJoining(
    client,
    err,
    async ({ connectedPeers }) =>
      connectedPeers > 0 && (await answer(client.providers.search.$post({ json: { needs, limit: 1 } }))).seen > 0
  )
}

/**
 * Waits until a newly started node knows its reachability, because an invitation contains its addresses. A node without
 * peers or bootstrap nodes has only its local addresses, so there is nothing to wait for.
 */
export async function waitForAddresses(client: ApiClient, { config }: NodePlace, err: Sink): Promise<void> {
  const { peers } = await answer(client.peers.$get())
  if (peers.length === 0 && config.bootstrap.length === 0) return
  const isOpen = [ReachKind.unknown, ReachKind.unreached] as string[]
  await whileJoining(client, err, ({ reach }) => reach === undefined || !isOpen.includes(reach.kind))
}

/** Waits until a newly started node has connected to a peer. */
export async function waitForMembers(client: ApiClient, err: Sink): Promise<void> {
  await whileJoining(client, err, ({ connectedPeers }) => connectedPeers > 0)
}

/** Polls the node's status until `isEnough` holds or the node has been up for `JOIN_MS`. */
async function whileJoining(
  client: ApiClient,
  err: Sink,
  isEnough: (status: NodeStatus) => Promise<boolean> | boolean
): Promise<void> {
  const steps = createSteps(err, Date.now())
  try {
    for (;;) {
      const status = await answer(client.status.$get())
      if (Date.now() - status.startedAt > JOIN_MS) return
      steps.now('joining the network')
      if (await isEnough(status)) return
      await new Promise((resolve) => setTimeout(resolve, POLL_MS))
    }
  } finally {
    steps.close()
  }
}
