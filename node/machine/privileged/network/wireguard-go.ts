/**
 * Runs WireGuard in user space, for hosts without the kernel module. wireguard-go creates the device in the node's own
 * namespace, where its UDP socket stays. The device is moved into the job's namespace only once the daemon responds on
 * its UAPI socket: when it was moved earlier, 7 of 20 daemons died.
 */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, statSync } from 'node:fs'
import { unlink } from 'node:fs/promises'
import { fileURLToPath } from 'node:url'
import { HELPER_TIMEOUT_MS } from '../host/awake.ts'
import { findTool, runUnchecked, tool } from '../host/command.ts'
import { PrivilegedError } from '../error.ts'
import type { Names } from '../names.ts'
import { allPids, commandLine, identifyProcess, isAlive, type ProcessId, signalProcess } from '../host/process-table.ts'
import { isUapiResponding } from './uapi.ts'
import { until } from '../host/wait.ts'

/** Enlarges the daemon's socket buffers, which needs system calls that Node cannot make. */
const BUFFERS_PROGRAM = fileURLToPath(new URL('./buffers.py', import.meta.url))

/** How long a daemon may take to notice that its device is gone, ms. It takes up to 40. */
const EXIT_MS = 500

/** How long a killed daemon may take to exit, ms. */
const KILL_MS = 10_000

/**
 * Starts a daemon, and resolves once it responds. Its output is discarded: with a pipe, the daemon would die on its
 * first write after the node has exited. Rejects with `device-failed` if it exits early.
 */
export async function startDaemon(names: Names, onSpawn: (id: ProcessId) => Promise<void>): Promise<void> {
  await removeStaleSocket(names)
  const child = spawn(tool('wireguard-go'), ['-f', names.link], {
    cwd: '/',
    env: { LOG_LEVEL: 'silent' },
    detached: true,
    stdio: 'ignore'
  })
  const exitReason = once(child, 'exit').then(([code]) => code, String)
  const earlyExit = exitReason.then((reason) => {
    throw new PrivilegedError('device-failed', `wireguard-go exited immediately (${reason}): is /dev/net/tun usable?`)
  })
  earlyExit.catch(() => {})
  child.unref()
  const id = child.pid === undefined ? undefined : identifyProcess(child.pid)
  const recorded = id === undefined ? undefined : onSpawn(id)
  const isResponding = async (): Promise<boolean> => existsSync(names.uapi) && (await isUapiResponding(names.uapi))
  if (!(await until(async () => await Promise.race([earlyExit, isResponding()]), HELPER_TIMEOUT_MS))) {
    throw new PrivilegedError('device-failed', `wireguard-go did not answer within ${HELPER_TIMEOUT_MS} ms`)
  }
  await recorded
}

/**
 * Enlarges the daemon's socket buffers, which it leaves small (see `buffers.py`). A daemon opens new sockets when its
 * port changes. The tunnel works without this, so failures are ignored.
 */
export async function enlargeBuffers({ uapi }: Names): Promise<void> {
  if (findTool('python3') !== undefined)
    await runUnchecked(['python3', '-I', '-S', BUFFERS_PROGRAM, uapi]).catch(() => {})
}

/**
 * Waits for a daemon to exit after its device was removed, kills it if it does not, and removes its socket. Idempotent.
 */
export async function reapDaemon(names: Names, recorded: ProcessId | undefined): Promise<void> {
  const liveDaemons = (): ProcessId[] => daemonsOf(names, recorded)
  if (!(await until(() => liveDaemons().length === 0, EXIT_MS, 4))) {
    for (const id of liveDaemons()) signalProcess(id, 'SIGKILL')
    await until(() => liveDaemons().length === 0, KILL_MS, 4)
  }
  await unlink(names.uapi).catch(() => {})
}

/** The running daemons of a device: the recorded one, or else those whose command line names the device. */
function daemonsOf(names: Names, recorded: ProcessId | undefined): ProcessId[] {
  if (recorded !== undefined) return isAlive(recorded) ? [recorded] : []
  return allPids()
    .filter((pid) => isDaemonOf(names, pid))
    .map(identifyProcess)
    .filter((id) => id !== undefined)
}

function isDaemonOf(names: Names, pid: number): boolean {
  const [file = '', flag, link] = commandLine(pid)
  return file.endsWith('wireguard-go') && flag === '-f' && link === names.link
}

/** Removes a socket on which nothing listens. A daemon that was killed leaves one. */
async function removeStaleSocket(names: Names): Promise<void> {
  const socketExists = statSync(names.uapi, { throwIfNoEntry: false })?.isSocket() === true
  if (socketExists && !(await isUapiResponding(names.uapi))) await unlink(names.uapi).catch(() => {})
}
