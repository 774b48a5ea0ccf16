/** A cache outside the repository for build artifacts that take minutes to create. */
import { createHash } from 'node:crypto'
import { existsSync, mkdirSync, readdirSync, renameSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { cacheFolder } from '../../../node/core/disk/user-folders.ts'

export const CACHE = join(cacheFolder(), 'swarm-vm')

/**
 * Returns the cached folder for these inputs, building it on a miss. A build evicts all other entries with this name,
 * including unfinished ones left by a killed run.
 */
export async function cachedBuild(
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
