/** Starts a program in the confinement, through `launch.py`. */
import { type ChildProcess, type IOType, spawn } from 'node:child_process'
import type { Socket } from 'node:net'
import { join } from 'node:path'
import { PrivilegedError } from '../error.ts'
import { tool } from '../host/command.ts'
import { CONFINED, HANDOVER_FILE, type Handover, type LowPort } from './confined.ts'
import { nodeFilter } from './seccomp.ts'
import { idMapOf } from './user.ts'
import { deviceGroups, type ViewEntry } from './view.ts'

/** Arguments of the system's Python. With them it reads no variable, user directory or .pth file. */
export const LAUNCHER = ['-I', '-S', '-X', 'utf8', join(import.meta.dirname, 'launch.py')]

const CONFINE_MS = 60_000

export interface LaunchSpec {
  uid: number
  view: ViewEntry[]
  argv: string[]
  env: NodeJS.ProcessEnv
  /** The path of the API's socket. */
  socket: string
  ports?: LowPort[]
  /** Open files that the program inherits, by path. */
  files?: Record<string, number>
  handover: Omit<Handover, 'apiFd' | 'ports' | 'fileFds' | 'kernelLogFd'>
}

export interface Launched {
  child: ChildProcess
  /** Resolves when the process has given up root. Its program has not started yet. */
  confined: Promise<void>
  run: () => void
}

/** What `launch.py` needs to confine itself. */
export function confinementOf(uid: number, view: ViewEntry[]): object {
  return { uid, view, idMap: idMapOf(uid), groups: deviceGroups(view), seccomp: nodeFilter()?.toString('hex') }
}

/** @param channels the program's descriptors from 3 on */
export function launch(spec: LaunchSpec, channels: ReadonlyArray<IOType | 'ipc'> = []): Launched {
  const files = Object.entries(spec.files ?? {})
  const fileFds = Object.fromEntries(files.map(([path], at) => [path, 3 + channels.length + at]))
  const controlFd = 3 + channels.length + files.length
  // With pipes and a session of its own, the node cannot read what its owner types into the terminal.
  const child = spawn(tool('python3'), [...LAUNCHER, String(controlFd)], {
    cwd: '/',
    env: {},
    detached: true,
    stdio: ['ignore', 'pipe', 'pipe', ...channels, ...files.map(([, fd]) => fd), 'pipe']
  })
  const { promise, resolve, reject } = Promise.withResolvers<void>()
  const fail = (why: string): void =>
    reject(new PrivilegedError('sandbox-failed', `the node cannot be confined: ${why}`))
  const late = setTimeout(fail, CONFINE_MS, 'a mount does not respond')
  child.on('error', (error) => fail(error.message))
  const control = child.stdio[controlFd] as Socket
  control.on('error', () => {}).once('close', () => fail('its launcher has ended'))
  control.setEncoding('utf8').once('data', (line: string) => (line === '\n' ? resolve() : fail(line.trim())))
  const env = { ...spec.env, [CONFINED]: 'true' }
  control.write(
    `${JSON.stringify({ ...spec, ...confinementOf(spec.uid, spec.view), env, fileFds, handoverFile: HANDOVER_FILE })}\n`
  )
  return { child, confined: promise.finally(() => clearTimeout(late)), run: () => void control.end('\n') }
}
