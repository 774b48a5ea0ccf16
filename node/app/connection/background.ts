/** Starts a node in the background, for `swarm start --detach` and for commands that need a node when none runs. */
import { spawn } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { constants, open } from 'node:fs/promises'
import { fileURLToPath } from 'node:url'
import { OPEN_NETWORK } from '../../../protocol/network/names.ts'
import { makeFolder } from '../../core/disk/folder.ts'
import { responseJson, type ApiClient, apiClient } from '../http/client.ts'
import { ANY_PROVIDER } from '../schema/any-provider.ts'
import { isAlive } from '../http/socket.ts'
import { until } from '../../machine/privileged/host/wait.ts'
import type { NodeStatus } from '../../jobs/node.ts'
import { holderOf } from '../../core/store/holder.ts'
import type { Invocation } from '../command/command.ts'
import { backgroundLog, type NodeLocation, nodeSelectionFlags } from './connect.ts'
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
const LOG_TAIL_LINES = 50
/** How long to wait for a node that another command is starting or stopping. Allows for a busy machine. */
const LOCK_HOLDER_WAIT_MS = 60_000
/** The shorter wait that applies if no process is known to hold the data directory's lock. */
const UNKNOWN_HOLDER_WAIT_MS = 5000
/**
 * A node that has seen no provider this long after startup will not see one soon: dialing takes 0.1 to 3 s, and
 * providers repeat new adverts every 5 s.
 */
const JOIN_MS = 8000
/** Long, because startup can include deleting the files of large jobs. */
const CONFINED_START_MS = 30 * 60_000
const POLL_MS = 100

/** The CLI's entry point, in the clone or in the built package. */
const MAIN = fileURLToPath(import.meta.url).replace(/connection\/background\.(ts|js)$/, 'cli/main.$1')
export const CLI_ARGV = [process.execPath, '--disable-sigusr1', '--', MAIN]

export interface BackgroundNode {
  pid: number
  logFile: string
}

/**
 * Runs `swarm start` with these flags as a detached process that writes to a log file, and waits until the node is
 * ready.
 * @param command the argv that runs `swarm`. Default: this CLI
 * @throws CliError with the tail of the log if the process exits first
 */
