/** Prints the numbered steps of a run to stderr, with the time since its submission. A terminal also shows the current one. */
import { cut } from './table.ts'
import { elapsed } from './units.ts'
import type { Sink } from '../terminal/output.ts'

/** The steps have fixed numbers, because a failed attempt leads back to an earlier one. */
export const STEPS = ['pack', 'offer', 'plan', 'lease', 'start', 'end', 'result', 'receipts', 'done'] as const
export type StepName = (typeof STEPS)[number]

export interface Steps {
  /** Sets the current activity, which only a terminal shows. Empty text removes it. */
  now: (text: string) => void
  /** Prints a finished step. `atMs` is when it was finished, by default now. */
  done: (step: StepName, text: string, atMs?: number) => void
  /** Prints a line between steps, such as a warning. */
  note: (text: string) => void
  /** Removes the line of the current activity for a moment, so that others can print. */
  clear: () => void
  /** Removes the activity line permanently and stops its timer. */
  close: () => void
}

const TICK_MS = 100
const FRAMES = ['⠋', '⠙', '⠹', '⠸', '⠼', '⠴', '⠦', '⠧', '⠇', '⠏']

/** @param sinceAt the time of the submission, by the clock `now` */
export function createSteps(sink: Sink, sinceAt: number, now: () => number = Date.now): Steps {
  const { colors } = sink
  let current = ''
  let ticker: NodeJS.Timeout | undefined
  let frame = 0
  let shown = false
  const time = (at = now()): string => colors.dim(elapsed(Math.max(0, at - sinceAt)).padStart(8))
  const clear = (): void => {
    if (shown) sink.write('\r\x1b[2K')
    shown = false
  }
  const draw = (): void => {
    const text = `${FRAMES[frame++ % FRAMES.length]} ${current}`
    clear()
    sink.write(`${time()}  ${colors.cyan(cut(text, Math.max(10, sink.width - 12)))}`)
    shown = true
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
    done: (step, text, atMs) =>
      line(`${time(atMs)}  ${colors.bold(`[${STEPS.indexOf(step) + 1}/${STEPS.length}]`)} ${text}`),
    note: (text) => line(`${' '.repeat(8)}  ${text}`),
    clear,
    close
  }
}
