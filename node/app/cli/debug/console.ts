/** Shares one prompt among the stopped threads of a job, in the order in which they stopped. */
import { coloured, plain } from '../../format/text.ts'
import type { Sink } from '../../terminal/output.ts'
import type { Link, Message, Request } from './link.ts'
import { Prompt } from './prompt.ts'

/** A step keeps the prompt this long. If it takes longer, it may be waiting for another stopped rank. */
const STEP_MS = 2000
const COMPLETION_MS = 2000
const CONTINUES = /^(c|cont|continue|q|quit|exit)$/
const LEAVING_INTERRUPTS = 3
/** Bounds on what a provider can make this process keep. */
const MAX_STOPS = 10_000
const MAX_NAME_CHARS = 200
const MAX_LINE_CHARS = 16 * 1024 * 1024

type Sender = Pick<Link, 'send'>
interface Stop {
  link: Sender
  id: number
  name: string
}

export interface ConsoleOptions {
  err: Sink
  /** Prints a line of the debugger, which has no control sequences but colours. */
  print: (text: string) => void
  /** Called when a thread gets the prompt. */
  onSelect: (name: string) => void
  /** The user wants to leave, or her input is used up. */
  onLeave: () => void
}

export class DebugConsole {
  readonly prompt: Prompt
  readonly #options: ConsoleOptions
  #waiting: Stop[] = []
  #current: Stop | undefined
  #lastName = ''
  #lastCommand = ''
  /** Runs after a thread has resumed. */
  #stepTimer: NodeJS.Timeout | undefined
  /** The prompt that awaits an answer. */
  #asked: string | undefined
  #typed: string[] = []
  #isInputOver = false
  #interrupts = 0
  #unfinished = ''
  #onCompletions: ((words: string[]) => void) | undefined

  constructor(options: ConsoleOptions) {
    this.#options = options
    this.prompt = new Prompt(options.err, {
      onInput: (text) => {
        this.#interrupts = 0
        this.#typed.push(text)
        this.#answer()
      },
      onEnd: () => {
        this.#isInputOver = true
        this.#answer()
      },
      onInterrupt: () => this.#interrupt(),
      complete: async (word) => await this.#complete(word)
    })
  }

  get unsentLines(): number {
    return this.#typed.length
  }

  note(text: string): void {
    const { err } = this.#options
    this.prompt.above(() => err.line(err.colors.yellow(text)))
  }

  receive(link: Sender, provider: string, id: number, { type, text }: Message): void {
    const isIt = (stop: Stop): boolean => stop.link === link && stop.id === id
    if (type === 'resumed') return void this.remove(isIt)
    if (type === 'stopped' && this.#waiting.length < MAX_STOPS) {
      this.#waiting.push({ link, id, name: `${plain(text.slice(0, MAX_NAME_CHARS))} on ${provider}` })
      return this.#selectNext()
    }
    if (this.#current === undefined || !isIt(this.#current)) return
    if (type === 'output') this.#output(text)
    if (type === 'completions') this.#onCompletions?.(text.split('\n').map(plain).filter(Boolean))
    if (type !== 'prompt') return
    this.#endLine()
    this.#asked = plain(text)
    this.#answer()
  }

  /** Forgets stops. Returns whether one of them had the prompt. */
  remove(isGone: (stop: Stop) => boolean): boolean {
    this.#waiting = this.#waiting.filter((stop) => !isGone(stop))
    if (this.#current === undefined || !isGone(this.#current)) return false
    this.#endLine()
    if (this.#asked !== undefined && this.prompt.isTerminal) this.#options.err.line()
    this.#current = this.#asked = undefined
    this.prompt.show(undefined)
    this.#stepTimer = setTimeout(() => {
      this.#stepTimer = undefined
      this.#selectNext()
    }, STEP_MS)
    this.#selectNext()
    return true
  }

  close(): void {
    clearTimeout(this.#stepTimer)
    this.prompt.close()
  }

  #selectNext(): void {
    if (this.#current !== undefined) return
    const isStepping = this.#stepTimer !== undefined && !CONTINUES.test(this.#lastCommand)
    if (!isStepping && this.#isInputOver && this.#typed.length === 0) return this.#options.onLeave()
    const next = this.#waiting.find(({ name }) => !isStepping || name === this.#lastName)
    if (next === undefined) {
      if (this.#stepTimer === undefined && this.prompt.isTerminal) this.prompt.close()
      return
    }
    clearTimeout(this.#stepTimer)
    this.#waiting = this.#waiting.filter((stop) => stop !== next)
    this.#current = next
    this.#options.onSelect(next.name)
    if (next.name !== this.#lastName) {
      // What was typed ahead was meant for another process.
      if (this.prompt.isTerminal) this.#typed = []
      this.prompt.clear()
      this.note(`debugging ${next.name}${this.#waiting.length === 0 ? '' : ` (${this.#waiting.length} more stopped)`}`)
    }
    this.#lastName = next.name
    this.prompt.open()
    this.#send('select')
  }

  #answer(): void {
    if (this.#asked === undefined) return this.#selectNext()
    const text = this.#typed.shift()
    if (text === undefined) return this.#isInputOver ? this.#options.onLeave() : this.prompt.show(this.#asked)
    if (!this.prompt.isTerminal) this.#options.err.line(`${this.#asked}${plain(text)}`)
    // An empty line repeats the last command.
    this.#lastCommand = text.trim() || this.#lastCommand
    this.#asked = undefined
    this.#send('input', text)
  }

  #interrupt(): void {
    this.#typed = []
    if (this.#current === undefined || ++this.#interrupts === LEAVING_INTERRUPTS) return this.#options.onLeave()
    if (this.#interrupts === LEAVING_INTERRUPTS - 1)
      this.note('press Ctrl+C again to detach; the program stays stopped')
    this.#send(this.#asked === undefined ? 'interrupt' : 'cancel')
    this.#asked = undefined
  }

  async #complete(word: string): Promise<string[]> {
    if (this.#asked === undefined) return []
    const { promise, resolve } = Promise.withResolvers<string[]>()
    using _ = setTimeout(() => resolve([]), COMPLETION_MS)
    this.#onCompletions = resolve
    this.#send('complete', word)
    return await promise
  }

  #output(text: string): void {
    const [first = '', ...others] = text.split('\n')
    const lines = [this.#unfinished + first, ...others]
    this.#unfinished = lines.pop() ?? ''
    this.prompt.above(() => {
      for (const line of lines) this.#options.print(coloured(line))
    })
    if (this.#unfinished.length > MAX_LINE_CHARS) this.#endLine()
  }

  #endLine(): void {
    if (this.#unfinished !== '') this.#output('\n')
  }

  #send(type: Request, text?: string): void {
    this.#current?.link.send(this.#current.id, type, text)
  }
}
