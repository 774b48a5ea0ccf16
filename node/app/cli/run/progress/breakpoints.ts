/** Opens a debugger prompt while a job is watched, once its log says that a process has stopped. */
import { readFileSync } from 'node:fs'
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
  /** Where the prompt goes while `--quiet` holds back `output`. */
  terminal?: Output | undefined
}

/** Returns a function that takes a log piece by piece, and tells whether a piece announces a stop. */
export function stopDetector(): (bytes: Uint8Array) => boolean {
  let tail = Buffer.alloc(0)
  return (bytes) => {
    const all = Buffer.concat([tail, bytes])
    tail = all.subarray(1 - DEBUGGER_NOTE.length)
    return all.includes(DEBUGGER_NOTE)
  }
}

export class Breakpoints {
  /** Without the spinner while there is a prompt. */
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

  /** Lets `print` write lines without disturbing the prompt. */
  above(print: () => void): void {
    if (this.#session === undefined) print()
    else this.#session.console.prompt.above(print)
  }

  watching(printer: LogPrinter): LogPrinter {
    const hasStop = stopDetector()
    return {
      end: printer.end,
      write: (bytes) => {
        this.above(() => printer.write(bytes))
        if (hasStop(bytes)) this.#attach().catch(this.#fail)
      }
    }
  }

  close(): void {
    this.#isClosed = true
    this.#session?.close()
  }

  async #attach(): Promise<void> {
    const { client, job, socket, steps, output, terminal = output } = this.#options
    if (socket === undefined || !canAsk(terminal) || isInBackground()) {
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
        // The prompt has taken Ctrl+C as a key.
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
    this.above(() => warn(terminal.err, text))
  }
}

/** The kernel would suspend `swarm run … &` as soon as it used the keyboard. */
function isInBackground(): boolean {
  try {
    const stat = readFileSync('/proc/self/stat', 'utf8')
    const [, , group, , , foreground] = stat.slice(stat.lastIndexOf(')') + 2).split(' ')
    return group !== foreground
  } catch {
    return false
  }
}
