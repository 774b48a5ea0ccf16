/** Removes the files of a node from its data folder. */
import { existsSync } from 'node:fs'
import { readdir, rm, rmdir } from 'node:fs/promises'
import { join } from 'node:path'
import { CONFIG_KEYS, configFileOf, readConfigFile } from '../../core/config/index.ts'
import { defaultDataDir, stateDir } from '../../core/config/paths.ts'
import { isOfNode, MARKER_FILE, OWN_WORK } from '../../core/store/node-files.ts'
import { foreignNames, hasNodeStarted, namesOlderThanNode } from '../../core/store/ownership.ts'
import { hasRootSettings } from '../../core/config/root-settings.ts'
import { NodeError, NodeErrorCode } from '../../core/errors.ts'

/** Only the owner deletes a wallet's key. Even that of a test wallet can hold money, since it is valid on every chain. */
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
 * Removes what nodes make there, and the data folder too if it is then empty.
 * @returns the absolute paths of what was removed, and of what is the user's own
 */
export async function removeData(dataDir: string): Promise<{ removed: string[]; kept: string[] }> {
  checkNoWallet(dataDir)
  const names = await readdir(dataDir).catch((): string[] => [])
  // After a mistyped --data-dir, even config.json is the user's.
  const isConfined = hasRootSettings(dataDir)
  const isOwnDir =
    isConfined || hasNodeStarted(dataDir) || (dataDir === defaultDataDir() && foreignNames(dataDir).length === 0)
  // A confined node could make its config.json look like the user's, which would then outlast the mark in `host`.
  const users = isConfined ? [] : isOwnDir ? namesOlderThanNode(dataDir) : names
  if (isOwnDir && !isConfined && isOthersConfig(dataDir)) users.push('config.json')
  const removed: string[] = []
  const kept: string[] = []
  const last = ['events.ndjson', 'store', 'identity.key', MARKER_FILE, ...(isConfined ? ['host'] : [])]
  // The signs of a node go last, so that an interrupted removal can be repeated.
  for (const name of names.toSorted((a, b) => last.indexOf(a) - last.indexOf(b))) {
    const path = join(dataDir, name)
    const isOwn = isOfNode(name) && !users.includes(name)
    const isRemoved = isOwn && (name !== 'work' || (await clearWork(path)))
    if (isRemoved) await rm(path, { recursive: true, force: true })
    const list = isRemoved ? removed : kept
    list.push(path)
  }
  if (isOwnDir) await rmdir(dataDir).catch(() => {})
  await rmdir(defaultDataDir()).catch(() => {})
  await removeEmpty(stateDir(), STATE_DEPTH)
  return { removed, kept }
}

/** A start accepts any config.json, such as that of a model, and only warns of its keys. */
function isOthersConfig(dataDir: string): boolean {
  const known: readonly string[] = CONFIG_KEYS
  return Object.keys(readConfigFile(configFileOf(dataDir))).some((key) => !known.includes(key))
}

/** Removes the files of leases, and returns whether nothing else is there. */
async function clearWork(folder: string): Promise<boolean> {
  const names = await readdir(folder).catch(() => undefined)
  const own = names?.filter((name) => OWN_WORK.test(name)) ?? []
  for (const name of own) await rm(join(folder, name), { recursive: true, force: true })
  return own.length === names?.length
}

/** `running/<machine>`. Deeper folders are copies that other nodes still use. */
const STATE_DEPTH = 2

async function removeEmpty(folder: string, depth: number): Promise<void> {
  if (depth > 0)
    for (const name of await readdir(folder).catch(() => [])) await removeEmpty(join(folder, name), depth - 1)
  await rmdir(folder).catch(() => {})
}
