/**
 * Recognizes node data directories. They contain the node's private key, service keys and job environment variables, so
 * they are never uploaded, no matter who owns the node.
 */
import { readdir, readFile, realpath, stat } from 'node:fs/promises'
import { dirname, join, relative, sep } from 'node:path'
import { bytesOf, shownName } from './byte-names.ts'
import { isNodeFileName, isPrivateToNode } from '../../core/state/node-files.ts'

/** The private key of a node, in its data folder. */
export const KEY_FILE = 'identity.key'
/** The prefix and length of an Ed25519 key as libp2p serializes it. */
const KEY_PREFIX = Buffer.from('08011240', 'hex')
const KEY_BYTES = 68
/** The journal directory, which every node creates on its first start. */
const STORE_DIR = 'store'

/** The reason shown when a nested data directory is excluded from an upload. */
export const NODE_FOLDER_SKIP_REASON =
  'it is the data directory of a Swarm node, whose private keys never leave this machine'

/**
 * Whether this is a node's data directory. The file name alone is not enough: a user may have an unrelated
 * `identity.key`.
 */
export async function isNodeFolder(dir: string): Promise<boolean> {
  if (!(await isNodeKey(join(dir, KEY_FILE)))) return false
  const names = await readdir(bytesOf(dir)).catch(() => [STORE_DIR])
  // After `swarm key new`, there is a key but no store until the node first starts.
  return names.includes(STORE_DIR) || names.every(isNodeFileName)
}

async function isNodeKey(file: string): Promise<boolean> {
  const stats = await stat(bytesOf(file)).catch(() => undefined)
  if (stats?.isFile() !== true || stats.size !== KEY_BYTES) return false
  // Another user's key is unreadable, so a matching length is enough.
  return await readFile(bytesOf(file)).then(isKeyContent, () => true)
}

export function isKeyContent(bytes: Buffer): boolean {
  return bytes.length === KEY_BYTES && bytes.subarray(0, KEY_PREFIX.length).equals(KEY_PREFIX)
}

/**
 * Returns the data directory if `path` is one, or is one of the node's own files in it. Returns undefined for any other
 * path, such as a project that a user keeps there. Follows symlinks.
 */
export async function nodeFolderOf(path: string): Promise<string | undefined> {
  const realPath = await realpath(path).catch(() => path)
  if (await isNodeFolder(realPath)) return realPath
  for (let folder = dirname(realPath); ; folder = dirname(folder)) {
    const [name = ''] = relative(folder, realPath).split(sep)
    if (isPrivateToNode(name) && (await isNodeFolder(folder))) return folder
    if (dirname(folder) === folder) return undefined
  }
}

/** Returns the reason why a user-specified path must not be uploaded, or undefined if it may be. */
export async function nodeFolderProblem(path: string): Promise<string | undefined> {
  const folder = await nodeFolderOf(path)
  if (folder === undefined) return undefined
  const relation = folder === path ? 'is' : `belongs to '${shownName(folder)}',`
  return `'${shownName(path)}' ${relation} the data directory of a Swarm node, whose private keys never leave this machine`
}
