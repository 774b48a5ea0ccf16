/** Prints of a job's log what the program wrote, byte for byte, so that it can be piped. */
import type { Sink } from '../../terminal/output.ts'
import { type LogPrinter, RANK_PREFIX } from './labels.ts'

/** Providers begin a log with such lines, for example about restored checkpoints. */
const NOTE = 'swarm: '
/** No prefix is longer. */
const PREFIX_BYTES = 40

/** @param notes gets what the provider wrote before the program started @param hasRanks whether lines begin with their rank */
export function programOutput(out: Pick<Sink, 'write'>, notes: Pick<Sink, 'write'>, hasRanks: boolean): LogPrinter {
  /** The beginning of a line, until it is known whose it is. In latin1, which keeps all bytes. */
  let held = ''
  let lineGoesTo: Pick<Sink, 'write'> | undefined
  let hasBegun = false
  const print = (isLast: boolean): void => {
    while (held !== '') {
      const isPlain = hasBegun && !hasRanks
      const end = isPlain ? held.length : held.indexOf('\n') + 1 || held.length
      let part = held.slice(0, end)
      if (lineGoesTo === undefined) {
        if (!isPlain && !isLast && !part.endsWith('\n') && part.length < PREFIX_BYTES) return
        if (hasRanks) part = part.replace(RANK_PREFIX, '')
        hasBegun ||= !part.startsWith(NOTE)
        lineGoesTo = hasBegun ? out : notes
      }
      lineGoesTo.write(Buffer.from(part, 'latin1'))
      if (part.endsWith('\n')) lineGoesTo = undefined
      held = held.slice(end)
    }
  }
  return {
    write(bytes) {
      held += Buffer.from(bytes).toString('latin1')
      print(false)
    },
    end: () => print(true)
  }
}
