/**
 * Long-running helper processes that serve the node's requests. They exist because spawning blocks the whole node:
 * forking a 170 MB process takes 3-5 ms on an idle host and 25-55 ms on a busy one.
 */
import { type ChildProcessByStdio, spawn } from 'node:child_process'
import type { Socket } from 'node:net'
import { createInterface } from 'node:readline'
import { missingTools, runUnchecked, tool, TOOL_ENVIRONMENT } from './command.ts'

/** How long a helper may take to exit after its input is closed, ms. */
const EXIT_TIMEOUT_MS = 2_000

/**
 * A child process that responds to each request with one line, in order. It exits on `close` or when the node exits.
 */
export class Helper {
  readonly #child: ChildProcessByStdio<Socket, Socket, null>
  /** Resolvers of the pending requests. */
  readonly #pending: Array<(answer: string | undefined) => void> = []
  readonly #ended = Promise.withResolvers<boolean>()
  #isAlive = true

  /** @param onEvent receives each line, and returns true if it is an unsolicited event rather than a response */
  constructor([file, ...args]: readonly [string, ...string[]], onEvent: (line: string) => boolean = () => false) {
    this.#child = spawn(tool(file), args, {
      cwd: '/',
      env: TOOL_ENVIRONMENT,
      detached: true,
      stdio: ['pipe', 'pipe', 'ignore']
    }) as ChildProcessByStdio<Socket, Socket, null>
    this.#child.unref()
    for (const pipe of [this.#child.stdin, this.#child.stdout]) pipe.unref()
    // Ignore write errors: the exit event reports a dead process.
    this.#child.stdin.on('error', () => {})
    const onEnd = (code: unknown): void => {
      this.#isAlive = false
      this.#ended.resolve(code === 0)
    }
    this.#child.once('error', onEnd).once('exit', onEnd)
    // Only on 'close' has all of its output been read.
    this.#child.once('close', () => {
      for (const resolve of this.#pending.splice(0)) resolve(undefined)
    })
    createInterface({ input: this.#child.stdout }).on('line', (line) => {
      if (!onEvent(line)) this.#pending.shift()?.(line)
      this.#updateRefs()
    })
  }

  /** False once the process has exited. */
  get isAlive(): boolean {
    return this.#isAlive
  }

  /** Resolves once the process has exited, with whether its exit code was 0. */
  get ended(): Promise<boolean> {
    return this.#ended.promise
  }

  /** Sends a line without expecting a response. */
  tell(line: string): void {
    this.#child.stdin.write(`${line}\n`)
  }

  /** Resolves with the response, or with undefined if the process exits first. */
  async ask(request: string): Promise<string | undefined> {
    if (!this.#isAlive) return undefined
    const { promise, resolve } = Promise.withResolvers<string | undefined>()
    this.#pending.push(resolve)
    this.#updateRefs()
    this.tell(request)
    return await promise
  }

  /** Stops the process and waits for it to exit. Idempotent. */
  async close(): Promise<void> {
    if (!this.#isAlive) return
    const killTimer = setTimeout(() => this.#child.kill('SIGKILL'), EXIT_TIMEOUT_MS)
    this.#child.ref()
    this.#child.stdin.end()
    await this.#ended.promise
    clearTimeout(killTimer)
  }

  /** Keeps the event loop alive only while a request is pending. */
  #updateRefs(): void {
    // Both are needed: if the helper is killed, its pipe can close before its exit is reported.
    for (const handle of [this.#child, this.#child.stdout]) handle[this.#pending.length > 0 ? 'ref' : 'unref']()
  }
}

/** Runs a Python helper's self-check. Returns the problem that it prints, or undefined if it works on this host. */
export async function helperProblem(argv: [string, ...string[]], input?: string): Promise<string | undefined> {
  const [missing] = missingTools('python3')
  if (missing !== undefined) return missing
  const { code, stdout, stderr } = await runUnchecked(argv, input)
  return stdout.trim() || (code === 0 ? undefined : stderr.trim() || `exit ${code}`)
}
