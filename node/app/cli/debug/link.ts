/** The connection to `_swarm_debug/relay.py` on one provider. Each line has the number of a stop, and a JSON message. */
import type { Duplex } from 'node:stream'
import * as z from 'zod'
import { runRemotely } from '../copy/remote-program.ts'

/** The first process that stops links its Python here. Before that, the relay does not start. */
const FOLDER = '/tmp/.swarm-debug'
const RELAY = [`${FOLDER}/python`, '-I', '-S', '/swarm/_swarm_debug/relay.py', FOLDER]
const PING_MS = 10_000
/** Processes send long output in far smaller parts. */
const MAX_LINE_CHARS = 1024 * 1024

/** The relay sends `ready`, `replaced` and `resumed`. A thread sends `stopped` with its name, and the rest once selected. */
const Message = z.object({
  type: z.enum(['ready', 'replaced', 'resumed', 'stopped', 'output', 'prompt', 'completions']),
  text: z.string().default('')
})
export type Message = z.infer<typeof Message>

/** An empty `input` is Ctrl+D. Ctrl+C is `cancel` at a prompt, and `interrupt` while a command runs. */
export type Request = 'select' | 'input' | 'cancel' | 'interrupt' | 'complete' | 'ping'

export class Link {
  readonly #pipes: Duplex

  constructor(socket: Duplex) {
    this.#pipes = runRemotely(socket, RELAY).pipes.setEncoding('utf8')
  }

  send(stop: number, type: Request, text = ''): void {
    this.#pipes.write(`${stop} ${JSON.stringify({ type, text })}\n`)
  }

  /** Ends with the connection. Skips messages that this version does not know. */
  async *messages(): AsyncGenerator<[stop: number, message: Message]> {
    using _ = setInterval(() => this.send(0, 'ping'), PING_MS).unref()
    let rest = ''
    try {
      for await (const text of this.#pipes as AsyncIterable<string>) {
        const lines = (rest + text).split('\n')
        rest = lines.pop() ?? ''
        yield* lines.flatMap(parse)
        if (rest.length > MAX_LINE_CHARS) return
      }
    } catch {
      // A broken connection ends like a closed one.
    } finally {
      this.close()
    }
  }

  close(): void {
    this.#pipes.destroy()
  }
}

function parse(line: string): Array<[number, Message]> {
  const [, stop, json = ''] = /^(\d{1,15}) (.*)$/.exec(line) ?? []
  try {
    return [[Number(stop), Message.parse(JSON.parse(json))]]
  } catch {
    return []
  }
}
