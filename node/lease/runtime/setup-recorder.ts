/**
 * A client for `node/python/_swarm_setup`, which records the changes that a job's setup script makes. The job can
 * tamper with that process, so the node stores its snapshots as opaque bytes.
 */
import type { Readable } from 'node:stream'
import { pipeline } from 'node:stream/promises'
import * as z from 'zod'
import { tryParseJsonObject } from '../../core/text/json.ts'
import type { LocalMounts } from '../../machine/privileged/mounts/local-paths.ts'
import type { ExecSpec, SandboxProcess } from '../../machine/privileged/verbs.ts'
import { SandboxPaths, RUNTIME_PYTHON } from '../sandbox/spec.ts'

const MAX_RESPONSE_BYTES = 1 << 20

export function recorderSpec(root: string): ExecSpec {
  return {
    argv: [root + RUNTIME_PYTHON, '-I', '-S', '-B', `${root}${SandboxPaths.swarm}/_swarm_setup/main.py`],
    env: { LANG: 'C.UTF-8' },
    cwd: '/',
    stdout: 'pipe'
  }
}

/** Call the methods in the order in which they are declared. `restore` and `snapshot` are optional. */
export class SetupRecorder {
  readonly #process: SandboxProcess
  readonly #output: NodeJS.AsyncIterator<Buffer>
  #unread: Buffer = Buffer.alloc(0)

  constructor(process: SandboxProcess) {
    this.#process = process
    this.#output = process.stdout![Symbol.asyncIterator]()
    process.stdin.on('error', () => {})
  }

  /**
   * Records the state before the script runs. Returns the digest of the script's input files, and the inputs that match
   * no file.
   */
  async begin(setup: {
    script: string
    inputs: string[]
    subdir?: string
    /** Records the project's build instead of a script. Its snapshot applies while the files that it read are the same. */
    isBuild?: boolean
    /** Their files are recorded only at Swarm's own paths, which every job has. */
    localPaths?: LocalMounts | undefined
  }): Promise<{ digest: string; missing: string[] }> {
    return await this.#request(setup, z.object({ digest: z.string(), missing: z.array(z.string()) }))
  }

  /** Resolves with false if the snapshot does not apply to this upload. */
  async restore(snapshot: Readable): Promise<boolean> {
    const response = this.#request('restore', z.object({ isRestored: z.boolean() }))
    // If the process has exited, its response gives the reason.
    const sent = pipeline(snapshot, this.#process.stdin, { end: false }).catch(() => this.#process.stdin.end())
    const { isRestored } = await response
    await sent
    return isRestored
  }

  /**
   * Excludes the files that the script changed from the job's results. Returns how many of them are in the working
   * directory.
   */
  async finish(): Promise<number> {
    return (await this.#request('finish', z.object({ files: z.int() }))).files
  }

  /** Snapshots the script's changes. Rejects with the reason if a snapshot cannot substitute for running the script. */
  async snapshot(): Promise<{ sizeBytes: number; content: AsyncIterable<Buffer> }> {
    const { sizeBytes } = await this.#request('snapshot', z.object({ sizeBytes: z.int().positive() }))
    return { sizeBytes, content: this.#readRemaining(sizeBytes) }
  }

  [Symbol.dispose](): void {
    this.#process.kill('SIGKILL')
    this.#process.stdout?.destroy()
  }

  async *#readRemaining(sizeBytes: number): AsyncGenerator<Buffer> {
    let remainingBytes = sizeBytes - this.#unread.length
    yield this.#unread
    for await (const part of this.#output) {
      remainingBytes -= part.length
      if (remainingBytes < 0) break
      yield part
    }
    if (remainingBytes !== 0 || (await this.#process.exited).code !== 0)
      throw new Error('its files could not be copied')
  }

  async #request<T>(command: unknown, schema: z.ZodType<T>): Promise<T> {
    this.#process.stdin.write(`${JSON.stringify(command)}\n`)
    while (!this.#unread.includes('\n')) {
      const { done, value } = await this.#output.next()
      if (done === true || this.#unread.length > MAX_RESPONSE_BYTES)
        throw new Error('the process that records the changes of the setup script has ended')
      this.#unread = Buffer.concat([this.#unread, value])
    }
    const end = this.#unread.indexOf('\n')
    const response = tryParseJsonObject(this.#unread.toString('utf8', 0, end))
    this.#unread = this.#unread.subarray(end + 1)
    if (typeof response?.['problem'] === 'string') throw new Error(response['problem'])
    return schema.parse(response)
  }
}
