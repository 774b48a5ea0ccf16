/** What a worker says. It runs at a stranger's machine, so everything is checked. */
import type { IncomingMessage } from 'node:http'
import { plainPath } from '../../../files/archive/byte-names.ts'
import { pathProblem } from '../../../files/archive/names.ts'
import { fieldsIn } from '../../../core/text/json.ts'
import { reasonIn } from '../../../core/text/last-words.ts'

/** A worker sends no more than 2 MiB of outputs at one time, and one more result, which can name 100,000 files. */
const MAX_BYTES = 64 * 1024 * 1024
/** The longest warning or reason of a worker that is shown. */
const MAX_TEXT = 400
const LINE_FEED = 0x0a
/** The number of a piece, and that of the time when it was given. */
const ID = /^\d{1,10}-\d{1,16}$/

export interface WrittenFile {
  path: string
  bytes: number
  isProgram: boolean
  /** A file from before a loop, or a part of an open log. It depends on which pieces its worker did earlier. */
  isOfWorker?: boolean
}

/** A piece that a program has answered. */
export interface Answer {
  piece: number
  /** Under this name, the worker was given the piece. */
  id: string
  /** The worker counts its answers. */
  number: number
  exit: number
  tookMs: number
  /** The end of what it has said on standard error. Empty if it is done. */
  log: string
  outputBytes: number
  /** Its standard output. Undefined if that is so long that it is fetched by itself. */
  output: Buffer | undefined
  files: WrittenFile[]
  /** Whether they include what the program wrote before its loop over `swarm.pieces()`. */
  hasSetup?: boolean
}

export interface WorkerState {
  /** Another one after each start of the worker. */
  worker: string
  /** What it was given and this node has not stored: first the piece that runs. */
  has: number[]
  answers: Answer[]
  /** What users should know about how their program ran. */
  warnings: string[]
  /** Whether its program has gone on in a loop over `swarm.pieces()` after one of these answers. */
  loops: boolean
}

/** @throws Error if it is longer than `maxBytes` */
export async function bodyOf(answer: IncomingMessage, maxBytes = MAX_BYTES): Promise<Buffer> {
  const parts: Buffer[] = []
  let size = 0
  for await (const part of answer as AsyncIterable<Buffer>) {
    size += part.length
    if (size > maxBytes) throw new Error('the worker sent more data than allowed')
    parts.push(part)
  }
  const body = Buffer.concat(parts)
  if (answer.statusCode === 200) return body
  const reason = body.length === 0 ? '' : `: ${body.toString('utf8', 0, MAX_TEXT)}`
  throw new Error(`the worker returned HTTP ${answer.statusCode}${reason}`)
}

/** What a program did after its loop over `swarm.pieces()`. With a `problem`, the results are incomplete. */
export function afterLoop(body: Buffer): { problem: string | undefined; warnings: string[] } {
  const fields: Record<string, unknown> = fieldsIn(body) ?? {}
  return { problem: problemAfterLoop(fields), warnings: textsIn(fields['warnings']) }
}

function problemAfterLoop({ late, files, exit, log }: Record<string, unknown>): string | undefined {
  if (late === true)
    return 'the program called done() after its loop had taken the next piece, so results are missing: finish each piece inside the loop'
  const names = textsIn(files)
  if (names.length > 0)
    return `the program wrote ${names.join(', ')} after its loop over swarm.pieces(), which belongs to no piece and is not returned: write files inside the loop`
  // From 128 on it was a signal. Libraries crash while Python shuts down, and lose nothing by it.
  if (typeof exit !== 'number' || exit === 0 || exit >= 128) return undefined
  const reason = reasonIn(String(log).trimEnd().split('\n'))
  return `the program failed with exit code ${exit} after its loop over swarm.pieces()${reason === undefined ? '' : `: ${reason}`}`
}

function textsIn(value: unknown): string[] {
  return Array.isArray(value) ? value.slice(0, 10).map((text) => String(text).slice(0, MAX_TEXT)) : []
}

/** @param pieces how many the map has @throws Error if it makes no sense */
export function stateIn(body: Buffer, pieces: number): WorkerState {
  const end = body.indexOf(LINE_FEED)
  const { worker, waiting, running, results, answered } = fieldsIn(body.subarray(0, end)) ?? {}
  if (typeof worker !== 'string' || !Array.isArray(waiting) || !Array.isArray(results))
    throw new Error('the worker sent no state')
  const pieceIn = (id: unknown): number => {
    const piece = typeof id === 'string' && ID.test(id) ? Number.parseInt(id, 10) : pieces
    if (piece >= pieces) throw new Error('the worker reported an invalid piece')
    return piece
  }
  let at = end + 1
  const answers = results.map((result: Record<string, unknown>): Answer => {
    const inline = numberIn(result['inline'])
    const outputBytes = numberIn(result['bytes'])
    const output = outputBytes === inline ? body.subarray(at, at + inline) : undefined
    if (output !== undefined && output.length !== inline) throw new Error('the worker sent less data than it announced')
    at += inline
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
      ...(result['setup'] === true ? { hasSetup: true } : {})
    }
  })
  const ids = [running, ...waiting, ...(Array.isArray(answered) ? answered : results.map(({ piece }) => piece))]
  const warnings = results.flatMap((result: Record<string, unknown>) => textsIn(result['warnings']))
  const loops = results.some((result: Record<string, unknown>) => result['loops'] === true)
  return { worker, has: ids.flatMap((id) => (id === null ? [] : pieceIn(id))), answers, warnings, loops }
}

function fileIn({ path, bytes, mode, ofWorker }: Record<string, unknown>): WrittenFile {
  // Written as it is, a name that is not UTF-8 would lose bytes, and could replace another file.
  const name = String(path).isWellFormed() ? String(path) : plainPath(String(path))
  const problem = pathProblem(name)
  if (problem !== undefined) throw new Error(`the worker sent a file with an invalid name: ${problem}`)
  const file = { path: name, bytes: numberIn(bytes), isProgram: (numberIn(mode) & 0o100) !== 0 }
  return ofWorker === true ? { ...file, isOfWorker: true } : file
}

function numberIn(value: unknown): number {
  const number = value === undefined ? 0 : Number(value)
  if (!Number.isSafeInteger(number) || number < 0) throw new Error('the worker sent an invalid number')
  return number
}
