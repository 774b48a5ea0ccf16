/** Reads debugger commands. Lines are edited here, so typing has no latency and the job never controls the terminal. */
import { createInterface, type Interface } from 'node:readline'
import { PassThrough } from 'node:stream'
import type { Sink } from '../../terminal/output.ts'

const CTRL_D = '\u0004'
/** Keys that arrive this soon were typed before the prompt. They may be meant for the shell, so no provider gets them. */
const DISCARD_MS = 100

export interface PromptEvents {
  /** A line with its line break, or '' for Ctrl+D. */
  onInput: (text: string) => void
  onInterrupt: () => void
  /** The pipe has ended, or the terminal is gone. */
  onEnd: () => void
  complete: (word: string) => Promise<string[]>
}

export class Prompt {
  readonly #sink: Sink
  readonly #events: PromptEvents
  readonly #history: string[] = []
  #editor: Interface | undefined
  #cleanup: DisposableStack | undefined
  #text: string | undefined
  readonly isTerminal = Boolean(process.stdin.isTTY && process.stderr.isTTY)

  constructor(sink: Sink, events: PromptEvents) {
    this.#sink = sink
    this.#events = events
  }

  get isOpen(): boolean {
    return this.#cleanup !== undefined
  }

  open(): void {
    if (this.isOpen) return
    const { stdin } = process
    const { onInput, onEnd } = this.#events
    const cleanup = (this.#cleanup = new DisposableStack())
    stdin.on('error', onEnd)
    cleanup.defer(() => void stdin.off('error', onEnd).pause())
    if (!this.isTerminal) {
      const lines = createInterface({ input: stdin, terminal: false })
      lines.on('line', (line) => onInput(`${line}\n`)).on('close', onEnd)
      return cleanup.defer(() => lines.off('close', onEnd).close())
    }
    // readline would report Ctrl+D, which quits the program, like a terminal that has gone, which must not.
    const keys = Object.assign(new PassThrough(), { setRawMode: (isRaw: boolean) => stdin.setRawMode(isRaw) })
    const onData = (bytes: Buffer): void => {
      for (const key of bytes.toString('latin1')) {
        if (this.#editor === undefined) return
        if (key !== CTRL_D || this.#editor.line !== '') keys.write(key, 'latin1')
        else if (this.#text !== undefined) this.#submit('')
      }
    }
    stdin.setRawMode(true).on('data', onData).on('end', onEnd).resume()
    cleanup.defer(() => void stdin.off('data', onData).off('end', onEnd).setRawMode(false))
    cleanup.use(setTimeout(() => cleanup.use(setImmediate(() => this.#edit(keys))), DISCARD_MS))
  }

  #edit(input: PassThrough): void {
    const completer = (line: string, done: (error: null, result: [string[], string]) => void): void => {
      const word = /[\p{L}\p{N}_.]*$/u.exec(line)?.[0] ?? ''
      if (word === '') done(null, [['    '], ''])
      else void this.#events.complete(word).then((words) => this.#editor === editor && done(null, [words, word]))
    }
    const options = { terminal: true, prompt: '', history: this.#history, historySize: 1000 }
    const editor: Interface = createInterface({ input, output: process.stderr, completer, ...options })
    this.#editor = editor
    editor.on('line', (line) => this.#submit(`${line}\n`))
    editor.on('SIGCONT', () => editor.prompt(true))
    editor.on('SIGINT', () => {
      this.clear()
      this.#sink.line('^C')
      this.show(undefined)
      this.#events.onInterrupt()
    })
    this.show(this.#text)
  }

  #submit(text: string): void {
    if (text === '') this.#sink.line()
    this.show(undefined)
    this.#events.onInput(text)
  }

  /** Sets the prompt. There is none while a command runs. */
  show(text: string | undefined): void {
    this.#text = text
    this.#editor?.setPrompt(text ?? '')
    if (text !== undefined) this.#editor?.prompt(true)
  }

  /** Deletes what has been typed. */
  clear(): void {
    if (this.#editor?.line) for (const name of ['e', 'u']) this.#editor.write(null, { ctrl: true, name })
  }

  /** Lets `print` write whole lines above the one that is being edited. */
  above(print: () => void): void {
    const editor = this.#editor
    if (editor === undefined || (this.#text === undefined && editor.line === '')) return print()
    const { rows } = editor.getCursorPos()
    this.#sink.write(`${'\u001b[A'.repeat(rows)}\r\u001b[J`)
    print()
    // readline goes up by as many rows before it draws.
    this.#sink.write('\n'.repeat(rows))
    editor.prompt(true)
  }

  close(): void {
    const editor = this.#editor
    const cleanup = this.#cleanup
    this.#editor = this.#cleanup = this.#text = undefined
    editor?.close()
    cleanup?.dispose()
  }
}
