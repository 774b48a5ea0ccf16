/**
 * Extracts the program's own output from a job's log, byte for byte, so that it can be piped. The log also contains
 * notes: status messages that the provider inserts.
 */
import { fstatSync } from 'node:fs'
import type { Hazard } from '../../../../jobs/hazards.ts'
import { GAP_PATTERN, LogCursor, MAX_GAP_LINE_BYTES, MISSING_END_LINE } from '../../../../core/text/log-gap.ts'
import { StreamSplitter } from '../../../../files/logs/log-marks.ts'
import {
  DEBUGGER_NOTE,
  DIFFERENCE_NOTE,
  HUB_NOTE,
  IDLE_NOTE,
  INPUT_NOTE,
  NOTE,
  SAVING_NOTE,
  SCALING_NOTE,
  VOLUME_NOTE
} from '../../../../files/transfer/log-notes.ts'
import type { Sink } from '../../../terminal/output.ts'
import { type LogPrinter, RANK_PREFIX } from '../../../job-text/labels.ts'

/** This much of an unfinished line stays buffered, since a provider's note may start in it. No note is longer. */
const MAX_NOTE_BYTES = 8 * 1024
/** The prefixes of the provider notes that can appear after the program's output has begun. */
const LATER_NOTES = [
  SAVING_NOTE,
  SCALING_NOTE,
  HUB_NOTE,
  VOLUME_NOTE,
  DEBUGGER_NOTE,
  IDLE_NOTE,
  INPUT_NOTE,
  DIFFERENCE_NOTE
]

/**
 * @param notes receives the provider's notes
 * @param hasRanks whether each line starts with its rank
 */
export function programOutput(out: Pick<Sink, 'write'>, notes: Pick<Sink, 'write'>, hasRanks: boolean): LogPrinter {
  let buffered = Buffer.alloc(0)
  let isLineStart = true
  let hasProgramOutput = false
  /** Writes any provider note in a line or partial line to `notes`, and returns the program's part. */
  const stripNote = (part: string): string => {
    const text = hasRanks && isLineStart ? part.replace(RANK_PREFIX, '') : part
    isLineStart = part.endsWith('\n')
    const noteStart =
      !hasProgramOutput && text.startsWith(NOTE) ? 0 : Math.max(...LATER_NOTES.map((note) => text.indexOf(note)))
    hasProgramOutput ||= noteStart !== 0
    if (noteStart < 0) return text
    notes.write(Buffer.from(text.slice(noteStart), 'latin1'))
    return text.slice(0, noteStart)
  }
  /** Latin-1 preserves all bytes. */
  const stripNotes = (bytes: Buffer): Buffer => {
    const parts = bytes.toString('latin1').match(/[^\n]*\n|[^\n]+/g) ?? []
    return Buffer.from(parts.map(stripNote).join(''), 'latin1')
  }
  const print = (length: number): void => {
    const bytes = buffered.subarray(0, length)
    buffered = buffered.subarray(length)
    // Most chunks have nothing to strip, and need not be split into lines.
    const programBytes = hasRanks || bytes.includes(NOTE) ? stripNotes(bytes) : bytes
    if (programBytes.length === 0) return
    hasProgramOutput = true
    out.write(programBytes)
  }
  return {
    write(bytes) {
      buffered = Buffer.concat([buffered, bytes])
      print(buffered.lastIndexOf('\n') + 1)
      if (buffered.length > 2 * MAX_NOTE_BYTES) print(buffered.length - MAX_NOTE_BYTES)
    },
    end: () => print(buffered.length)
  }
}

/** Splits a log with stream markers between the stdout and stderr printers. */
export function byStream(stdout: LogPrinter, stderr: LogPrinter): LogPrinter {
  const splitter = new StreamSplitter((bytes, isStderr) => (isStderr ? stderr : stdout).write(bytes))
  return {
    write: (bytes) => splitter.write(bytes),
    end() {
      for (const each of [splitter, stdout, stderr]) each.end()
    }
  }
}

/** A file or a pipe takes stdout as a result. A socket, as of a service manager, takes it as a log, unless `isQuiet`. */
export function repeatedOutput(isQuiet: boolean): Hazard {
  const warning =
    'the program was restarted, so stdout has the output of every attempt. Let it write a file, or add 2>&1 for a log'
  return { code: 'repeated-output', warning, ...((isQuiet || !fstatSync(1).isSocket()) && { kind: 'wrong' }) }
}

/** Detects whether a log with stream markers may lack some of the program's stdout. */
export class StdoutGaps {
  readonly #cursor = new LogCursor()
  readonly #ranks: StreamSplitter | undefined
  #hasRankGap = false
  #line = ''

  constructor(hasRanks: boolean) {
    this.#ranks = hasRanks ? new StreamSplitter((bytes, isStderr) => this.#scan(bytes, isStderr)) : undefined
  }

  /** How much of the log has been read. */
  get offset(): number {
    return this.#cursor.offset
  }

  get hasGap(): boolean {
    return this.#cursor.hasGap || this.#hasRankGap
  }

  advance(bytes: Uint8Array): void {
    this.#cursor.advance(bytes)
    this.#ranks?.write(bytes)
  }

  /** A rank's offsets are lost in the merged log, so only the wording identifies its gaps. */
  #scan(bytes: Buffer, isStderr: boolean): void {
    if (isStderr) return
    const lines = (this.#line + bytes.toString('latin1')).split('\n')
    this.#line = lines.pop()?.slice(0, 2 * MAX_GAP_LINE_BYTES) ?? ''
    this.#hasRankGap ||= lines
      .map((line) => line.replace(RANK_PREFIX, ''))
      .some((text) => text === MISSING_END_LINE || text === GAP_PATTERN.exec(text)?.[0])
  }
}
