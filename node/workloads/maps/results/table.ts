/** Writes `pieces.csv`: each piece's provider, duration and outcome. */
import { join } from 'node:path'
import { replaceFile } from '../../../core/disk/replace-file.ts'
import { csvLine } from '../../../core/text/csv.ts'
import type { PieceList } from '../inputs/piece-list.ts'
import type { Outcomes } from './outcomes.ts'

const COLUMNS = ['piece', 'input', 'state', 'provider', 'seconds', 'tries', 'exit code', 'output bytes', 'files']
const ROWS_PER_CHUNK = 1000
export const TABLE_FILE = 'pieces.csv'
/** The header line, which identifies a file as a map's `pieces.csv`. */
export const TABLE_START = csvLine(COLUMNS)

export async function writeTable(folder: string, list: PieceList, outcomes: Outcomes): Promise<void> {
  await replaceFile(join(folder, TABLE_FILE), rows(list, outcomes), { mode: 0o666 })
}

function* rows(list: PieceList, outcomes: Outcomes): Generator<string> {
  let text = `${csvLine(COLUMNS)}\n`
  for (let piece = 0; piece < list.count; piece++) {
    const { provider, tookMs, tries, exit, bytes, files } = outcomes.of(piece) ?? {}
    const state = exit === undefined ? 'open' : exit === 0 ? 'done' : 'failed'
    const seconds = tookMs === undefined ? undefined : tookMs / 1000
    text += `${csvLine([piece + 1, list.nameOf(piece), state, provider, seconds, tries, exit, bytes, files?.join(' ')])}\n`
    if (piece % ROWS_PER_CHUNK !== 0) continue
    yield text
    text = ''
  }
  yield text
}
