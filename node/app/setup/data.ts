/** Removes the files of a node from its data folder. */
import { lstat, readdir, rm, rmdir } from 'node:fs/promises'
import { join } from 'node:path'
import { defaultDataDir, stateDir } from '../../core/config/paths.ts'
import { isOfNode, OWN_WORK } from '../../core/store/node-files.ts'
import { KEY_FILE } from '../../files/archive/node-folder.ts'

/** Without any of these, no node has run in a folder. A lost key is no reason to keep the rest. */
const SIGNS_OF_NODE = [KEY_FILE, 'store.pid', 'events.ndjson', 'node.log', 'image-layers', 'blob-cache']

/**
 * Removes what nodes make there, and the data folder too if it is then empty.
 * @returns the absolute paths of what was removed, and of what is the user's own
 */
export async function removeData(dataDir: string): Promise<{ removed: string[]; kept: string[] }> {
  const names = await readdir(dataDir).catch((): string[] => [])
  const hasRun = dataDir === defaultDataDir() || names.some((name) => SIGNS_OF_NODE.includes(name))
  const removed: string[] = []
  const kept: string[] = []
  // The key goes last, so that an interrupted removal can be repeated.
  for (const name of names.toSorted((a, b) => Number(a === KEY_FILE) - Number(b === KEY_FILE))) {
    const path = join(dataDir, name)
    // After a mistyped --data-dir, folders such as `images` and `work` are the user's.
    const isOwn = isOfNode(name) && (hasRun || !(await lstat(path)).isDirectory())
    const isRemoved = isOwn && (name !== 'work' || (await clearWork(path)))
    if (isRemoved) await rm(path, { recursive: true, force: true })
    const list = isRemoved ? removed : kept
    list.push(path)
  }
  for (const folder of [dataDir, defaultDataDir()]) await rmdir(folder).catch(() => {})
  await removeEmpty(stateDir(), STATE_DEPTH)
  return { removed, kept }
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
