/** Projects that keep their modules below `src`. */
import { existsSync, readdirSync, statSync } from 'node:fs'
import { readdir } from 'node:fs/promises'
import { join } from 'node:path'
import { peekText } from '../../../../core/disk/text-file.ts'
import { refusal } from '../../errors.ts'
import type { ProgramNeeds } from './imports.ts'
import { BASE_MODULES, KNOWN_MODULES } from './python-modules.ts'

/** Whether `src` is added to the program's module path. */
export async function usesSrc(dir: string, needs: ProgramNeeds, isInImage = false): Promise<boolean> {
  if (statSync(join(dir, 'src'), { throwIfNoEntry: false })?.isDirectory() !== true) return false
  // What a test runner imports cannot be seen from its command. An image or the program itself may install the project.
  const mayUse = (needs.startsUnseen || needs.imports.has('pytest')) && !needs.installs && !isInImage
  return (needs.usesSrc || (mayUse && (await hasSrcLayout(dir)))) && !hidesModules(join(dir, 'src'))
}

/** Whether the project can be installed, and `src` holds its packages without being one itself. */
async function hasSrcLayout(dir: string): Promise<boolean> {
  const pyproject = peekText(join(dir, 'pyproject.toml'))
  if (!existsSync(join(dir, 'setup.py')) && !/^\[(project|build-system|tool\.poetry)\]/m.test(pyproject)) return false
  const entries = await readdir(join(dir, 'src')).catch(() => [])
  return entries.length > 0 && !entries.some((name) => name.endsWith('.py'))
}

/** Whether a folder has modules with the names of those that Ray and Python need. Python would then find these first. */
function hidesModules(folder: string): boolean {
  return readdirSync(folder).some((name) => KNOWN_MODULES.has(name.replace(/\.py$/, '')))
}

/** The project may itself be a package that providers have. Python would take theirs, unless the user puts `src` first. */
export function refuseHidden(dir: string, { files, roots }: ProgramNeeds): void {
  const src = join(dir, 'src')
  const isImported = (name: string): boolean =>
    [`${name}.py`, `${name}/__init__.py`].some((file) => files.has(join(src, file)) && existsSync(join(src, file)))
  const hidden = roots.includes(src) ? undefined : [...BASE_MODULES].find(isImported)
  if (hidden !== undefined)
    throw refusal(`the program needs src/${hidden}, and providers have another ${hidden}: add -e PYTHONPATH=src`)
}
