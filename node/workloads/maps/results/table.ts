/** `pieces.csv`: where each piece was done, how long it took, and how it ended. */
import { join } from 'node:path'
import { replaceFile } from '../../../core/disk/replace-file.ts'
import { csvLine } from '../../../core/text/csv.ts'
import type { PieceList } from '../inputs/piece-list.ts'
import type { Outcomes } from './outcomes.ts'

const HEAD = ['piece', 'input', 'state', 'provider', 'seconds', 'tries', 'exit code', 'output bytes', 'files']
const ROWS_AT_ONCE = 1000
export const TABLE_FILE = 'pieces.csv'
/** Identifies a file as the table of a map. */
export const TABLE_START = csvLine(HEAD)

export async function writeTable(folder: string, list: PieceList, outcomes: Outcomes): Promise<void> {
  await replaceFile(join(folder, TABLE_FILE), rows(list, outcomes), { mode: 0o666 })
}

function* rows(list: PieceList, outcomes: Outcomes): Generator<string> {
  let text = `${csvLine(HEAD)}\n`
  for (let piece = 0; piece < list.count; piece++) {
    const { provider, tookMs, tries, exit, bytes, files } = outcomes.of(piece) ?? {}
    const state = exit === undefined ? 'open' : exit === 0 ? 'done' : 'failed'
    const seconds = tookMs === undefined ? undefined : tookMs / 1000
    text += `${csvLine([piece + 1, list.nameOf(piece), state, provider, seconds, tries, exit, bytes, files?.join(' ')])}\n`
    if (piece % ROWS_AT_ONCE !== 0) continue
    yield text
    text = ''
  }
  yield text
}
