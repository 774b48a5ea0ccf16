/**
 * The connection to `_swarm_debug/relay.py`, which forwards debugger traffic to and from the stopped threads on one
 * provider. Each line holds the ID of a stopped thread and a JSON message.
 */
import type { Duplex } from 'node:stream'
import * as z from 'zod'
import { runRemotely } from '../copy/remote-program.ts'

/**
 * The first process that stops at a breakpoint symlinks its Python interpreter here. Until then, the relay cannot
 * start.
 */
const DEBUG_DIR = '/tmp/.swarm-debug'
const RELAY_COMMAND = [`${DEBUG_DIR}/python`, '-I', '-S', '/swarm/_swarm_debug/relay.py', DEBUG_DIR]
const PING_INTERVAL_MS = 10_000
/** Processes split long output into messages far smaller than this. */
const MAX_LINE_CHARS = 1024 * 1024

/**
 * The relay sends `ready`, `replaced` and `resumed`. A thread sends `stopped` with its name, and the other types once
 * it is selected.
 */
const Message = z.object({
  type: z.enum(['ready', 'replaced', 'resumed', 'stopped', 'output', 'prompt', 'completions']),
  text: z.string().default('')
})
export type Message = z.infer<typeof Message>

/** An empty `input` is Ctrl+D. Ctrl+C is `cancel` at a prompt, and `interrupt` while a command runs. */
export type Request = 'select' | 'input' | 'cancel' | 'interrupt' | 'complete' | 'ping'

export class DebugConnection {
  readonly #pipes: Duplex

  constructor(socket: Duplex) {
    this.#pipes = runRemotely(socket, RELAY_COMMAND).pipes.setEncoding('utf8')
  }

  send(stopId: number, type: Request, text = ''): void {
    this.#pipes.write(`${stopId} ${JSON.stringify({ type, text })}\n`)
  }

  /** Yields messages until the connection ends. Skips those that this version does not know. */
  async *messages(): AsyncGenerator<[stop: number, message: Message]> {
    using _ = setInterval(() => this.send(0, 'ping'), PING_INTERVAL_MS).unref()
    let partialLine = ''
    try {
      for await (const text of this.#pipes as AsyncIterable<string>) {
        const lines = (partialLine + text).split('\n')
        partialLine = lines.pop() ?? ''
        yield* lines.flatMap(parse)
        if (partialLine.length > MAX_LINE_CHARS) return
      }
    } catch {
      // Treat a broken connection like a closed one.
    } finally {
      this.close()
    }
  }

  close(): void {
    this.#pipes.destroy()
  }
}

function parse(line: string): Array<[number, Message]> {
  const [, stopId, json = ''] = /^(\d{1,15}) (.*)$/.exec(line) ?? []
  try {
    return [[Number(stopId), Message.parse(JSON.parse(json))]]
  } catch {
    return []
  }
}
