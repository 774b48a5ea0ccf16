/** Prints of a job's log what the program wrote, byte for byte, so that it can be piped. */
import { StreamSplitter } from '../../../../files/transfer/log-marks.ts'
import { DEBUGGER_NOTE, HUB_NOTE, NOTE, SAVING_NOTE, VOLUME_NOTE } from '../../../../files/transfer/log-notes.ts'
import type { Sink } from '../../../terminal/output.ts'
import { type LogPrinter, RANK_PREFIX } from '../../../job-text/labels.ts'

/** So much of an unfinished line is held back, since a note may have begun in it. No note is longer. */
const HELD_BYTES = 8 * 1024
const LATER_NOTES = [SAVING_NOTE, HUB_NOTE, VOLUME_NOTE, DEBUGGER_NOTE]

/** @param notes gets what the provider wrote @param hasRanks whether lines begin with their rank */
export function programOutput(out: Pick<Sink, 'write'>, notes: Pick<Sink, 'write'>, hasRanks: boolean): LogPrinter {
  /** In latin1, which keeps all bytes. */
  let held = ''
  let isLineStart = true
  let hasBegun = false
  /** Prints the note in a line or in a part of one, and returns the rest. */
  const ownPart = (part: string): string => {
    const text = hasRanks && isLineStart ? part.replace(RANK_PREFIX, '') : part
    isLineStart = part.endsWith('\n')
    const at = !hasBegun && text.startsWith(NOTE) ? 0 : Math.max(...LATER_NOTES.map((note) => text.indexOf(note)))
    hasBegun ||= at !== 0
    if (at < 0) return text
    notes.write(Buffer.from(text.slice(at), 'latin1'))
    return text.slice(0, at)
  }
  const print = (length: number): void => {
    const parts = held.slice(0, length).match(/[^\n]*\n|[^\n]+/g) ?? []
    held = held.slice(length)
    const own = parts.map(ownPart).join('')
    if (own !== '') out.write(Buffer.from(own, 'latin1'))
  }
  return {
    write(bytes) {
      held += Buffer.from(bytes).toString('latin1')
      print(held.lastIndexOf('\n') + 1)
      if (held.length > 2 * HELD_BYTES) print(held.length - HELD_BYTES)
    },
    end: () => print(held.length)
  }
}

/** Gives each stream of a log with marks to its own printer. */
export function byStream(stdout: LogPrinter, stderr: LogPrinter, hasRanks: boolean): LogPrinter {
  let printer = stdout
  let wasStderr = false
  let isLineStart = true
  const splitter = new StreamSplitter((bytes, isStderr) => {
    // A lead of 0.3.0 leaves the marks of other ranks within its lines, where they may enclose anybody's stdout.
    if (isStderr !== wasStderr) printer = isStderr && (isLineStart || !hasRanks) ? stderr : stdout
    wasStderr = isStderr
    isLineStart = bytes.at(-1) === 10
    printer.write(bytes)
  })
  return {
    write: (bytes) => splitter.write(bytes),
    end() {
      for (const each of [splitter, stdout, stderr]) each.end()
    }
  }
}
