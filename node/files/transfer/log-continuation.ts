/**
 * A new lead merges the ranks' logs again from their beginnings, in another order. Each rank's own lines keep their order,
 * so counting them tells which ones the requester has already.
 */
import { createReadStream } from 'node:fs'
import { markAsStderr, STDOUT_MARK, StreamSplitter } from './log-marks.ts'

const RANK_PREFIX = /^\(rank \d{1,3}, ip=[\d.]{1,15}\) /
/** Leads cut lines far below this. */
const MAX_LINE_BYTES = 1024 * 1024

class RankLines {
  /** The unfinished line, as Latin-1. */
  rest = ''
  isStderr = false
  readonly splitter: StreamSplitter

  /** @param onLine `source` names the line's member and stream */
  constructor(onLine: (source: string, bytes: Buffer) => void) {
    this.splitter = new StreamSplitter((bytes, isStderr) => {
      const lines = (this.rest + bytes.toString('latin1')).split('\n')
      this.rest = lines.pop()?.slice(0, MAX_LINE_BYTES) ?? ''
      this.isStderr = isStderr
      for (const line of lines) {
        const whole = Buffer.from(`${line}\n`, 'latin1')
        onLine(`${isStderr} ${RANK_PREFIX.exec(line)?.[0] ?? ''}`, isStderr ? markAsStderr(whole) : whole)
      }
    })
  }
}

/** What to append to `file`, whose attempt begins at `base`, so that it has every line of `merged`. */
export async function* missingLines(
  file: string,
  base: number,
  merged: () => AsyncIterable<Uint8Array>
): AsyncGenerator<Buffer> {
  const counts = new Map<string, number>()
  const known = new RankLines((source) => counts.set(source, (counts.get(source) ?? 0) + 1))
  for await (const piece of createReadStream(file, { start: base })) known.splitter.write(piece as Buffer)
  // The old lead may have broken off within a line, or within stderr.
  if (known.rest !== '') {
    const end = Buffer.from('\n')
    known.splitter.write(end)
    yield end
  }
  const missing: Buffer[] = known.isStderr ? [STDOUT_MARK] : []
  const { splitter } = new RankLines((source, bytes) => {
    const count = counts.get(source) ?? 0
    if (count === 0) missing.push(bytes)
    else counts.set(source, count - 1)
  })
  for await (const piece of merged()) {
    splitter.write(piece)
    if (missing.length > 0) yield Buffer.concat(missing.splice(0))
  }
}
