/** Prints the providers' setup progress when there is no terminal. A short setup prints nothing. */
import type { LogEvent } from '../../../../core/events/events.ts'
import { preparingText } from '../../../../core/preparing.ts'
import { plain } from '../../../format/text.ts'
import type { Sink } from '../../../terminal/output.ts'
import type { Steps } from '../../../format/steps.ts'

const INTERVAL_MS = 10_000
/** An unchanged status is repeated this often, so that the log shows that the job is alive. */
const REPEAT_MS = 60_000
const PREPARATION_END_EVENTS = new Set([
  'job:started',
  'job:withdrawing',
  'job:attempt-failed',
  'job:finishing',
  'job:ended'
])

/** Events arrive only when the status changes, so printing is driven by a timer. */
export function createPreparationPrinter(steps: Steps, sink: Sink): (event: LogEvent) => void {
  let timer: NodeJS.Timeout | undefined
  let isPreparationDone = false
  let text = ''
  let printed = { text, ageMs: 0 }
  const tick = (): void => {
    printed.ageMs += INTERVAL_MS
    if (text === printed.text && printed.ageMs < REPEAT_MS) return
    printed = { text, ageMs: 0 }
    steps.note(text)
  }
  return ({ event, line }) => {
    if (event === 'job:committed') isPreparationDone = false
    if (PREPARATION_END_EVENTS.has(event)) {
      isPreparationDone = true
      clearInterval(timer)
      timer = undefined
    }
    if (sink.isTerminal || isPreparationDone || event !== 'job:preparing') return
    text = preparingText(plain(String(line)))
    timer ??= setInterval(tick, INTERVAL_MS).unref()
  }
}
