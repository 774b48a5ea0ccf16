/** The node's side of `supervisor/`, the program that starts, watches and ends the processes of one sandbox. */
import type { ChildProcess } from 'node:child_process'
import { closeSync, constants as files, openSync } from 'node:fs'
import { Socket } from 'node:net'
import { constants } from 'node:os'
import { createInterface } from 'node:readline'
import { PassThrough, type Readable } from 'node:stream'
import { PrivilegedError } from '../error.ts'
import { AwakeTimer, HELPER_MS } from '../host/awake.ts'
import { lastLines } from '../host/command.ts'
import { identify, type ProcessId, signalProcess } from '../host/process-table.ts'
import { until } from '../host/wait.ts'
import { endingOf, openLog, variableBlock } from '../sandbox/child.ts'
import { copyToLog } from '../sandbox/log-pipe.ts'
import { spawnClosed } from '../sandbox/spawn-closed.ts'
import type { ExecSpec, SandboxProcess } from '../verbs.ts'
import { SUPERVISOR } from './host.ts'

export interface Program extends ExecSpec {
  /** Arguments of `link_venv`, which then runs in place of `argv`. */
  venv?: { source: string | null; venv: string; replaced: readonly string[] }
}

interface Message {
  id?: number
  error?: string
  /** The id of the request whose program has ended. */
  exited?: number
  code?: number
  oomKilled?: boolean
}

export class Supervisor {
  readonly id: ProcessId | undefined
  /** Resolves with the reason if it ended by itself, and otherwise with ''. */
  readonly ended: Promise<string>
  oomKills = 0
  readonly #child: ChildProcess
  readonly #answers = new Map<number, (message: Message) => void>()
  readonly #exits = new Map<number, (code: number) => void>()
  #lastId = 0
  #isOver = false

  constructor(python: string, name: string) {
    const child = spawnClosed(python, [...SUPERVISOR, 'supervise', name], ['pipe', 'pipe', 'pipe'])
    this.#child = child
    this.id = identify(child.pid ?? -1)
    let said = ''
    child.on('error', (error) => (said = error.message))
    child.stdin?.on('error', () => {})
    child.stderr?.on('data', (chunk: Buffer) => (said = `${said}${chunk.toString()}`.slice(-2000)))
    createInterface({ input: child.stdout as Readable }).on('line', (line) => this.#receive(line))
    this.ended = new Promise((resolve) => {
      child.once('close', () => {
        this.#isOver = true
        resolve(lastLines(said))
        for (const answer of this.#answers.values()) answer({ error: lastLines(said) || 'the sandbox has ended' })
        for (const exit of this.#exits.values()) exit(-constants.signals.SIGKILL)
      })
    })
  }

  get isOver(): boolean {
    return this.#isOver
  }

  /** Has all processes of the sandbox killed. The node's death does the same. */
  end(): void {
    this.#isOver = true
    this.#child.stdin?.end()
    this.#child.kill('SIGCONT')
  }

  async ask<T>(request: object, id = ++this.#lastId): Promise<T> {
    if (this.#isOver) throw new PrivilegedError('no-sandbox', 'the sandbox has ended')
    const { promise, resolve } = Promise.withResolvers<Message>()
    using _ = new AwakeTimer(() => resolve({ error: `the sandbox did not answer within ${HELPER_MS} ms` }), HELPER_MS)
    this.#answers.set(id, resolve)
    this.#child.stdin?.write(`${JSON.stringify({ ...request, id })}\n`)
    const answer = await promise
    this.#answers.delete(id)
    if (answer.error === undefined) return answer as T
    throw new PrivilegedError(this.#isOver ? 'no-sandbox' : 'sandbox-failed', answer.error)
  }

  async spawn({ stdin, stdout, stderr, ...program }: Program): Promise<SandboxProcess> {
    variableBlock(program.env)
    // Outputs with the same log share a pipe, which keeps their order.
    const streams = [stdin ?? 'stdin', stdout, stderr ?? (stdout === 'pipe' ? 'ignore' : stdout)]
    const piped = [...new Set(streams)].filter((stream) => stream !== 'ignore')
    const { pipes } = await this.ask<{ pipes: number[] }>({ verb: 'pipes', count: piped.length })
    const sockets = new Map<string, Socket>()
    const flushes: Array<() => boolean> = []
    const id = ++this.#lastId
    try {
      for (const [at, stream] of piped.entries()) {
        const writable = stream === 'stdin'
        const fd = await this.#open(pipes[at] ?? -1, writable ? files.O_WRONLY : files.O_RDONLY)
        if (!writable && stream !== 'pipe') flushes.push(logFrom(fd, stream))
        else
          sockets.set(
            stream,
            new Socket({ fd, writable, readable: !writable }).on('error', () => {})
          )
      }
      const input = sockets.get('stdin')
      const output = sockets.get('pipe')
      const kills = this.oomKills
      const exited = new Promise<number>((resolve) => this.#exits.set(id, resolve)).then((code) => {
        this.#exits.delete(id)
        input?.destroy()
        // A program whose output was lost has not succeeded.
        const isLost = flushes.map((flush) => flush()).includes(false) && code === 0
        return { ...ending(isLost ? -constants.signals.SIGPIPE : code), oomKilled: this.oomKills > kills }
      })
      const stdio = streams.map((stream) => pipes[piped.indexOf(stream)] ?? null)
      const { pid } = await this.ask<{ pid: number }>({ ...program, verb: 'spawn', stdio }, id)
      const started = identify(pid)
      const kill = (signal: NodeJS.Signals): void => void (started !== undefined && signalProcess(started, signal))
      // Through a second stream, the pipe closes at its end even if nobody reads the last output.
      const readable = output?.pipe(new PassThrough()).once('close', () => output.destroy())
      return { pid, stdin: input ?? new PassThrough().resume(), ...(readable && { stdout: readable }), exited, kill }
    } catch (error) {
      this.#exits.delete(id)
      for (const socket of sockets.values()) socket.destroy()
      throw error
    }
  }

  /** Opens a pipe of the supervisor. That is denied for a moment while it reads the job's memory as the job's user. */
  async #open(pipe: number, mode: number): Promise<number> {
    let fd: number | undefined
    await until(() => {
      try {
        if (!this.#isOver) fd = openSync(`/proc/${this.#child.pid}/fd/${pipe}`, mode | files.O_NONBLOCK)
        return true
      } catch (error) {
        return (error as NodeJS.ErrnoException).code !== 'EACCES'
      }
    }, HELPER_MS)
    if (fd === undefined) throw new PrivilegedError('no-sandbox', 'cannot open a pipe to the sandbox')
    return fd
  }

  #receive(line: string): void {
    try {
      const message = JSON.parse(line) as Message
      if (message.oomKilled === true) this.oomKills += 1
      this.#answers.get(message.id ?? 0)?.(message)
      this.#exits.get(message.exited ?? 0)?.(message.code ?? 1)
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

function ending(code: number): { code: number | null; signal: NodeJS.Signals | null } {
  const [signal] = Object.entries(constants.signals).find(([, number]) => number === -code) ?? []
  return signal === undefined
    ? endingOf(code < 0 ? 128 - code : code)
    : { code: null, signal: signal as NodeJS.Signals }
}
