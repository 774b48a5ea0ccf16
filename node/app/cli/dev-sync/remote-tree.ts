/**
 * Reads and changes the files of a session through `_swarm_dev/mirror.py`, whose answers are untrusted. That program
 * comes with the provider's release, so its file name is part of the protocol.
 */
import * as z from 'zod'
import type { RemoteProgram } from '../copy/remote-program.ts'

const SILENCE_MS = 60_000
const MAX_ANSWER_CHARACTERS = 128 << 20

const ANSWERS = {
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
  uploaded: z.array(z.tuple([z.string(), z.string()])),
  touched: z.array(z.string()),
  versions: z.array(z.string()),
  changed: z.array(z.tuple([z.string(), z.int().min(0)])),
  missing: z.array(z.string())
}
type Operation = keyof typeof ANSWERS
export type Answer<Name extends Operation> = z.infer<(typeof ANSWERS)[Name]>

export class RemoteTree {
  readonly #pipes: RemoteProgram['pipes']
  readonly #waiting: Array<PromiseWithResolvers<string>> = []
  readonly #silence = setTimeout(() => {
    if (this.#waiting.length > 0) this.close(new Error('the provider does not answer'))
  }, SILENCE_MS).unref()
  #failure: Error | undefined
  #endWrite = (): void => {}
  /** Requests that wait for the end of a file's content. */
  #held: Array<() => void> | undefined

  constructor({ pipes, ended }: RemoteProgram) {
    this.#pipes = pipes
    let rest = ''
    pipes.setEncoding('utf8').on('data', (text: string) => {
      this.#silence.refresh()
      const lines = text.split('\n')
      lines[0] = rest + (lines[0] ?? '')
      rest = lines.pop() ?? ''
      for (const line of lines) this.#waiting.shift()?.resolve(line)
      if (rest.length > MAX_ANSWER_CHARACTERS) this.close(new Error("the provider's answer is too long"))
    })
    ended.then(
      () => this.close(),
      (error: Error) => this.close(error)
    )
  }

  get isClosed(): boolean {
    return this.#failure !== undefined
  }

  async ask<Name extends Operation>(name: Name, ...args: unknown[]): Promise<Answer<Name>> {
    const answer = Promise.withResolvers<string>()
    const send = (): void => {
      if (this.#failure !== undefined) return answer.reject(this.#failure)
      if (this.#waiting.push(answer) === 1) this.#silence.refresh()
      this.#pipes.write(`${JSON.stringify([name, ...args])}\n`)
    }
    if (this.#held === undefined) send()
    else this.#held.push(send)
    return ANSWERS[name].parse(JSON.parse(await answer.promise)) as Answer<Name>
  }

  /** Resolves once the content is sent, so that the next file need not wait for the answer. One call at a time. */
  async put(
    edit: [path: string, version: string, replaces: string[]],
    content: AsyncIterable<Buffer> | Buffer[]
  ): Promise<{ answer: Promise<Answer<'put'>> }> {
    const answer = this.ask('put', ...edit)
    answer.catch(() => {})
    const held: Array<() => void> = (this.#held = [])
    try {
      for await (const block of content) await this.#write(block)
      await this.#write(Buffer.alloc(0))
      return { answer }
    } catch (error) {
      this.close(error as Error)
      throw error
    } finally {
      this.#held = undefined
      for (const send of held) send()
    }
  }

  close(reason = new Error('the connection to the job was closed')): void {
    this.#failure ??= reason
    clearTimeout(this.#silence)
    this.#pipes.destroy()
    this.#endWrite()
    for (const { reject } of this.#waiting.splice(0)) reject(this.#failure)
  }

  async #write(block: Buffer): Promise<void> {
    if (this.#failure !== undefined) throw this.#failure
    const length = Buffer.alloc(4)
    length.writeUInt32BE(block.length)
    await new Promise<void>((resolve) => {
      this.#endWrite = resolve
      this.#pipes.write(Buffer.concat([length, block]), () => resolve())
    })
    this.#silence.refresh()
  }
}
