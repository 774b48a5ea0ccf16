/**
 * A stand-in for `nvidia-smi`, for tests on machines without GPUs. It answers a query field by field, in the order in which it
 * is asked, with the values that such a GPU printed for its owner.
 */
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import type { ExecutionContext } from 'ava'
import type { NvidiaDetectionOptions } from './nvidia.ts'

/** What each field of `--query-gpu` prints. A field that is not here prints [N/A]. */
export type Gpu = Record<string, string>

export interface StandIn {
  gpuRows?: Gpu[]
  /** Printed before and after the rows. */
  before?: string
  after?: string
  code?: number
  /** Fields that this driver does not know. */
  unknownFields?: string[]
  /** GPUs that cannot be reached: nvidia-smi ends with this text, unless it is asked for others. */
  unreachable?: string
  /** What `-L` and `-q -x` print. */
  list?: string
  details?: string
  /** How long a call takes. */
  delayMs?: number
  /** All calls but the first hang until they are killed. */
  answersOnce?: boolean
  /** Files below /proc/driver/nvidia. */
  driverFiles?: Record<string, string>
}

export interface StandInPlaces extends NvidiaDetectionOptions {
  path: string
  /** The arguments of each call so far. */
  calls: () => string[]
}

const PROGRAM = `
const { appendFileSync, readFileSync } = require('node:fs')
const folder = require('node:path').dirname(process.argv[1])
const args = process.argv.slice(2)
appendFileSync(folder + '/calls', args.join(' ') + '\\n')
const isFirst = readFileSync(folder + '/calls', 'utf8').split('\\n').length === 2
const { gpuRows = [], before = '', after = '', code = 0, unknownFields = [], unreachable, list = '', details = '', delayMs = 0, answersOnce = false } =
  JSON.parse(readFileSync(folder + '/stand-in.json', 'utf8'))
function end(text, code) {
  if (answersOnce && !isFirst) setTimeout(() => {}, 120_000)
  else setTimeout(() => { process.stdout.write(text); process.exitCode = code }, delayMs)
}
const query = args.find((arg) => arg.startsWith('--query-gpu='))
const only = args.includes('-i') ? args[args.indexOf('-i') + 1].split(',') : undefined
if (args[0] === '-L') end(list, 0)
else if (args[0] === '-q') end(details, 0)
else {
  const fields = query.slice('--query-gpu='.length).split(',')
  const unknown = fields.find((field) => unknownFields.includes(field))
  if (unknown !== undefined) end('Field "' + unknown + '" is not a valid field to query.\\n\\n', 2)
  else if (unreachable !== undefined && only === undefined) end(unreachable, 15)
  else {
    const rows = gpuRows.filter((row) => only === undefined || only.includes(row.uuid))
    end(before + rows.map((row) => fields.map((field) => row[field] ?? '[N/A]').join(', ') + '\\n').join('') + after, code)
  }
}
`

/** Installs a stand-in in a folder of its own, which is removed after the test. */
export function standIn(t: ExecutionContext, what: StandIn): StandInPlaces {
  const folder = mkdtempSync(join(tmpdir(), 'swarm-smi-'))
  t.teardown(() => rmSync(folder, { recursive: true, force: true }))
  writeFileSync(join(folder, 'stand-in.json'), JSON.stringify(what))
  writeFileSync(join(folder, 'calls'), '')
  // A shebang cannot name a path with a space.
  symlinkSync(process.execPath, join(folder, 'node'))
  writeFileSync(join(folder, 'nvidia-smi'), `#!${folder}/node${PROGRAM}`, { mode: 0o755 })
  const driverFolder = join(folder, 'nvidia')
  for (const [name, text] of Object.entries(what.driverFiles ?? {})) {
    const path = join(folder, name)
    mkdirSync(dirname(path), { recursive: true })
    writeFileSync(path, text)
  }
  const calls = (): string[] => readFileSync(join(folder, 'calls'), 'utf8').split('\n').filter(Boolean)
  return { path: folder, driverFolder, calls }
}
