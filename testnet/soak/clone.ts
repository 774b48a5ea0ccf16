/**
 * A copy of Swarm's source for a node to run from, so that the soak test can replace the code under the running node.
 */
import { cpSync, mkdirSync, readdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { extname, join } from 'node:path'
import { fileURLToPath } from 'node:url'

const ROOT = fileURLToPath(new URL('../..', import.meta.url))
const SOURCE_DIRS = ['node', 'protocol', 'proto']
const COPIED_PATHS = [...SOURCE_DIRS, 'package.json', 'scripts/setup']

/** The replacement content by file extension. It has none of the names that other files import. */
const REPLACEMENT_CONTENT = {
  '.ts': 'export const CHANGED_BY_A_PULL = true\n',
  '.py': 'raise SystemExit("changed by a pull")\n'
}

export class Clone {
  readonly dir: string

  constructor(dir: string) {
    this.dir = dir
  }

  /** The entry point of the command `swarm`. */
  get main(): string {
    return join(this.dir, 'node', 'app', 'cli', 'main.ts')
  }

  /** Copies the current source into the clone. This also undoes `change`. */
  restore(): void {
    for (const relativePath of COPIED_PATHS) rmSync(join(this.dir, relativePath), { recursive: true, force: true })
    mkdirSync(this.dir, { recursive: true, mode: 0o755 })
    const isNeeded = (path: string): boolean => !path.endsWith('.test.ts')
    for (const relativePath of COPIED_PATHS)
      cpSync(join(ROOT, relativePath), join(this.dir, relativePath), {
        recursive: true,
        filter: isNeeded,
        dereference: false
      })
    rmSync(join(this.dir, 'node_modules'), { force: true })
    symlinkSync(join(ROOT, 'node_modules'), join(this.dir, 'node_modules'))
  }

  /** Simulates `git pull` to an incompatible version, by deleting each source file and writing a new one. */
  change(): void {
    // Skip `node_modules`: it is a symlink into this repository and must not be modified.
    for (const relativePath of SOURCE_DIRS) {
      for (const entry of readdirSync(join(this.dir, relativePath), { recursive: true, withFileTypes: true })) {
        const replacement = REPLACEMENT_CONTENT[extname(entry.name) as keyof typeof REPLACEMENT_CONTENT]
        if (!entry.isFile() || replacement === undefined) continue
        const path = join(entry.parentPath, entry.name)
        rmSync(path)
        writeFileSync(path, replacement)
      }
    }
  }
}
