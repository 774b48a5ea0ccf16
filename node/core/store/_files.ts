import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import type { ExecutionContext } from 'ava'

/** Creates files, and empty folders for paths that end with a slash. */
export function put(dir: string, ...paths: string[]): void {
  for (const path of paths) {
    mkdirSync(join(dir, path.endsWith('/') ? path : dirname(path)), { recursive: true })
    if (!path.endsWith('/')) writeFileSync(join(dir, path), '{}')
  }
}

export function folderWith(t: ExecutionContext, ...paths: string[]): string {
  const dir = mkdtempSync(join(tmpdir(), 'swarm-files-'))
  t.teardown(() => rmSync(dir, { recursive: true, force: true }))
  put(dir, ...paths)
  return dir
}
