/** Finds which of the providers' preinstalled packages a program imports. */
import { join } from 'node:path'
import { readCode } from '../../../../files/project/listing.ts'
import { lockedPackage } from '../../packages/locked.ts'
import { normalName } from '../../packages/requirements.ts'
import type { ProgramNeeds } from './imports.ts'
import { BASE_MODULES, packageOf } from './python-modules.ts'

const MAX_FILES = 2_000

/**
 * Returns the providers' preinstalled packages that the program may import, or undefined if it needs Ray.
 * @param listFiles lists the uploaded files. All of them are scanned if the command does not show which ones run.
 */
export async function preinstalledImportsWithoutRay(
  dir: string,
  { firmImports, imports, commands, startsUnseen }: ProgramNeeds,
  listFiles: () => Promise<string[]>
): Promise<string[] | undefined> {
  if (firmImports.has('ray') || commands.has('ray')) return undefined
  const files = startsUnseen ? (await listFiles()).filter((file) => /\.(py|ipynb)$/.test(file)) : []
  const modules = new Set([...imports, ...files.slice(0, MAX_FILES).flatMap((file) => importsIn(join(dir, file)))])
  // NumPy has no dependencies that a project could replace.
  return [...BASE_MODULES]
    .filter((module) => modules.has(module))
    .map((module) => normalName(packageOf(module)))
    .filter((name) => name !== 'numpy' && lockedPackage(name) !== undefined)
    .sort()
}

function importsIn(file: string): string[] {
  return [...readCode(file).matchAll(/^[ \t"]*(?:from (\w+)|import (.*))/gm)].flatMap(
    ([, from, list]) => from ?? list?.match(/\w+/g) ?? []
  )
}
