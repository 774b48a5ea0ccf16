/** Shares one debugger prompt among a job's stopped threads, in the order in which they stopped. */
import { coloured, plain } from '../../format/text.ts'
import type { Sink } from '../../terminal/output.ts'
import type { DebugConnection, Message, Request } from './link.ts'
import { Prompt } from './prompt.ts'

/** A single-stepping thread keeps the prompt for this long. After that, it may be blocked on another stopped rank. */
const STEP_GRACE_MS = 2000
const COMPLETION_TIMEOUT_MS = 2000
const CONTINUE_OR_QUIT = /^(c|cont|continue|q|quit|exit)$/
const INTERRUPTS_TO_DETACH = 3
/** Limits on how much data a provider can make this process hold. */
const MAX_STOPPED_THREADS = 10_000
const MAX_NAME_CHARS = 200
const MAX_LINE_CHARS = 16 * 1024 * 1024

type Sender = Pick<DebugConnection, 'send'>
interface StoppedThread {
  /** The connection to the thread's provider. */
  link: Sender
  id: number
  name: string
}

export interface ConsoleOptions {
  err: Sink
  /** Prints a line of debugger output, stripped of all control sequences except colors. */
  print: (text: string) => void
  /** Called when a thread gets the prompt. */
  onSelect: (name: string) => void
  /** Called when the user detaches, or the input has ended. */
  onLeave: () => void
}

export class DebugConsole {
  readonly prompt: Prompt
  readonly #options: ConsoleOptions
  #waiting: StoppedThread[] = []
  #current: StoppedThread | undefined
  #lastName = ''
  #lastCommand = ''
  /** Started when a thread resumes. While it runs, a stepping thread keeps the prompt. */
  #stepTimer: NodeJS.Timeout | undefined
  /** The text of the prompt that is waiting for input. */
  #pendingPrompt: string | undefined
  #queuedInput: string[] = []
  #hasInputEnded = false
  #interrupts = 0
  #partialLine = ''
  #onCompletions: ((words: string[]) => void) | undefined

  constructor(options: ConsoleOptions) {
    this.#options = options
    this.prompt = new Prompt(options.err, {
      onInput: (text) => {
        this.#interrupts = 0
        this.#queuedInput.push(text)
        this.#sendQueuedInput()
      },
      onEnd: () => {
        this.#hasInputEnded = true
        this.#sendQueuedInput()
      },
      onInterrupt: () => this.#interrupt(),
      complete: async (word) => await this.#complete(word)
    })
  }

  get unsentLines(): number {
    return this.#queuedInput.length
  }

  printNotice(text: string): void {
    const { err } = this.#options
    this.prompt.above(() => err.line(err.colors.yellow(text)))
  }

  receive(link: Sender, provider: string, id: number, { type, text }: Message): void {
    const isSender = (thread: StoppedThread): boolean => thread.link === link && thread.id === id
    if (type === 'resumed') return void this.remove(isSender)
    if (type === 'stopped' && this.#waiting.length < MAX_STOPPED_THREADS) {
      this.#waiting.push({ link, id, name: `${plain(text.slice(0, MAX_NAME_CHARS))} on ${provider}` })
      return this.#selectNext()
    }
    if (this.#current === undefined || !isSender(this.#current)) return
    if (type === 'output') this.#output(text)
    if (type === 'completions') this.#onCompletions?.(text.split('\n').map(plain).filter(Boolean))
    if (type !== 'prompt') return
    this.#endLine()
    this.#pendingPrompt = plain(text)
    this.#sendQueuedInput()
  }

  /** Removes the matching threads. Returns whether one of them had the prompt. */
  remove(shouldRemove: (thread: StoppedThread) => boolean): boolean {
    this.#waiting = this.#waiting.filter((thread) => !shouldRemove(thread))
    if (this.#current === undefined || !shouldRemove(this.#current)) return false
    this.#endLine()
    if (this.#pendingPrompt !== undefined && this.prompt.isTerminal) this.#options.err.line()
    this.#current = this.#pendingPrompt = undefined
    this.prompt.show(undefined)
    this.#stepTimer = setTimeout(() => {
      this.#stepTimer = undefined
      this.#selectNext()
    }, STEP_GRACE_MS)
    this.#selectNext()
    return true
  }

  close(): void {
    clearTimeout(this.#stepTimer)
    this.prompt.close()
  }

  #selectNext(): void {
    if (this.#current !== undefined) return
    const isStepping = this.#stepTimer !== undefined && !CONTINUE_OR_QUIT.test(this.#lastCommand)
    if (!isStepping && this.#hasInputEnded && this.#queuedInput.length === 0) return this.#options.onLeave()
    const next = this.#waiting.find(({ name }) => !isStepping || name === this.#lastName)
    if (next === undefined) {
      if (this.#stepTimer === undefined && this.prompt.isTerminal) this.prompt.close()
      return
    }
    clearTimeout(this.#stepTimer)
    this.#waiting = this.#waiting.filter((thread) => thread !== next)
    this.#current = next
    this.#options.onSelect(next.name)
    if (next.name !== this.#lastName) {
      // Discard type-ahead, which was meant for another process.
      if (this.prompt.isTerminal) this.#queuedInput = []
      this.prompt.clear()
      this.printNotice(
        `debugging ${next.name}${this.#waiting.length === 0 ? '' : ` (${this.#waiting.length} more stopped)`}`
      )
    }
    this.#lastName = next.name
    this.prompt.open()
    this.#send('select')
  }

  #sendQueuedInput(): void {
    if (this.#pendingPrompt === undefined) return this.#selectNext()
    const text = this.#queuedInput.shift()
    if (text === undefined) return this.#hasInputEnded ? this.#options.onLeave() : this.prompt.show(this.#pendingPrompt)
    if (!this.prompt.isTerminal) this.#options.err.line(`${this.#pendingPrompt}${plain(text)}`)
    // An empty line repeats the last command.
    this.#lastCommand = text.trim() || this.#lastCommand
    this.#pendingPrompt = undefined
    this.#send('input', text)
  }

  #interrupt(): void {
    this.#queuedInput = []
    if (this.#current === undefined || ++this.#interrupts === INTERRUPTS_TO_DETACH) return this.#options.onLeave()
    if (this.#interrupts === INTERRUPTS_TO_DETACH - 1)
      this.printNotice('press Ctrl+C again to detach; the program stays stopped')
    this.#send(this.#pendingPrompt === undefined ? 'interrupt' : 'cancel')
    this.#pendingPrompt = undefined
  }

  async #complete(word: string): Promise<string[]> {
    if (this.#pendingPrompt === undefined) return []
    const { promise, resolve } = Promise.withResolvers<string[]>()
    using _ = setTimeout(() => resolve([]), COMPLETION_TIMEOUT_MS)
    this.#onCompletions = resolve
    this.#send('complete', word)
    return await promise
  }

  #output(text: string): void {
    const [first = '', ...others] = text.split('\n')
    const lines = [this.#partialLine + first, ...others]
    this.#partialLine = lines.pop() ?? ''
    this.prompt.above(() => {
      for (const line of lines) this.#options.print(coloured(line))
    })
    if (this.#partialLine.length > MAX_LINE_CHARS) this.#endLine()
  }

  #endLine(): void {
    if (this.#partialLine !== '') this.#output('\n')
  }

  #send(type: Request, text?: string): void {
    this.#current?.link.send(this.#current.id, type, text)
  }
}
