/** The name of a confined node in all that it has on the host. */
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { checkOwner } from '../../names.ts'

/**
 * The name derives from the node's key, which a confined node can replace. With another node's name it could destroy that
 * node's jobs, so root keeps the name from the first confined start.
 */
export function pinnedOwner(stateDir: string, derive: () => string): string {
  const file = join(stateDir, 'owner')
  if (!existsSync(file)) {
    const derived = derive()
    mkdirSync(stateDir, { recursive: true, mode: 0o700 })
    writeFileSync(`${file}.new`, derived, { mode: 0o600, flush: true })
    renameSync(`${file}.new`, file)
  }
  const owner = readFileSync(file, 'utf8')
  checkOwner(owner)
  return owner
}
