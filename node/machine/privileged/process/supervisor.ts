/** The node's client for `supervisor/`, the program that starts, monitors and kills the processes of one sandbox. */
import type { ChildProcess } from 'node:child_process'
import { closeSync, constants as files, fstatSync, openSync } from 'node:fs'
import { Socket } from 'node:net'
import { constants } from 'node:os'
import { createInterface } from 'node:readline'
import { PassThrough, type Readable } from 'node:stream'
import { PrivilegedError } from '../error.ts'
import { ActivityReader, type JobActivity } from '../host/activity.ts'
import { AwakeTimer, HELPER_TIMEOUT_MS } from '../host/awake.ts'
import { lastLines } from '../host/command.ts'
import { identifyProcess, type ProcessId, signalProcess } from '../host/process-table.ts'
import { until } from '../host/wait.ts'
import { decodeExitCode, openLog, encodeEnvironment } from '../sandbox/child.ts'
import { copyToLog } from '../sandbox/log-pipe.ts'
import { spawnClosed } from '../sandbox/spawn-closed.ts'
import type { ExecSpec, SandboxProcess } from '../verbs.ts'
import { SUPERVISOR_ARGS } from './host.ts'

export interface Program extends ExecSpec {
  /** Arguments of `link_venv`, which then runs in place of `argv`. */
  venv?: { source: string | null; venv: string; replaced: readonly string[] }
}

interface Message {
  id?: number
  error?: string
  /** The id of the spawn request whose program has exited. */
  exited?: number
  /** The exit code, or the negated number of the signal that killed the program. */
  code?: number
  oomKilled?: boolean
}

export class Supervisor {
  readonly id: ProcessId | undefined
  /** Resolves when the supervisor exits: with its error output if it exited by itself, and otherwise with ''. */
  readonly ended: Promise<string>
  oomKills = 0
  readonly #child: ChildProcess
  readonly #pending = new Map<number, (message: Message) => void>()
  readonly #exitHandlers = new Map<number, (code: number) => void>()
  readonly #activity = new ActivityReader()
  #lastId = 0
  #inputInode = 0
  #hasEnded = false

