/** Without a terminal, prints what providers are preparing. A short preparation prints nothing. */
import type { LogEvent } from '../../../../core/events/events.ts'
import { preparingText } from '../../../../core/preparing.ts'
import { plain } from '../../../format/text.ts'
import type { Sink } from '../../../terminal/output.ts'
import type { Steps } from '../../../format/steps.ts'

const INTERVAL_MS = 10_000
/** An unchanged activity is repeated this often, so that a log shows that the job is alive. */
const REPEAT_MS = 60_000
const ENDS = new Set(['job:started', 'job:withdrawing', 'job:attempt-failed', 'job:finishing', 'job:ended'])

/** Events come only when the activity changes, so a timer does the printing. */
export function createPreparationPrinter(steps: Steps, sink: Sink): (event: LogEvent) => void {
  let timer: NodeJS.Timeout | undefined
  let isOver = false
  let text = ''
  let printed = { text, ageMs: 0 }
  const tick = (): void => {
    printed.ageMs += INTERVAL_MS
    if (text === printed.text && printed.ageMs < REPEAT_MS) return
    printed = { text, ageMs: 0 }
    steps.note(text)
  }
  return ({ event, line }) => {
    if (event === 'job:committed') isOver = false
    if (ENDS.has(event)) {
      isOver = true
      clearInterval(timer)
      timer = undefined
    }
    if (sink.isTerminal || isOver || event !== 'job:preparing') return
    text = preparingText(plain(String(line)))
    timer ??= setInterval(tick, INTERVAL_MS).unref()
  }
}
