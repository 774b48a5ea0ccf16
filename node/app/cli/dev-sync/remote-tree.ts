/**
 * An RPC client for `_swarm_dev/mirror.py`, which reads and writes a dev session's files. Its responses are untrusted.
 * The script ships with the provider's release, so its file name is part of the protocol.
 */
import * as z from 'zod'
import type { RemoteProgram } from '../copy/remote-program.ts'

const IDLE_TIMEOUT_MS = 60_000
const MAX_RESPONSE_CHARS = 128 << 20

/**
 * The response schema of each operation. In `put`, `kept` lists conflicts: each path, and the name to which its remote
 * version was moved. In `status`, `work` is the remote working directory. `tell` shows a message to the user in the
 * session. `changed` has the path, size and time of each entry, and a directory has no size.
 */
const RESPONSE_SCHEMAS = {
  put: z.object({
    isDone: z.boolean(),
    kept: z.array(z.tuple([z.string(), z.string()])),
    problem: z.string().optional()
  }),
  status: z.object({
    isReady: z.boolean(),
    shells: z.array(z.int().min(1).max(1000)),
    programs: z.array(z.string()),
    work: z
      .string()
      .regex(/^\/[\w./-]+$/)
      .optional()
      .catch(undefined)
  }),
  read: z.string(),
  tell: z.null(),
  times: z.null(),
  uploaded: z.array(z.tuple([z.string(), z.string()])),
  touched: z.array(z.string()),
  versions: z.array(z.string()),
  changed: z.array(z.tuple([z.string(), z.int().min(0).nullable(), z.number()])),
  missing: z.array(z.string())
}
type Operation = keyof typeof RESPONSE_SCHEMAS
export type MirrorResponse<Name extends Operation> = z.infer<(typeof RESPONSE_SCHEMAS)[Name]>

export class RemoteTree {
  readonly #pipes: RemoteProgram['pipes']
  readonly #pendingResponses: Array<PromiseWithResolvers<string>> = []
  readonly #idleTimer = setTimeout(() => {
    if (this.#pendingResponses.length > 0) this.close(new Error('the provider does not answer'))
  }, IDLE_TIMEOUT_MS).unref()
  #failure: Error | undefined
  #resolveWrite = (): void => {}
  /** Requests queued while a file's content is being streamed. */
  #queuedRequests: Array<() => void> | undefined

  constructor({ pipes, ended }: RemoteProgram) {
    this.#pipes = pipes
    let partialLine = ''
    pipes.setEncoding('utf8').on('data', (text: string) => {
      this.#idleTimer.refresh()
      const lines = text.split('\n')
      lines[0] = partialLine + (lines[0] ?? '')
      partialLine = lines.pop() ?? ''
      for (const line of lines) this.#pendingResponses.shift()?.resolve(line)
      if (partialLine.length > MAX_RESPONSE_CHARS) this.close(new Error("the provider's answer is too long"))
    })
    ended.then(
      () => this.close(),
      (error: Error) => this.close(error)
    )
  }

  get isClosed(): boolean {
    return this.#failure !== undefined
  }

  async request<Name extends Operation>(name: Name, ...args: unknown[]): Promise<MirrorResponse<Name>> {
    const response = Promise.withResolvers<string>()
    const send = (): void => {
      if (this.#failure !== undefined) return response.reject(this.#failure)
      if (this.#pendingResponses.push(response) === 1) this.#idleTimer.refresh()
      this.#pipes.write(`${JSON.stringify([name, ...args])}\n`)
    }
    if (this.#queuedRequests === undefined) send()
    else this.#queuedRequests.push(send)
    return RESPONSE_SCHEMAS[name].parse(JSON.parse(await response.promise)) as MirrorResponse<Name>
  }

  /**
   * Sends a file. Resolves once the content is written, with a promise for the response, so that files can be
   * pipelined. Calls must not overlap.
   */
  async put(
    edit: [path: string, version: string, replaces: string[]],
    content: AsyncIterable<Buffer> | Buffer[]
  ): Promise<{ answer: Promise<MirrorResponse<'put'>> }> {
    const answer = this.request('put', ...edit)
    answer.catch(() => {})
    const queued: Array<() => void> = (this.#queuedRequests = [])
    try {
      for await (const block of content) await this.#write(block)
      await this.#write(Buffer.alloc(0))
      return { answer }
    } catch (error) {
      this.close(error as Error)
      throw error
    } finally {
      this.#queuedRequests = undefined
      for (const send of queued) send()
    }
  }

  close(reason = new Error('the connection to the job was closed')): void {
    this.#failure ??= reason
    clearTimeout(this.#idleTimer)
    this.#pipes.destroy()
    this.#resolveWrite()
    for (const { reject } of this.#pendingResponses.splice(0)) reject(this.#failure)
  }

  async #write(block: Buffer): Promise<void> {
    if (this.#failure !== undefined) throw this.#failure
    const length = Buffer.alloc(4)
    length.writeUInt32BE(block.length)
    await new Promise<void>((resolve) => {
      this.#resolveWrite = resolve
      this.#pipes.write(Buffer.concat([length, block]), () => resolve())
    })
    this.#idleTimer.refresh()
  }
}
