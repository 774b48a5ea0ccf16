/**
 * Starts a confined program through `launch.py`, which enters new namespaces and drops root before it execs the
 * program.
 */
import { type ChildProcess, type IOType, spawn } from 'node:child_process'
import type { Socket } from 'node:net'
import { join } from 'node:path'
import { PrivilegedError } from '../error.ts'
import { tool } from '../host/command.ts'
import { CONFINED_VARIABLE, HANDOVER_FILE, type Handover, type LowPort } from './confined.ts'
import { nodeFilter } from './seccomp.ts'
import { idMapOf } from './user.ts'
import { deviceGroups, type ViewEntry } from './view.ts'

/**
 * Arguments for the system's Python. The flags make it ignore environment variables, the user's site directory and .pth
 * files.
 */
export const LAUNCHER_ARGS = ['-I', '-S', '-X', 'utf8', join(import.meta.dirname, 'launch.py')]

const CONFINE_TIMEOUT_MS = 60_000

export interface LaunchSpec {
  uid: number
  /** The host paths that the program can see. */
  view: ViewEntry[]
  argv: string[]
  env: NodeJS.ProcessEnv
  /** The path of the API's socket. */
  socket: string
  ports?: LowPort[]
  /** Open files that the program inherits, by path. */
  files?: Record<string, number>
  handover: Omit<Handover, 'apiFd' | 'ports' | 'fileFds' | 'tcpTableFds' | 'kernelLogFd'>
}

export interface Launched {
  child: ChildProcess
  /** Resolves when the process has given up root. Its program has not started yet. */
  confined: Promise<void>
  /** Lets the launcher exec the program. */
  run: () => void
}

/** The settings that `launch.py` needs to confine itself. */
export function confinementOf(uid: number, view: ViewEntry[]): object {
  return { uid, view, idMap: idMapOf(uid), groups: deviceGroups(view), seccomp: nodeFilter()?.toString('hex') }
}

/** @param channels the program's file descriptors, starting at 3 */
export function launch(spec: LaunchSpec, channels: ReadonlyArray<IOType | 'ipc'> = []): Launched {
  const files = Object.entries(spec.files ?? {})
  const fileFds = Object.fromEntries(files.map(([path], index) => [path, 3 + channels.length + index]))
  const controlFd = 3 + channels.length + files.length
  // With pipes and its own session, the node cannot read what the user types into the terminal.
  const child = spawn(tool('python3'), [...LAUNCHER_ARGS, String(controlFd)], {
    cwd: '/',
    env: {},
    detached: true,
    stdio: ['ignore', 'pipe', 'pipe', ...channels, ...files.map(([, fd]) => fd), 'pipe']
  })
  const { promise, resolve, reject } = Promise.withResolvers<void>()
  const fail = (reason: string): void =>
    reject(new PrivilegedError('sandbox-failed', `the node cannot be confined: ${reason}`))
  const timeout = setTimeout(fail, CONFINE_TIMEOUT_MS, 'a mount does not respond')
  child.on('error', (error) => fail(error.message))
  const control = child.stdio[controlFd] as Socket
  control.on('error', () => {}).once('close', () => fail('its launcher has ended'))
  control.setEncoding('utf8').once('data', (line: string) => (line === '\n' ? resolve() : fail(line.trim())))
  const env = { ...spec.env, [CONFINED_VARIABLE]: 'true' }
  control.write(
    `${JSON.stringify({ ...spec, ...confinementOf(spec.uid, spec.view), env, fileFds, handoverFile: HANDOVER_FILE })}\n`
  )
  return { child, confined: promise.finally(() => clearTimeout(timeout)), run: () => void control.end('\n') }
}
