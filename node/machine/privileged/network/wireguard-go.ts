/**
 * Runs WireGuard in user space, for hosts whose kernel has none. wireguard-go makes the device in the node's own
 * namespace, where its UDP socket stays. The device is moved into the job's namespace only once the daemon answers on
 * its UAPI socket: when it was moved earlier, 7 of 20 daemons died.
 */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, statSync } from 'node:fs'
import { unlink } from 'node:fs/promises'
import { fileURLToPath } from 'node:url'
import { HELPER_MS } from '../host/awake.ts'
import { findTool, runAny, tool } from '../host/command.ts'
import { PrivilegedError } from '../error.ts'
import type { Names } from '../names.ts'
import { allPids, commandLine, identify, isAlive, type ProcessId, signalProcess } from '../host/process-table.ts'
import { uapiAnswers } from './uapi.ts'
import { until } from '../host/wait.ts'

/** Node cannot make the system calls that this takes. */
const BUFFERS_PROGRAM = fileURLToPath(new URL('./buffers.py', import.meta.url))

/** How long a daemon may take to notice that its device is gone, ms. It takes up to 40. */
const EXIT_MS = 500

/** How long a killed daemon may take to be gone, ms. */
const KILL_MS = 10_000

/**
 * Starts a daemon, and resolves once it answers. Its output is discarded: with a pipe, the daemon would die at the
 * first line that it writes after the node has ended. Rejects with `device-failed` if it exits early.
 */
export async function startDaemon(names: Names, onSpawn: (id: ProcessId) => Promise<void>): Promise<void> {
  await removeStaleSocket(names)
  const child = spawn(tool('wireguard-go'), ['-f', names.link], {
    cwd: '/',
    env: { LOG_LEVEL: 'silent' },
    detached: true,
    stdio: 'ignore'
  })
  const ended = once(child, 'exit').then(([code]) => code, String)
  const exited = ended.then((reason) => {
    throw new PrivilegedError('device-failed', `wireguard-go exited immediately (${reason}): is /dev/net/tun usable?`)
  })
  exited.catch(() => {})
  child.unref()
  const id = child.pid === undefined ? undefined : identify(child.pid)
  const recorded = id === undefined ? undefined : onSpawn(id)
  const answers = async (): Promise<boolean> => existsSync(names.uapi) && (await uapiAnswers(names.uapi))
  if (!(await until(async () => await Promise.race([exited, answers()]), HELPER_MS))) {
    throw new PrivilegedError('device-failed', `wireguard-go did not answer within ${HELPER_MS} ms`)
  }
  await recorded
}

/**
 * Gives the daemon's sockets larger buffers, since it keeps small ones itself (see `buffers.py`). A daemon opens new
 * sockets when its port changes. The tunnel works without this, so a failure is no error.
 */
export async function enlargeBuffers({ uapi }: Names): Promise<void> {
  if (findTool('python3') !== undefined) await runAny(['python3', '-I', '-S', BUFFERS_PROGRAM, uapi]).catch(() => {})
}

/** Waits until a daemon whose device is gone has ended, kills it if it does not, and removes its socket. Idempotent. */
export async function reapDaemon(names: Names, recorded: ProcessId | undefined): Promise<void> {
  const alive = (): ProcessId[] => daemonsOf(names, recorded)
  if (!(await until(() => alive().length === 0, EXIT_MS, 4))) {
    for (const id of alive()) signalProcess(id, 'SIGKILL')
    await until(() => alive().length === 0, KILL_MS, 4)
  }
  await unlink(names.uapi).catch(() => {})
}

/** The running daemons of a device: the recorded one, or else those whose command line names the device. */
function daemonsOf(names: Names, recorded: ProcessId | undefined): ProcessId[] {
  if (recorded !== undefined) return isAlive(recorded) ? [recorded] : []
  return allPids()
    .filter((pid) => isDaemonOf(names, pid))
    .map(identify)
    .filter((id) => id !== undefined)
}

function isDaemonOf(names: Names, pid: number): boolean {
  const [file = '', flag, link] = commandLine(pid)
  return file.endsWith('wireguard-go') && flag === '-f' && link === names.link
}

/** Removes a socket on which nothing listens. A daemon that was killed leaves one. */
async function removeStaleSocket(names: Names): Promise<void> {
  const isThere = statSync(names.uapi, { throwIfNoEntry: false })?.isSocket() === true
  if (isThere && !(await uapiAnswers(names.uapi))) await unlink(names.uapi).catch(() => {})
}
