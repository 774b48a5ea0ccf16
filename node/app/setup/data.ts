/** Removes a node's files from its data directory. */
import { existsSync } from 'node:fs'
import { readdir, rm, rmdir } from 'node:fs/promises'
import { join } from 'node:path'
import { CONFIG_KEYS, configFileOf, readConfigFile } from '../../core/config/index.ts'
import { defaultDataDir, stateDir } from '../../core/config/paths.ts'
import { isNodeFileName, MARKER_FILE, NODE_WORK_ENTRY } from '../../core/state/node-files.ts'
import { foreignNames, hasNodeStarted, namesOlderThanNode } from '../../core/store/ownership.ts'
import { hasRootSettings } from '../../core/config/root-settings.ts'
import { NodeError, NodeErrorCode } from '../../core/errors.ts'

/**
 * Throws if there is a wallet key, which only the owner may delete. Even a test wallet's key can hold money, since it
 * is valid on every chain.
 */
export function checkNoWallet(dataDir: string): void {
  const file = join(dataDir, 'wallet.key')
  if (!existsSync(file)) return
  throw new NodeError(
    NodeErrorCode.failed,
    'this node has a wallet, whose money would be lost, so nothing was removed: run `swarm backup FILE`, or empty it ' +
      `with \`swarm wallet claim\`, \`withdraw\` and \`send\`; then move ${file} away and repeat the command`
  )
}

/**
 * Removes the files that a node creates, and then the data directory if it is empty.
 * @returns the absolute paths of the removed entries, and of the kept ones, which belong to the user
 */
export async function removeData(dataDir: string): Promise<{ removed: string[]; kept: string[] }> {
  checkNoWallet(dataDir)
  const names = await readdir(dataDir).catch((): string[] => [])
  // With a mistyped --data-dir, every file belongs to the user, even config.json.
  const isConfined = hasRootSettings(dataDir)
  const isNodeDir =
    isConfined || hasNodeStarted(dataDir) || (dataDir === defaultDataDir() && foreignNames(dataDir).length === 0)
  // Keep nothing for a confined node: it could disguise its config.json as the user's, which would then outlive the
  // confinement marker in `host`.
  const userEntries = isConfined ? [] : isNodeDir ? namesOlderThanNode(dataDir) : names
  if (isNodeDir && !isConfined && isForeignConfig(dataDir)) userEntries.push('config.json')
  const removed: string[] = []
  const kept: string[] = []
  const removeLast = ['events.ndjson', 'store', 'identity.key', MARKER_FILE, ...(isConfined ? ['host'] : [])]
  // The files that identify a data directory are removed last, so that an interrupted removal can be retried.
  for (const name of names.toSorted((a, b) => removeLast.indexOf(a) - removeLast.indexOf(b))) {
    const path = join(dataDir, name)
    const isNodeEntry = isNodeFileName(name) && !userEntries.includes(name)
    const isRemoved = isNodeEntry && (name !== 'work' || (await clearWorkDir(path)))
    if (isRemoved) await rm(path, { recursive: true, force: true })
    const list = isRemoved ? removed : kept
    list.push(path)
  }
  if (isNodeDir) await rmdir(dataDir).catch(() => {})
  await rmdir(defaultDataDir()).catch(() => {})
  await removeEmpty(stateDir(), STATE_DEPTH)
  return { removed, kept }
}

/**
 * Whether config.json has unknown keys, and so belongs to something else, such as a model. A node starts with any
 * config.json, and only warns about unknown keys.
 */
function isForeignConfig(dataDir: string): boolean {
  const knownKeys: readonly string[] = CONFIG_KEYS
  return Object.keys(readConfigFile(configFileOf(dataDir))).some((key) => !knownKeys.includes(key))
}

/** Removes the files of leases, and returns whether the directory is now empty. */
async function clearWorkDir(folder: string): Promise<boolean> {
  const names = await readdir(folder).catch(() => undefined)
  const leaseEntries = names?.filter((name) => NODE_WORK_ENTRY.test(name)) ?? []
  for (const name of leaseEntries) await rm(join(folder, name), { recursive: true, force: true })
  return leaseEntries.length === names?.length
}

/**
 * The depth of `running/<machine>` in the state directory. Deeper directories are copies of Swarm's code that other
 * nodes still use.
 */
const STATE_DEPTH = 2

async function removeEmpty(folder: string, depth: number): Promise<void> {
  if (depth > 0)
    for (const name of await readdir(folder).catch(() => [])) await removeEmpty(join(folder, name), depth - 1)
  await rmdir(folder).catch(() => {})
}
