/** Keeps what takes minutes to build, outside the repository. */
import { createHash } from 'node:crypto'
import { existsSync, mkdirSync, readdirSync, renameSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { cacheFolder } from '../../../node/core/disk/user-folders.ts'

export const CACHE = join(cacheFolder(), 'swarm-vm')

/**
 * Returns the folder that was built from these inputs, and builds it if there is none. It replaces other folders of this
 * name, also those that a killed run left unfinished.
 */
export async function cached(
  name: string,
  inputs: readonly string[],
  build: (folder: string) => Promise<void>
): Promise<string> {
  const parent = join(CACHE, name)
  const folder = join(parent, createHash('sha256').update(JSON.stringify(inputs)).digest('hex').slice(0, 12))
  if (existsSync(folder)) return folder
  const unfinished = `${folder}.unfinished`
  mkdirSync(parent, { recursive: true })
  for (const old of readdirSync(parent)) rmSync(join(parent, old), { recursive: true })
  mkdirSync(unfinished)
  try {
    await build(unfinished)
    renameSync(unfinished, folder)
  } finally {
    rmSync(unfinished, { recursive: true, force: true })
  }
  return folder
}