export async function startInBackground(
  dataDir: string,
  flags: readonly string[],
  env: NodeJS.ProcessEnv,
  command: readonly string[] = CLI_ARGV
): Promise<BackgroundNode> {
  const [program = '', ...programArgs] = withHostMounts(command)
  const logFile = backgroundLog(dataDir)
  const fail = (verb: string, cause: Error): never => {
    const message = `the data directory ${dataDir} cannot be ${verb} (${cause.message})`
    throw internalError('ERR_NODE_START', message, 'choose another with --data-dir', { cause })
  }
  checkDisk(dataDir)
  await makeFolder(dataDir, 0o700).catch((cause: Error) => fail('created', cause))
  // The TypeScript client calls this without the symlink protection of `no-links.ts`.
  const { O_APPEND, O_CREAT, O_NOFOLLOW, O_WRONLY } = constants
  const openFlags = O_WRONLY | O_APPEND | O_CREAT | (hasRootSettings(dataDir) ? O_NOFOLLOW : 0)
  const log = await open(logFile, openFlags, 0o600).catch((cause: Error) => fail('written', cause))
  const { size: earlierBytes } = await log.stat()
  const child = spawn(program, [...programArgs, 'start', '--data-dir', dataDir, ...flags], {
    detached: true,
    env,
    stdio: ['ignore', log.fd, log.fd, 'ipc']
  })
  // The child can exit while the log is being closed, so attach the listeners first.
  const { promise, resolve, reject } = Promise.withResolvers<void>()
  child.on('message', ({ socket }: { socket?: string }) => {
    if (socket === undefined) return resolve()
    const hasStartedOrExited = async (): Promise<boolean> =>
      (child.exitCode ?? child.signalCode) !== null || (await isAlive(socket))
    const timeoutError = internalError(
      'ERR_NODE_START',
      `the node (pid ${child.pid}) is not responding`,
      `see its log: ${logFile}`
    )
    until(hasStartedOrExited, CONFINED_START_MS, POLL_MS).then((isInTime) => {
      child.unref()
      return isInTime ? resolve() : reject(timeoutError)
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
function startError(logFile: string, earlierBytes: number, exitStatus: string | number | null): CliError {
  const log = readFileSync(logFile)
  // The node rotates an oversized log at startup.
  const currentRunLog = log.subarray(log.length < earlierBytes ? 0 : earlierBytes)
  const lines = currentRunLog.toString().trimEnd().split('\n').slice(-LOG_TAIL_LINES)
  if (lines.join('') === '') {
    const message = `the node failed to start and exited with ${exitStatus}, and logged nothing`
    return internalError('ERR_NODE_START', message, `is the disk full? See: df -h ${logFile}`)
  }
  const message = `the node failed to start and exited with ${exitStatus}; the end of its log:\n${lines.map((line) => `  ${line}`).join('\n')}`
  return internalError('ERR_NODE_START', message, `full log: ${logFile}`)
}

/** Signals readiness to the parent process, if it has an IPC channel. */
export function notifyReady(): void {
  process.send?.('ready', () => {})
}

/**
 * A confined node replaces this process with its privileged monitor (execve), which closes the IPC channel. So this
 * tells the parent to wait for the socket instead.
 */
export async function notifyStarting(socket: string): Promise<void> {
  if (process.connected) await new Promise((resolve) => process.send?.({ socket }, resolve))
}

/**
 * Connects to the node. If none is running, starts one in the background, which is a provider only if `offers` is set.
 */
export async function ensureNode(
  nodeLocation: NodeLocation,
  { flags, output, env }: Pick<Invocation<object>, 'flags' | 'output' | 'env'>,
  { offers = false, program = CLI_ARGV }: { offers?: boolean; program?: readonly string[] } = {}
): Promise<ApiClient> {
  if (await isAlive(nodeLocation.socket)) return apiClient(nodeLocation.socket, noteOtherVersion)
  checkOwnership(nodeLocation.dataDir)
  const { err } = output
  err.line(`no node is running; starting one in the background${offers ? '' : ', which only requests jobs'}`)
  const progress = createSteps(err, Date.now())
  progress.now('starting the node')
  // A provider on this machine may want the default port. A requester can use any.
  const listen = nodeLocation.sources.listen === 'default' ? ['--listen', '/ip4/0.0.0.0/tcp/0'] : []
  const startFlags = [
    ...(offers ? [] : ['--no-offer', ...listen]),
    ...(flags.apiSocket === undefined ? [] : ['--api-socket', flags.apiSocket])
  ]
  const start = async () => await startInBackground(nodeLocation.dataDir, startFlags, env, program)
  const started = await start()
    .catch(async (error: unknown) => {
      // A node that another command just started, or one that is shutting down, may hold the data directory's lock.
      const holder = holderOf(nodeLocation.dataDir)
      if (holder !== undefined) progress.now(`waiting for the node with pid ${holder}, which is starting or stopping`)
      const isFree = (): boolean => holderOf(nodeLocation.dataDir) === undefined
      const waitMs = holder === undefined ? UNKNOWN_HOLDER_WAIT_MS : LOCK_HOLDER_WAIT_MS
      await until(
        async () => (holder !== undefined && isFree()) || (await isAlive(nodeLocation.socket)),
        waitMs,
        POLL_MS
      )
      if (await isAlive(nodeLocation.socket)) return undefined
      if (isFree()) return await start()
      throw error
    })
    .finally(progress.close)
  if (started === undefined) return apiClient(nodeLocation.socket)
  const { pid, logFile } = started
  err.line(
    err.colors.dim(
      `  node started (pid ${pid}, log ${logFile}); it keeps running for later jobs; stop it with: swarm stop${nodeSelectionFlags(flags)}`
    )
  )
  return apiClient(nodeLocation.socket)
}

/**
 * Waits until a newly started node sees a provider, because a job without providers fails immediately. Does not wait if
 * the node has no peers and no way to discover any.
 */
export async function waitForProviders(
  client: ApiClient,
  { config }: Pick<NodeLocation, 'config'>,
  err: Sink
): Promise<void> {
  const { peers } = await responseJson(client.peers.$get())
  const { network, networkMark } = await responseJson(client.status.$get())
  const isPublic = config.publicDht && (network === OPEN_NETWORK || networkMark !== undefined)
  if (peers.length === 0 && config.bootstrap.length === 0 && !config.mdns && !isPublic) return
  // Search without requirements. DHT servers see the query, and must not learn the needs of a job that is restricted to
  // trusted providers.
  await whileJoining(
    client,
    err,
    async ({ connectedPeers }) =>
      connectedPeers > 0 &&
      (await responseJson(client.providers.search.$post({ json: { needs: ANY_PROVIDER, limit: 1 } }))).seen > 0
  )
}

/**
 * Waits until a newly started node knows its reachability, because an invitation contains its addresses. A node without
 * peers or bootstrap nodes has only its local addresses, so there is nothing to wait for.
 */
export async function waitForAddresses(client: ApiClient, { config }: NodeLocation, err: Sink): Promise<void> {
  const { peers } = await responseJson(client.peers.$get())
  if (peers.length === 0 && config.bootstrap.length === 0) return
  const pendingKinds = [ReachKind.unknown, ReachKind.unreached] as string[]
  await whileJoining(client, err, ({ reach }) => !pendingKinds.includes(reach.kind))
}

/** Waits until a newly started node has connected to a peer. */
export async function waitForFirstPeer(client: ApiClient, err: Sink): Promise<void> {
  await whileJoining(client, err, ({ connectedPeers }) => connectedPeers > 0)
}

/** Polls the node's status until `isReady` holds or the node has been up for `JOIN_MS`. */
async function whileJoining(
  client: ApiClient,
  err: Sink,
  isReady: (status: NodeStatus) => Promise<boolean> | boolean
): Promise<void> {
  const progress = createSteps(err, Date.now())
  try {
    for (;;) {
      const status = await responseJson(client.status.$get())
      if (Date.now() - status.startedAt > JOIN_MS) return
      progress.now('joining the network')
      if (await isReady(status)) return
      await new Promise((resolve) => setTimeout(resolve, POLL_MS))
    }
  } finally {
    progress.close()
  }
}
