/**
 * Prints the numbered steps of a run to stderr, with the time since submission. On a terminal, a spinner also shows the
 * current activity. A brief sink gets only the spinner and the notes.
 */
import { cut } from './table.ts'
import { elapsed } from './units.ts'
import type { Sink } from '../terminal/output.ts'
import { isAsking } from '../terminal/question.ts'

/** Step numbers are fixed, because a failed attempt returns to an earlier step. */
export const STEPS = ['pack', 'offer', 'plan', 'lease', 'start', 'end', 'result', 'receipts', 'done'] as const
export type StepName = (typeof STEPS)[number]

export interface Steps {
  /** Sets the current activity, which only a terminal shows. Empty text removes it. */
  now: (text: string) => void
  /** Prints a finished step. `atMs` is its completion time, by default now. */
  done: (step: StepName, text: string, atMs?: number) => void
  /** Prints a line between steps, such as a warning. */
  note: (text: string) => void
  /** Temporarily erases the activity line, so that other output can be printed. */
  clear: () => void
  /** Removes the activity line permanently and stops its timer. */
  close: () => void
}

const TICK_MS = 100
const FRAMES = ['⠋', '⠙', '⠹', '⠸', '⠼', '⠴', '⠦', '⠧', '⠇', '⠏']

/** @param sinceAt the submission time, on the same clock as `now` */
export function createSteps(sink: Sink, sinceAt: number, now: () => number = Date.now): Steps {
  const { colors, isBrief = false } = sink
  let current = ''
  let ticker: NodeJS.Timeout | undefined
  let frame = 0
  let isDrawn = false
  const time = (at = now()): string => colors.dim(elapsed(Math.max(0, at - sinceAt)).padStart(8))
  const clear = (): void => {
    if (isDrawn) sink.write('\r\x1b[2K')
    isDrawn = false
  }
  const draw = (): void => {
    if (isAsking()) return
    const text = colors.cyan(cut(`${FRAMES[frame++ % FRAMES.length]} ${current}`, Math.max(10, sink.width - 12)))
    clear()
    sink.write(isBrief ? `${text} ${time()}` : `${time()}  ${text}`)
    isDrawn = true
  }
  const line = (text: string): void => {
    clear()
    sink.line(text)
  }
  const close = (): void => {
    clearInterval(ticker)
    ticker = undefined
    clear()
    current = ''
  }
  return {
    now(text) {
      if (!sink.isTerminal || text === current) return
      if (text === '') return close()
      current = text
      ticker ??= setInterval(draw, TICK_MS).unref()
      draw()
    },
    done(step, text, atMs) {
      if (isBrief) return
      line(`${time(atMs)}  ${colors.bold(`[${STEPS.indexOf(step) + 1}/${STEPS.length}]`)} ${text}`)
    },
    note: (text) => line(isBrief ? text : `${' '.repeat(8)}  ${text}`),
    clear,
    close
  }
}
