/**
 * Parses the responses of a worker, the job that runs a map's pieces. It runs on someone else's machine, so everything
 * is validated.
 */
import type { IncomingMessage } from 'node:http'
import { percentEncodePath } from '../../../files/archive/byte-names.ts'
import { pathProblem } from '../../../files/archive/names.ts'
import { tryParseJsonObject } from '../../../core/text/json.ts'
import { failureReasonIn } from '../../../core/text/last-words.ts'

/**
 * The response size limit. A worker sends at most 2 MiB of outputs at a time, plus one more result, which can list
 * 100,000 files.
 */
const MAX_BYTES = 64 * 1024 * 1024
/** The maximum displayed length of a worker's warning or error. */
const MAX_TEXT_CHARS = 400
const LINE_FEED = 0x0a
/** An assignment ID: the piece's number, and the sequence number of its assignment. */
const ASSIGNMENT_ID = /^\d{1,10}-\d{1,16}$/

export interface WrittenFile {
  path: string
  bytes: number
  mode: number
  /** A map keeps the worker that it was submitted with, which may name no time. */
  mtimeMs?: number
  /**
   * Whether the file belongs to the worker rather than the piece: it was written before the program's loop over
   * `swarm.pieces()`, or is part of an open log. Its content depends on which pieces the worker ran earlier.
   */
  isOfWorker?: boolean
}

export interface WrittenFolder {
  path: string
  mtimeMs: number
}

/** A piece's result, as a worker reports it. */
export interface PieceResult {
  piece: number
  /** The ID under which the piece was assigned to the worker. */
  id: string
  /** The worker's sequence number for this result. */
  number: number
  exit: number
  tookMs: number
  /** The tail of its stderr. Empty if it succeeded. */
  log: string
  outputBytes: number
  /** Its stdout. Undefined if that is so long that it must be downloaded separately. */
  output: Buffer | undefined
  files: WrittenFile[]
  /** Its empty directories, and the parents of its files. */
  folders?: WrittenFolder[]
  /** Whether `files` includes those that the program wrote before its loop over `swarm.pieces()`. */
  hasSetup?: boolean
}

export interface WorkerState {
  /** An ID that changes each time the worker starts. */
  worker: string
  /** The pieces that are assigned to the worker and not yet stored by this node, starting with the running one. */
  has: number[]
  /** The results in this response. */
  answers: PieceResult[]
  /** Warnings for the user about how the program ran. */
  warnings: string[]
  /** Says which files of these results are not returned. */
  missing: string[]
  /** Whether these are its last results, because a piece has changed files that it cannot reset. */
  isSpent: boolean
  /** Whether the program continued its loop over `swarm.pieces()` after one of these results. */
  loops: boolean
}

/** Reads a response body. @throws Error if it is longer than `maxBytes`, or the status is not 200 */
export async function bodyOf(response: IncomingMessage, maxBytes = MAX_BYTES): Promise<Buffer> {
  const parts: Buffer[] = []
  let size = 0
  for await (const part of response as AsyncIterable<Buffer>) {
    size += part.length
    if (size > maxBytes) throw new Error('the worker sent more data than allowed')
    parts.push(part)
  }
  const body = Buffer.concat(parts)
  if (response.statusCode === 200) return body
  const reason = body.length === 0 ? '' : `: ${body.toString('utf8', 0, MAX_TEXT_CHARS)}`
  throw new Error(`the worker returned HTTP ${response.statusCode}${reason}`)
}

/**
 * Parses the report of what a program did after its loop over `swarm.pieces()`. A `problem` means that the results are
 * incomplete.
 */
export function parseAfterLoopReport(body: Buffer): { problem: string | undefined; warnings: string[] } {
  const fields: Record<string, unknown> = tryParseJsonObject(body) ?? {}
  return { problem: problemAfterLoop(fields), warnings: textsIn(fields['warnings']) }
}

/** The pieces that a worker gave back. A map keeps the worker that it was submitted with, which may name none. */
export function parseRecalled(body: Buffer): number[] {
  const pieces = tryParseJsonObject(body)?.['pieces']
  return Array.isArray(pieces) ? pieces.filter((piece) => typeof piece === 'number') : []
}

