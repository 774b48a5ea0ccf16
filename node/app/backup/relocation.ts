/** Rewrites stored paths into the data directory, such as that of a fine-tuned model, when the directory has moved. */
import { isUtf8 } from 'node:buffer'
import { valueIn } from '../../core/text/json.ts'
import { isOfNode } from '../../core/store/node-files.ts'

/** Paths in these fields are those of a sandbox. */
const OF_PROGRAM = ['command', 'env']
/** Folders with what jobs have written or get, which stays as it is. */
const OF_JOBS = ['jobs', 'map-jobs', 'replicas', 'storage', 'saved']

/** Whether a file of the data directory is JSON that the node wrote for itself. */
export function isStateFile(path: string): boolean {
  const [top = ''] = path.split('/')
  return isOfNode(top) && !OF_JOBS.includes(top) && path.endsWith('.json') && !path.endsWith('env.json')
}

export interface Move {
  from: string
  to: string
  /** The same without symbolic links, which is how the places of results are stored. */
  real?: Move
}

/** Keys of the store have a path after a space. */
export function relocateKey(key: string, move: Move): string {
  if (move.real !== undefined && key.includes('!result /')) return relocateKey(key, move.real)
  const at = key.indexOf(` ${move.from}/`) + 1
  return at === 0 ? key : key.slice(0, at) + relocatePath(key.slice(at), move)
}

/** Returns the same buffer if it has no such path or is not JSON, like the journal and all that is signed. */
export function relocateJson(bytes: Buffer, move: Move): Buffer {
  if (move.from === move.to || !bytes.includes(JSON.stringify(`${move.from}/`).slice(0, -1))) return bytes
  const value: unknown = isUtf8(bytes) ? valueIn(bytes.toString()) : undefined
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
      OF_PROGRAM.includes(key) ? one : relocateValue(one, move)
    ])
  )
}

function relocatePath(path: string, { from, to }: Move): string {
  return path.startsWith(`${from}/`) ? to + path.slice(from.length) : path
}
