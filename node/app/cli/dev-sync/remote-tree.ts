/**
 * An RPC client for `_swarm_dev/mirror.py`, which reads and writes a dev session's files. Its responses are untrusted.
 * The script ships with the provider's release, so its file name is part of the protocol.
 */
import * as z from 'zod'
import { gather } from '../../../core/disk/gather.ts'
import { withLengths } from '../../remote/joined-files.ts'
import type { RemoteProgram } from '../copy/remote-program.ts'

const IDLE_TIMEOUT_MS = 60_000
const MAX_RESPONSE_CHARS = 128 << 20

/**
 * The response schema of each operation. In `put`, `kept` lists conflicts: each path, and the name to which its remote
 * version was moved. In `status`, `work` is the remote working directory. `tell` shows a message to the user in the
 * session. `changed` has the path, size and time of each entry, and a directory has no size. `read` has
 * each requested range of a file, in base64.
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
  read: z.array(z.string()),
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

export interface Edit {
  path: string
  version: string
  /** The versions that may be replaced without a conflict. */
  replaces: string[]
  content: Iterable<Buffer>
}

export class RemoteTree {
  readonly #pipes: RemoteProgram['pipes']
  readonly #pendingResponses: Array<PromiseWithResolvers<string>> = []
  readonly #idleTimer = setTimeout(() => {
    if (this.#pendingResponses.length > 0) this.close(new Error('the provider does not answer'))
  }, IDLE_TIMEOUT_MS).unref()
  #failure: Error | undefined
  #resolveWrite = (): void => {}
  /** Requests queued while edits are being streamed. */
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
    const send = (): void => void this.#pipes.write(this.#begin(response, name, ...args))
    if (this.#queuedRequests === undefined) send()
    else this.#queuedRequests.push(send)
    return parseResponse(name, await response.promise)
  }

  /**
   * Sends edits in batches, without waiting for responses. Each edit has its own response, so that a lost connection
   * leaves the earlier ones confirmed. Calls must not overlap.
   */
  async put(edits: readonly Edit[], onResponse: (edit: Edit, response: MirrorResponse<'put'>) => void): Promise<void> {
    const handled: Array<Promise<void>> = []
    const begin = (edit: Edit): Buffer => {
      const response = Promise.withResolvers<string>()
      const done = response.promise.then((line) => onResponse(edit, parseResponse('put', line)))
      done.catch(() => {})
      handled.push(done)
      return this.#begin(response, 'put', edit.path, edit.version, edit.replaces)
    }
    function* chunks(): Generator<Buffer> {
      for (const edit of edits) {
        yield begin(edit)
        yield* withLengths(edit.content)
        yield* withLengths([Buffer.alloc(0)])
      }
    }
    const queued: Array<() => void> = (this.#queuedRequests = [])
    try {
      for await (const batch of gather(chunks())) await this.#write(batch)
    } catch (error) {
      this.close(error as Error)
      throw error
    } finally {
      this.#queuedRequests = undefined
      for (const send of queued) send()
    }
    await Promise.all(handled)
  }

  close(reason = new Error('the connection to the job was closed')): void {
    this.#failure ??= reason
    clearTimeout(this.#idleTimer)
    this.#pipes.destroy()
    this.#resolveWrite()
    for (const { reject } of this.#pendingResponses.splice(0)) reject(this.#failure)
  }

  /** Returns the request's line. Lines must be written in the order of these calls. */
  #begin(response: PromiseWithResolvers<string>, name: Operation, ...args: unknown[]): Buffer {
    if (this.#failure !== undefined) response.reject(this.#failure)
    else if (this.#pendingResponses.push(response) === 1) this.#idleTimer.refresh()
    return Buffer.from(`${JSON.stringify([name, ...args])}\n`)
  }

  async #write(batch: Buffer): Promise<void> {
    if (this.#failure !== undefined) throw this.#failure
    await new Promise<void>((resolve) => {
      this.#resolveWrite = resolve
      this.#pipes.write(batch, () => resolve())
    })
    this.#idleTimer.refresh()
  }
}

function parseResponse<Name extends Operation>(name: Name, line: string): MirrorResponse<Name> {
  return RESPONSE_SCHEMAS[name].parse(JSON.parse(line)) as MirrorResponse<Name>
}
