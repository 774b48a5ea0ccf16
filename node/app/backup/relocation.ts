/**
 * Rewrites stored paths that point into the data directory, such as that of a fine-tuned model, after the directory has
 * moved.
 */
import { isUtf8 } from 'node:buffer'
import { tryParseJson } from '../../core/text/json.ts'
import { isNodeFileName } from '../../core/state/node-files.ts'

/** Paths in these fields refer to the sandbox, so they are not rewritten. */
const SANDBOX_PATH_FIELDS = ['command', 'env']
/** Directories of job inputs and outputs, which are not rewritten. */
const JOB_DATA_DIRS = ['jobs', 'map-jobs', 'replicas', 'storage', 'saved']

/** Whether a file of the data directory is JSON that the node wrote for itself. */
export function isStateFile(path: string): boolean {
  const [top = ''] = path.split('/')
  return isNodeFileName(top) && !JOB_DATA_DIRS.includes(top) && path.endsWith('.json') && !path.endsWith('env.json')
}

export interface Move {
  from: string
  to: string
  /** The same move with symbolic links resolved. Result paths are stored in this form. */
  real?: Move
}

/** In a store key, the path follows a space. */
export function relocateKey(key: string, move: Move): string {
  if (move.real !== undefined && key.includes('!result /')) return relocateKey(key, move.real)
  const pathStart = key.indexOf(` ${move.from}/`) + 1
  return pathStart === 0 ? key : key.slice(0, pathStart) + relocatePath(key.slice(pathStart), move)
}

/** Returns the same buffer if it has no path to rewrite, or is not JSON (like the journal and all signed data). */
export function relocateJson(bytes: Buffer, move: Move): Buffer {
  if (move.from === move.to || !bytes.includes(JSON.stringify(`${move.from}/`).slice(0, -1))) return bytes
  const value: unknown = isUtf8(bytes) ? tryParseJson(bytes.toString()) : undefined
  if (value === undefined) return bytes
  return Buffer.from(JSON.stringify(relocateValue(value, move), null, bytes.includes('\n ') ? 2 : 0))
}

function relocateValue(value: unknown, move: Move): unknown {
  if (typeof value === 'string') return relocatePath(value, move)
  if (Array.isArray(value)) return value.map((one) => relocateValue(one, move))
  if (typeof value !== 'object' || value === null) return value
  return Object.fromEntries(
    Object.entries(value).map(([key, one]) => [
      relocatePath(key, move),
      SANDBOX_PATH_FIELDS.includes(key) ? one : relocateValue(one, move)
    ])
  )
}

function relocatePath(path: string, { from, to }: Move): string {
  return path.startsWith(`${from}/`) ? to + path.slice(from.length) : path
}
