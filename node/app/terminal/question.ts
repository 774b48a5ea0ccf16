/** Asks a question at the terminal. */
import { spawnSync } from 'node:child_process'
import { createInterface } from 'node:readline/promises'
import { setImmediate as yieldToEventLoop, setTimeout as delay } from 'node:timers/promises'
import { readText } from '../../machine/privileged/host/read.ts'
import type { Output, Sink } from './output.ts'

/** Time to drain type-ahead, which arrives as soon as the terminal is read. */
const TYPE_AHEAD_DRAIN_MS = 50

export const YES_NO: Readonly<Record<string, boolean>> = { y: true, yes: true, n: false, no: false }

let openQuestions = 0

/** Whether a question waits for its answer, so that no spinner may draw over it. */
export function isAsking(): boolean {
  return openQuestions > 0
}

/** Whether a person started the command at a terminal, and so expects its questions. A script gets the defaults. */
export function isInteractive({ err, json }: Pick<Output, 'err' | 'json'>): boolean {
  return !json && err.isTerminal && Boolean(process.stdin.isTTY)
}

/** Whether Swarm may ask now. The kernel suspends a background process that reads the terminal, with its timers. */
export function canAsk(output: Pick<Output, 'err' | 'json'>): boolean {
  return isInteractive(output) && !isInBackground()
}

/** True under `&` and `timeout`. */
export function isInBackground(): boolean {
  const askPs = (): string =>
    String(spawnSync('ps', ['-o', 'pgid=', '-o', 'tpgid=', '-p', String(process.pid)], { timeout: 5000 }).stdout)
  const groups = /^.*\) \S+ \S+ (\d+) \S+ \S+ (\S+)/s.exec(readText('/proc/self/stat')) ?? /(\d+)\s+(\S+)/.exec(askPs())
  return groups !== null && Number(groups[2]) > 0 && groups[1] !== groups[2]
}

/**
 * Prompts until the user types a key of `choices`, and returns its value. Returns undefined on Ctrl+C or Ctrl+D.
 * @param fallback the result if the user only presses Enter
 * @param cancelSignal cancels the prompt, which then returns undefined
 * @param isConsent discards type-ahead, and makes Ctrl+C end the command
 */
export async function askWord<T>(
  sink: Sink,
  question: string,
  choices: Readonly<Record<string, T>>,
  fallback: T,
  cancelSignal: AbortSignal,
  isConsent = false
): Promise<T | undefined> {
  const terminal = createInterface({ input: process.stdin, output: process.stderr })
  const closed = new AbortController()
  let isInterrupted = false
  terminal.on('SIGINT', () => {
    isInterrupted = true
    closed.abort()
  })
  terminal.on('close', () => closed.abort())
  openQuestions++
  try {
    if (isConsent) {
      await delay(TYPE_AHEAD_DRAIN_MS)
      // On a busy machine, the timer can fire before the terminal has been read.
      await yieldToEventLoop()
      terminal.write(null, { ctrl: true, name: 'u' })
    }
    for (;;) {
      const reply = await terminal.question(`${sink.colors.bold(question)} `, {
        signal: AbortSignal.any([closed.signal, cancelSignal])
      })
      const word = reply.trim().toLowerCase()
      if (word === '') return fallback
      if (Object.hasOwn(choices, word)) return choices[word]
    }
  } catch {
    sink.line()
    return undefined
  } finally {
    openQuestions--
    terminal.close()
    if (isConsent && isInterrupted) process.kill(process.pid, 'SIGINT')
  }
}

/** Reads single keys, without Enter. Meanwhile Ctrl+C is a key too, and no signal. */
export function listenForKeys(onKey: (key: string) => void): Disposable {
  const onData = (bytes: Buffer | string): void => String(bytes).split('').forEach(onKey)
  openQuestions++
  process.stdin.setRawMode(true).on('data', onData).resume()
  return {
    [Symbol.dispose]() {
      openQuestions--
      process.stdin.off('data', onData).setRawMode(false).pause()
    }
  }
}

/**
 * Asks for consent. If whole lines are already buffered, such as pasted commands, leaves them for the shell and returns
 * undefined.
 */
export const askConsent: typeof askWord = async (sink, question, choices, fallback, cancelSignal) => {
  if (hasBufferedLines()) {
    sink.line('skipping the question because more input is already waiting, and it is not an answer')
    return undefined
  }
  return await askWord(sink, question, choices, fallback, cancelSignal, true)
}

/** Node.js cannot peek at terminal input, so bash does it. On macOS bash cannot either, and the result is false. */
function hasBufferedLines(): boolean {
  return spawnSync('bash', ['-c', 'read -t 0'], { stdio: ['inherit', 'ignore', 'ignore'] }).status === 0
}