  constructor(python: string, name: string) {
    const child = spawnClosed(python, [...SUPERVISOR_ARGS, 'supervise', name], ['pipe', 'pipe', 'pipe'])
    this.#child = child
    this.id = identifyProcess(child.pid ?? -1)
    let stderrTail = ''
    child.on('error', (error) => (stderrTail = error.message))
    child.stdin?.on('error', () => {})
    child.stderr?.on('data', (chunk: Buffer) => (stderrTail = `${stderrTail}${chunk.toString()}`.slice(-2000)))
    createInterface({ input: child.stdout as Readable }).on('line', (line) => this.#receive(line))
    this.ended = new Promise((resolve) => {
      child.once('close', () => {
        this.#hasEnded = true
        resolve(lastLines(stderrTail))
        for (const respond of this.#pending.values())
          respond({ error: lastLines(stderrTail) || 'the sandbox has ended' })
        for (const exit of this.#exitHandlers.values()) exit(-constants.signals.SIGKILL)
      })
    })
  }

  get isOver(): boolean {
    return this.#hasEnded
  }

  /** Makes the supervisor kill all of the sandbox's processes. It also does that if the node dies. */
  end(): void {
    this.#hasEnded = true
    this.#child.stdin?.end()
    this.#child.kill('SIGCONT')
  }

  async ask<T>(request: object, id = ++this.#lastId): Promise<T> {
    if (this.#hasEnded) throw new PrivilegedError('no-sandbox', 'the sandbox has ended')
    const { promise, resolve } = Promise.withResolvers<Message>()
    using _ = new AwakeTimer(
      () => resolve({ error: `the sandbox did not answer within ${HELPER_TIMEOUT_MS} ms` }),
      HELPER_TIMEOUT_MS
    )
    this.#pending.set(id, resolve)
    this.#child.stdin?.write(`${JSON.stringify({ ...request, id })}\n`)
    const response = await promise
    this.#pending.delete(id)
    if (response.error === undefined) return response as T
    throw new PrivilegedError(this.#hasEnded ? 'no-sandbox' : 'sandbox-failed', response.error)
  }

  async spawn({ stdin, stdout, stderr, ...program }: Program): Promise<SandboxProcess> {
    encodeEnvironment(program.env)
    // Outputs with the same log share a pipe, which keeps their order.
    const streams = [stdin === 'ignore' ? stdin : 'stdin', stdout, stderr ?? (stdout === 'pipe' ? 'ignore' : stdout)]
    const piped = [...new Set(streams)].filter((stream) => stream !== 'ignore')
    const { pipes } = await this.ask<{ pipes: number[] }>({ verb: 'pipes', count: piped.length })
    const sockets = new Map<string, Socket>()
    const flushes: Array<() => boolean> = []
    const id = ++this.#lastId
    try {
      for (const [index, stream] of piped.entries()) {
        const writable = stream === 'stdin'
        const fd = await this.#open(pipes[index] ?? -1, writable ? files.O_WRONLY : files.O_RDONLY)
        if (writable && stdin === 'pipe') this.#inputInode = fstatSync(fd).ino
        if (!writable && stream !== 'pipe') flushes.push(logFrom(fd, stream))
        else
          sockets.set(
            stream,
            new Socket({ fd, writable, readable: !writable }).on('error', () => {})
          )
      }
      const input = sockets.get('stdin')
      const output = sockets.get('pipe')
      const oomKillsAtStart = this.oomKills
      const exited = new Promise<number>((resolve) => this.#exitHandlers.set(id, resolve)).then((code) => {
        this.#exitHandlers.delete(id)
        if (stdin !== 'pipe') input?.destroy()
        // A program whose output was lost has not succeeded.
        const isOutputLost = flushes.map((flush) => flush()).includes(false) && code === 0
        return {
          ...exitStatusOf(isOutputLost ? -constants.signals.SIGPIPE : code),
          oomKilled: this.oomKills > oomKillsAtStart
        }
      })
      const stdio = streams.map((stream) => pipes[piped.indexOf(stream)] ?? null)
      const { pid } = await this.ask<{ pid: number }>({ ...program, verb: 'spawn', stdio }, id)
      const started = identifyProcess(pid)
      const kill = (signal: NodeJS.Signals): void => void (started !== undefined && signalProcess(started, signal))
      // With a PassThrough in between, the pipe closes at EOF even if nobody reads the last output.
      const readable = output?.pipe(new PassThrough()).once('close', () => output.destroy())
      return { pid, stdin: input ?? new PassThrough().resume(), ...(readable && { stdout: readable }), exited, kill }
    } catch (error) {
      this.#exitHandlers.delete(id)
      for (const socket of sockets.values()) socket.destroy()
      throw error
    }
  }

  async activity(): Promise<JobActivity> {
    return await this.#activity.read((await this.ask<{ pids: number[] }>({ verb: 'pids' })).pids, undefined)
  }

  async awaitsInput(): Promise<boolean> {
    return (await this.ask<{ isAwaited: boolean }>({ verb: 'readers', inode: this.#inputInode })).isAwaited
  }

  /**
   * Opens one of the supervisor's pipes. Retries on EACCES, which occurs briefly while the supervisor reads the job's
   * memory as the job's user.
   */
  async #open(pipe: number, mode: number): Promise<number> {
    let fd: number | undefined
    await until(() => {
      try {
        if (!this.#hasEnded) fd = openSync(`/proc/${this.#child.pid}/fd/${pipe}`, mode | files.O_NONBLOCK)
        return true
      } catch (error) {
        return (error as NodeJS.ErrnoException).code !== 'EACCES'
      }
    }, HELPER_TIMEOUT_MS)
    if (fd === undefined) throw new PrivilegedError('no-sandbox', 'cannot open a pipe to the sandbox')
    return fd
  }

  #receive(line: string): void {
    try {
      const message = JSON.parse(line) as Message
      if (message.oomKilled === true) this.oomKills += 1
      this.#pending.get(message.id ?? 0)?.(message)
      this.#exitHandlers.get(message.exited ?? 0)?.(message.code ?? 1)
    } catch {
      this.end()
    }
  }
}

function logFrom(pipe: number, file: string): () => boolean {
  try {
    return copyToLog(pipe, openLog(file))
  } catch (error) {
    closeSync(pipe)
    throw error
  }
}

function exitStatusOf(code: number): { code: number | null; signal: NodeJS.Signals | null } {
  const [signal] = Object.entries(constants.signals).find(([, number]) => number === -code) ?? []
  return signal === undefined
    ? decodeExitCode(code < 0 ? 128 - code : code)
    : { code: null, signal: signal as NodeJS.Signals }
}
