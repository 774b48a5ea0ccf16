/** Talks to `node/python/_swarm_setup`. The job can tamper with that process, so the node only stores its bytes. */
import type { Readable } from 'node:stream'
import { pipeline } from 'node:stream/promises'
import * as z from 'zod'
import { fieldsIn } from '../../core/text/json.ts'
import type { ExecSpec, SandboxProcess } from '../../machine/privileged/verbs.ts'
import { Inside, RUNTIME_PYTHON } from '../sandbox/spec.ts'

const MAX_ANSWER_BYTES = 1 << 20

export function recorderSpec(root: string): ExecSpec {
  return {
    argv: [root + RUNTIME_PYTHON, '-I', '-S', '-B', `${root}${Inside.swarm}/_swarm_setup/main.py`],
    env: { LANG: 'C.UTF-8' },
    cwd: '/',
    stdout: 'pipe'
  }
}

/** Call the methods in their order. `restore` and `snapshot` can be left out. */
export class SetupRecorder {
  readonly #process: SandboxProcess
  readonly #output: NodeJS.AsyncIterator<Buffer>
  #unread: Buffer = Buffer.alloc(0)

  constructor(process: SandboxProcess) {
    this.#process = process
    this.#output = process.stdout![Symbol.asyncIterator]()
    process.stdin.on('error', () => {})
  }

  /** Notes the state before the script. Returns the digest of its files, and the inputs that match none. */
  async begin(setup: { script: string; inputs: string[] }): Promise<{ digest: string; missing: string[] }> {
    return await this.#ask(setup, z.object({ digest: z.string(), missing: z.array(z.string()) }))
  }

  /** Resolves with false if the snapshot does not apply to this upload. */
  async restore(snapshot: Readable): Promise<boolean> {
    const answer = this.#ask('restore', z.object({ isRestored: z.boolean() }))
    // If the process has ended, its answer says why.
    const sent = pipeline(snapshot, this.#process.stdin, { end: false }).catch(() => this.#process.stdin.end())
    const { isRestored } = await answer
    await sent
    return isRestored
  }

  /** Marks what has changed as no result. Returns the number of such files in the working directory. */
  async finish(): Promise<number> {
    return (await this.#ask('finish', z.object({ files: z.int() }))).files
  }

  /** Rejects with the reason if no snapshot could replace the script. */
  async snapshot(): Promise<{ sizeBytes: number; content: AsyncIterable<Buffer> }> {
    const { sizeBytes } = await this.#ask('snapshot', z.object({ sizeBytes: z.int().positive() }))
    return { sizeBytes, content: this.#rest(sizeBytes) }
  }

  [Symbol.dispose](): void {
    this.#process.kill('SIGKILL')
    this.#process.stdout?.destroy()
  }

  async *#rest(sizeBytes: number): AsyncGenerator<Buffer> {
    let leftBytes = sizeBytes - this.#unread.length
    yield this.#unread
    for await (const part of this.#output) {
      leftBytes -= part.length
      if (leftBytes < 0) break
      yield part
    }
    if (leftBytes !== 0 || (await this.#process.exited).code !== 0) throw new Error('its files could not be copied')
  }

  async #ask<T>(order: unknown, schema: z.ZodType<T>): Promise<T> {
    this.#process.stdin.write(`${JSON.stringify(order)}\n`)
    while (!this.#unread.includes('\n')) {
      const { done, value } = await this.#output.next()
      if (done === true || this.#unread.length > MAX_ANSWER_BYTES)
        throw new Error('the process that records the changes of the setup script has ended')
      this.#unread = Buffer.concat([this.#unread, value])
    }
    const end = this.#unread.indexOf('\n')
    const answer = fieldsIn(this.#unread.toString('utf8', 0, end))
    this.#unread = this.#unread.subarray(end + 1)
    if (typeof answer?.['problem'] === 'string') throw new Error(answer['problem'])
    return schema.parse(answer)
  }
}
