/**
 * Programs that wait for requests of the node. They are there because spawning stops the whole node: the fork of a process
 * of 170 MB takes 3-5 ms on an idle host and 25-55 ms on a busy one.
 */
import { type ChildProcessByStdio, spawn } from 'node:child_process'
import type { Socket } from 'node:net'
import { createInterface } from 'node:readline'
import { missingTools, runAny, tool, TOOL_ENVIRONMENT } from './command.ts'

/** How long a helper may take to exit after its input is closed, ms. */
const EXIT_MS = 2_000

/** A program that answers each request with a line, in order. It ends with `close` or with its node. */
export class Helper {
  readonly #child: ChildProcessByStdio<Socket, Socket, null>
  /** The requests that wait for an answer. */
  readonly #pending: Array<(answer: string | undefined) => void> = []
  readonly #ended = Promise.withResolvers<boolean>()
  #isAlive = true

  /** @param onEvent gets each line, and returns whether it is something that nobody has asked for */
  constructor([file, ...args]: readonly [string, ...string[]], onEvent: (line: string) => boolean = () => false) {
    this.#child = spawn(tool(file), args, {
      cwd: '/',
      env: TOOL_ENVIRONMENT,
      detached: true,
      stdio: ['pipe', 'pipe', 'ignore']
    }) as ChildProcessByStdio<Socket, Socket, null>
    this.#child.unref()
    for (const pipe of [this.#child.stdin, this.#child.stdout]) pipe.unref()
    // A program that has ended is noticed by its end.
    this.#child.stdin.on('error', () => {})
    const onEnd = (code: unknown): void => {
      this.#isAlive = false
      this.#ended.resolve(code === 0)
    }
    this.#child.once('error', onEnd).once('exit', onEnd)
    // All of its output has been read only now.
    this.#child.once('close', () => {
      for (const resolve of this.#pending.splice(0)) resolve(undefined)
    })
    createInterface({ input: this.#child.stdout }).on('line', (line) => {
      if (!onEvent(line)) this.#pending.shift()?.(line)
      this.#updateRefs()
    })
  }

  /** False once the program has ended. */
  get isAlive(): boolean {
    return this.#isAlive
  }

  /** Resolves once the program has ended, with whether it did so by itself and in order. */
  get ended(): Promise<boolean> {
    return this.#ended.promise
  }

  /** Sends a line that has no answer. */
  tell(line: string): void {
    this.#child.stdin.write(`${line}\n`)
  }

  /** Resolves with the answer, or with undefined if the program ends before it. */
  async ask(request: string): Promise<string | undefined> {
    if (!this.#isAlive) return undefined
    const { promise, resolve } = Promise.withResolvers<string | undefined>()
    this.#pending.push(resolve)
    this.#updateRefs()
    this.tell(request)
    return await promise
  }

  /** Ends the program and waits for it. Idempotent. */
  async close(): Promise<void> {
    if (!this.#isAlive) return
    const kill = setTimeout(() => this.#child.kill('SIGKILL'), EXIT_MS)
    this.#child.ref()
    this.#child.stdin.end()
    await this.#ended.promise
    clearTimeout(kill)
  }

  /** Keeps this process alive while a request is pending, and not for an idle program. */
  #updateRefs(): void {
    // Both are needed: if the program is killed, its pipe can close before its exit is reported.
    for (const handle of [this.#child, this.#child.stdout]) handle[this.#pending.length > 0 ? 'ref' : 'unref']()
  }
}

/** Why a helper in Python cannot do its work on this host, which it prints. Undefined if it can. */
export async function helperProblem(argv: [string, ...string[]], input?: string): Promise<string | undefined> {
  const [missing] = missingTools('python3')
  if (missing !== undefined) return missing
  const { code, stdout, stderr } = await runAny(argv, input)
  return stdout.trim() || (code === 0 ? undefined : stderr.trim() || `exit ${code}`)
}
