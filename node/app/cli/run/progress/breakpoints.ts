/** Opens a debugger prompt for a watched job when its log reports a breakpoint. */
import { DEBUGGER_NOTE } from '../../../../files/transfer/log-notes.ts'
import type { ApiClient } from '../../../http/client.ts'
import type { DebugSession } from '../../debug/session.ts'
import type { Steps } from '../../../format/steps.ts'
import { plain } from '../../../format/text.ts'
import { type Output, warn } from '../../../terminal/output.ts'
import { canAsk } from '../../../terminal/question.ts'
import type { LogPrinter } from '../../../job-text/labels.ts'

export interface BreakpointOptions {
  client: ApiClient
  job: string
  output: Output
  steps: Steps
  /** The path of the node's API socket. Without it, breakpoints get no prompt. */
  socket?: string
  /** Where the prompt goes when `--quiet` suppresses `output`. */
  terminal?: Output | undefined
}

/** Returns a function that is fed the log in chunks, and returns true for a chunk that announces a breakpoint. */
export function breakpointDetector(): (bytes: Uint8Array) => boolean {
  let tail = Buffer.alloc(0)
  return (bytes) => {
    const all = Buffer.concat([tail, bytes])
    tail = all.subarray(1 - DEBUGGER_NOTE.length)
    return all.includes(DEBUGGER_NOTE)
  }
}

export class Breakpoints {
  /** The progress display, with its spinner hidden while a prompt is open. */
  readonly steps: Steps
  readonly #options: BreakpointOptions
  readonly #warned = new Set<string>()
  #session: DebugSession | undefined
  #isClosed = false

  constructor(options: BreakpointOptions) {
    this.#options = options
    const { steps } = options
    this.steps = { ...steps, now: (text) => steps.now(this.#session?.console.prompt.isOpen === true ? '' : text) }
  }

  /** Calls `print`, which writes lines without disturbing the prompt. */
  printAbove(print: () => void): void {
    if (this.#session === undefined) print()
    else this.#session.console.prompt.above(print)
  }

  wrapLogPrinter(printer: LogPrinter): LogPrinter {
    const announcesBreakpoint = breakpointDetector()
    return {
      end: printer.end,
      write: (bytes) => {
        this.printAbove(() => printer.write(bytes))
        if (announcesBreakpoint(bytes)) this.#attach().catch(this.#fail)
      }
    }
  }

  /** Whether a debugger has the terminal, or has just been left. */
  get isInUse(): boolean {
    return this.#isClosed || this.#session?.console.prompt.isOpen === true
  }

  close(): void {
    this.#isClosed = true
    this.#session?.close()
  }

  async #attach(): Promise<void> {
    const { client, job, socket, steps, output, terminal = output } = this.#options
    if (socket === undefined || !canAsk(terminal)) {
      if (terminal !== output) this.#warn(`the program stopped at a breakpoint; attach with: swarm job debug ${job}`)
      return
    }
    const { DebugSession } = await import('../../debug/session.ts')
    if (this.#isClosed) return
    this.#session ??= new DebugSession({
      client,
      socket,
      job,
      err: terminal.err,
      print: terminal.err.line,
      onSelect: () => steps.now(''),
      onError: this.#fail,
      onLeave: () => {
        this.close()
        // The prompt read Ctrl+C as a key, so re-emit it as a signal.
        process.emit('SIGINT', 'SIGINT')
      }
    })
    this.#session.search()
  }

  readonly #fail = ({ message }: Error): void => this.#warn(`cannot attach the debugger: ${plain(message)}`)

  #warn(text: string): void {
    const { steps, output, terminal = output } = this.#options
    if (this.#warned.has(text)) return
    this.#warned.add(text)
    steps.clear()
    this.printAbove(() => warn(terminal.err, text))
  }
}
