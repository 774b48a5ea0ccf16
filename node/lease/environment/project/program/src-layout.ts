/** Supports projects with a src layout, which keep their modules under `src`. */
import { existsSync, readdirSync, statSync } from 'node:fs'
import { readdir } from 'node:fs/promises'
import { join } from 'node:path'
import { peekText } from '../../../../core/disk/text-file.ts'
import { requirementsError } from '../../errors.ts'
import { hasAnyKey, tryParseToml } from '../../toml.ts'
import type { ProgramNeeds } from './imports.ts'
import { BASE_MODULES, KNOWN_MODULES } from './python-modules.ts'

/** Whether `src` is added to the program's module path. */
export async function usesSrc(dir: string, needs: ProgramNeeds, isInImage = false): Promise<boolean> {
  if (statSync(join(dir, 'src'), { throwIfNoEntry: false })?.isDirectory() !== true) return false
  // A test runner's imports are not visible from its command. Skip this case if an image or the program itself may
  // install the project.
  const mayUse = (needs.startsUnseen || needs.imports.has('pytest')) && !needs.installs && !isInImage
  return (needs.usesSrc || (mayUse && (await hasSrcLayout(dir)))) && !shadowsKnownModules(join(dir, 'src'))
}

/** Whether the project can be installed, and `src` holds its packages without being one itself. */
async function hasSrcLayout(dir: string): Promise<boolean> {
  const pyproject = tryParseToml(peekText(join(dir, 'pyproject.toml')))
  const isProject = hasAnyKey(pyproject, ['project', 'build-system', 'tool.poetry'])
  if (!isProject && !existsSync(join(dir, 'setup.py'))) return false
  const entries = await readdir(join(dir, 'src')).catch(() => [])
  return entries.length > 0 && !entries.some((name) => name.endsWith('.py'))
}

/** Whether a directory has modules that would shadow those that Ray and Python need. */
function shadowsKnownModules(folder: string): boolean {
  return readdirSync(folder).some((name) => KNOWN_MODULES.has(name.replace(/\.py$/, '')))
}

/**
 * Throws if a preinstalled package would shadow one of the project's own. Python imports the provider's copy unless the
 * user puts `src` on PYTHONPATH.
 */
export function rejectShadowedPackage(dir: string, { files, roots }: ProgramNeeds): void {
  const src = join(dir, 'src')
  const isImported = (name: string): boolean =>
    [`${name}.py`, `${name}/__init__.py`].some((file) => files.has(join(src, file)) && existsSync(join(src, file)))
  const shadowed = roots.includes(src) ? undefined : [...BASE_MODULES].find(isImported)
  if (shadowed !== undefined)
    throw requirementsError(
      `the program needs src/${shadowed}, and providers have another ${shadowed}: add -e PYTHONPATH=src`
    )
}
