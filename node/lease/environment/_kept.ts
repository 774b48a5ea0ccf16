/** For tests: large things that are built from this repository's code, and kept between runs until that code changes. */
import { globSync, readFileSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { cached, DOWNLOADS, indexOf } from './_downloads.ts'

/** Like `cached`, and deletes what was kept under this name with another key: each one takes gigabytes. */
export const cachedLatest: typeof cached = async (name, key, fill) => {
  const folder = await cached(name, key, fill)
  const outdated = globSync(join('*', name), { cwd: DOWNLOADS })
    .map((path) => join(DOWNLOADS, path))
    .filter((path) => path !== folder)
  for (const path of outdated) await rm(dirname(path), { recursive: true, force: true })
  return folder
}

/**
 * The variables with which a provider installs only from `wheels`, and reuses the environments of an earlier run. Tests
 * of the installation itself need an empty directory instead.
 * @param name unique among all tests
 */
export async function keptEnvironments(name: string, wheels: string): Promise<Record<string, string>> {
  const folder = await cachedLatest(`environments-${name}`, [name, wheels, installerCode()], async () => {})
  return { ...indexOf(wheels), SWARM_ENVIRONMENTS_DIR: folder }
}

function installerCode(): string[] {
  const files = globSync('**/*.{ts,py,txt}', { cwd: import.meta.dirname, exclude: ['**/*.test.ts'] })
  return files.sort().map((file) => readFileSync(join(import.meta.dirname, file), 'utf8'))
}