function problemAfterLoop({ late, files, exit, log }: Record<string, unknown>): string | undefined {
  if (late === true)
    return 'the program called done() after its loop had taken the next piece, so results are missing: finish each piece inside the loop'
  const names = textsIn(files)
  if (names.length > 0)
    return `the program wrote ${names.join(', ')} after its loop over swarm.pieces(), which belongs to no piece and is not returned: write files inside the loop`
  // Exit codes from 128 up mean a signal. They are ignored, because libraries crash harmlessly while Python shuts down.
  if (typeof exit !== 'number' || exit === 0 || exit >= 128) return undefined
  const reason = failureReasonIn(String(log).trimEnd().split('\n'))
  return `the program failed with exit code ${exit} after its loop over swarm.pieces()${reason === undefined ? '' : `: ${reason}`}`
}

function textsIn(value: unknown): string[] {
  return Array.isArray(value) ? value.slice(0, 10).map((text) => String(text).slice(0, MAX_TEXT_CHARS)) : []
}

/**
 * Parses a worker's state.
 * @param pieceCount the number of pieces in the map
 * @throws Error if the state is invalid
 */
export function parseWorkerState(body: Buffer, pieceCount: number): WorkerState {
  const end = body.indexOf(LINE_FEED)
  const { worker, waiting, running, results, answered, spent } = tryParseJsonObject(body.subarray(0, end)) ?? {}
  if (typeof worker !== 'string' || !Array.isArray(waiting) || !Array.isArray(results))
    throw new Error('the worker sent no state')
  const pieceIn = (id: unknown): number => {
    const piece = typeof id === 'string' && ASSIGNMENT_ID.test(id) ? Number.parseInt(id, 10) : pieceCount
    if (piece >= pieceCount) throw new Error('the worker reported an invalid piece')
    return piece
  }
  let offset = end + 1
  const answers = results.map((result: Record<string, unknown>): PieceResult => {
    const inline = numberIn(result['inline'])
    const outputBytes = numberIn(result['bytes'])
    const output = outputBytes === inline ? body.subarray(offset, offset + inline) : undefined
    if (output !== undefined && output.length !== inline) throw new Error('the worker sent less data than it announced')
    offset += inline
    return {
      piece: pieceIn(result['piece']),
      id: result['piece'] as string,
      number: numberIn(result['number']),
      exit: Math.min(255, numberIn(result['exit'])),
      tookMs: numberIn(result['ms']),
      log: typeof result['log'] === 'string' ? result['log'] : '',
      outputBytes,
      output,
      files: (Array.isArray(result['files']) ? result['files'] : []).map(fileIn),
      ...(Array.isArray(result['folders']) && { folders: result['folders'].map(folderIn) }),
      ...(result['setup'] === true ? { hasSetup: true } : {})
    }
  })
  const ids = [running, ...waiting, ...(Array.isArray(answered) ? answered : results.map(({ piece }) => piece))]
  const warnings = results.flatMap((result: Record<string, unknown>) => textsIn(result['warnings']))
  const loops = results.some((result: Record<string, unknown>) => result['loops'] === true)
  const missing = results.flatMap((result: Record<string, unknown>) => textsIn(result['missing']))
  const has = ids.flatMap((id) => (id === null ? [] : pieceIn(id)))
  return { worker, has, answers, warnings, missing, isSpent: spent === true, loops }
}

function fileIn({ path, bytes, mode, mtimeMs, ofWorker }: Record<string, unknown>): WrittenFile {
  return {
    path: pathIn(path),
    bytes: numberIn(bytes),
    // As in the result of a job, the user can read it, and nobody else can write to it.
    mode: (numberIn(mode ?? 0o644) & 0o755) | 0o400,
    ...(mtimeMs !== undefined && { mtimeMs: timeIn(mtimeMs) }),
    ...(ofWorker === true && { isOfWorker: true })
  }
}

function folderIn({ path, mtimeMs }: Record<string, unknown>): WrittenFolder {
  return { path: pathIn(path), mtimeMs: timeIn(mtimeMs) }
}

function pathIn(path: unknown): string {
  // Escape a name that is not valid UTF-8, or it would lose bytes and could overwrite another file.
  const name = String(path).isWellFormed() ? String(path) : percentEncodePath(String(path))
  const problem = pathProblem(name)
  if (problem !== undefined) throw new Error(`the worker sent a file with an invalid name: ${problem}`)
  return name
}

function timeIn(ms: unknown): number {
  if (typeof ms !== 'number') throw new Error('the worker sent an invalid time')
  return Math.max(0, ms)
}

function numberIn(value: unknown): number {
  const number = value === undefined ? 0 : Number(value)
  if (!Number.isSafeInteger(number) || number < 0) throw new Error('the worker sent an invalid number')
  return number
}
