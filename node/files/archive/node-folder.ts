/**
 * Recognises the data folders of nodes. They have the private key of a node, keys of services, and variables of jobs, so none
 * of them leaves this machine, whosever node it is.
 */
import { readdir, readFile, realpath, stat } from 'node:fs/promises'
import { dirname, join, relative, sep } from 'node:path'
import { bytesOf, shownName } from './byte-names.ts'
import { isOfNode, isPrivateToNode } from '../../core/store/node-files.ts'

/** The private key of a node, in its data folder. */
export const KEY_FILE = 'identity.key'
/** An Ed25519 key as libp2p stores it begins so, and has this length. */
const KEY_BEGINNING = Buffer.from('08011240', 'hex')
const KEY_BYTES = 68
/** The journal, which every node has from its first start on. */
const STORE = 'store'

/** Why a node's folder is left out of the one that it lies in. */
export const NODE_STAYS = 'it is the data directory of a Swarm node, whose private keys never leave this machine'

/** Whether this is the data folder of a node. A user's own folder may have a file `identity.key` of another kind. */
export async function isNodeFolder(dir: string): Promise<boolean> {
  if (!(await isNodeKey(join(dir, KEY_FILE)))) return false
  const names = await readdir(bytesOf(dir)).catch(() => [STORE])
  // A key that `swarm key new` has made lies there alone until the node starts.
  return names.includes(STORE) || names.every(isOfNode)
}

async function isNodeKey(file: string): Promise<boolean> {
  const found = await stat(bytesOf(file)).catch(() => undefined)
  if (found?.isFile() !== true || found.size !== KEY_BYTES) return false
  // That of another user cannot be read, and counts by its length.
  const key = await readFile(bytesOf(file)).catch(() => KEY_BEGINNING)
  return key.subarray(0, KEY_BEGINNING.length).equals(KEY_BEGINNING)
}

/**
 * The data folder to which a file or folder belongs: it is that folder, or one of the node's files in it. Undefined for all
 * others, such as a project that somebody keeps there. Links are followed.
 */
export async function nodeFolderOf(path: string): Promise<string | undefined> {
  const real = await realpath(path).catch(() => path)
  if (await isNodeFolder(real)) return real
  for (let folder = dirname(real); ; folder = dirname(folder)) {
    const [name = ''] = relative(folder, real).split(sep)
    if (isPrivateToNode(name) && (await isNodeFolder(folder))) return folder
    if (dirname(folder) === folder) return undefined
  }
}

/** Why a file or folder that was named does not leave this machine, or undefined. */
export async function nodeFolderProblem(path: string): Promise<string | undefined> {
  const folder = await nodeFolderOf(path)
  if (folder === undefined) return undefined
  const what = folder === path ? 'is' : `belongs to '${shownName(folder)}',`
  return `'${shownName(path)}' ${what} the data directory of a Swarm node, whose private keys never leave this machine`
}
