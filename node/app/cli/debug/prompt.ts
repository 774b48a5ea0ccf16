/** Reads debugger commands. Line editing is local, so typing has no latency and the job never controls the terminal. */
import { createInterface, type Interface } from 'node:readline'
import { PassThrough } from 'node:stream'
import type { Sink } from '../../terminal/output.ts'

const CTRL_D = '\u0004'
/**
 * Keys that arrive this soon were typed before the prompt opened. They may be meant for the shell, so they are
 * discarded instead of sent to a provider.
 */
const DISCARD_MS = 100

export interface PromptEvents {
  /** A line with its line break, or '' for Ctrl+D. */
  onInput: (text: string) => void
  onInterrupt: () => void
  /** Called when piped input ends or the terminal closes. */
  onEnd: () => void
  complete: (word: string) => Promise<string[]>
}

export class Prompt {
  readonly #sink: Sink
  readonly #events: PromptEvents
  readonly #history: string[] = []
  #editor: Interface | undefined
  #cleanup: DisposableStack | undefined
  #promptText: string | undefined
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
    // Intercept Ctrl+D, because readline reports it the same way as a closed terminal. Ctrl+D quits the debugged
    // program, while a closed terminal must not.
    const keys = Object.assign(new PassThrough(), { setRawMode: (isRaw: boolean) => stdin.setRawMode(isRaw) })
    const onData = (bytes: Buffer): void => {
      for (const key of bytes.toString('latin1')) {
        if (this.#editor === undefined) return
        if (key !== CTRL_D || this.#editor.line !== '') keys.write(key, 'latin1')
        else if (this.#promptText !== undefined) this.#submit('')
      }
    }
    stdin.setRawMode(true).on('data', onData).on('end', onEnd).resume()
    cleanup.defer(() => void stdin.off('data', onData).off('end', onEnd).setRawMode(false))
    cleanup.use(setTimeout(() => cleanup.use(setImmediate(() => this.#startEditor(keys))), DISCARD_MS))
  }

  #startEditor(input: PassThrough): void {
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
    this.show(this.#promptText)
  }

  #submit(text: string): void {
    if (text === '') this.#sink.line()
    this.show(undefined)
    this.#events.onInput(text)
  }

  /** Sets the prompt text. Pass undefined to hide it while a command runs. */
  show(text: string | undefined): void {
    this.#promptText = text
    this.#editor?.setPrompt(text ?? '')
    if (text !== undefined) this.#editor?.prompt(true)
  }

  /** Clears the line being edited. */
  clear(): void {
    if (this.#editor?.line) for (const name of ['e', 'u']) this.#editor.write(null, { ctrl: true, name })
  }

  /** Calls `print`, which writes complete lines above the line being edited. */
  above(print: () => void): void {
    const editor = this.#editor
    if (editor === undefined || (this.#promptText === undefined && editor.line === '')) return print()
    const { rows } = editor.getCursorPos()
    this.#sink.write(`${'\u001b[A'.repeat(rows)}\r\u001b[J`)
    print()
    // readline moves the cursor up by this many rows before it redraws.
    this.#sink.write('\n'.repeat(rows))
    editor.prompt(true)
  }

  close(): void {
    const editor = this.#editor
    const cleanup = this.#cleanup
    this.#editor = this.#cleanup = this.#promptText = undefined
    editor?.close()
    cleanup?.dispose()
  }
}
