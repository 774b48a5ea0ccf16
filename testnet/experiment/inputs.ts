/**
 * Copies a scenario's inputs next to its results: data files, modules and their imports. The results can then be
 * verified after a move, or on another machine.
 */
import { cpSync, existsSync, mkdirSync, readFileSync, statSync } from 'node:fs'
import { dirname, isAbsolute, join, relative, resolve, sep } from 'node:path'
import { CODE_FOLDER } from '../../node/core/installation.ts'
import { isWithin } from '../../node/machine/privileged/host/within.ts'
import type { ScenarioFile } from './schema.ts'

/** The subdirectory of the results directory that holds the copies. */
const INPUTS_DIR = 'inputs'
const MODULE_EXTENSION = /\.[cm]?[jt]s$/
/** Matches a module's relative imports. */
const RELATIVE_IMPORT = /(?:\bfrom|\bimport)\s*\(?\s*(["'])(\.[^"'\n]+)\1/g

/** The files to copy. `from` is absolute; `to` and `folder` are relative to the results directory. */
export interface Inputs {
  /** The copy of the scenario's folder. */
  folder: string
  files: ReadonlyArray<{ from: string; to: string }>
}

/**
 * Finds all files that a scenario reads.
 * @param folder the scenario's folder
 * @param paths the paths as written in the scenario
 */
export function inputsOf(folder: string, paths: readonly string[]): Inputs | undefined {
  if (paths.length === 0) return undefined
  const found = new Set<string>()
  for (const path of paths) addWithImports(resolve(folder, path), found)
  const base = [...found].map((file) => dirname(file)).reduce(commonFolder, folder)
  const destinationOf = (path: string): string => join(INPUTS_DIR, relative(base, path))
  return { folder: destinationOf(folder), files: [...found].map((from) => ({ from, to: destinationOf(from) })) }
}

/** Copies the inputs into the results directory. */
export function copyInputs({ files }: Inputs, resultsDir: string): void {
  for (const { from, to } of files) {
    mkdirSync(dirname(join(resultsDir, to)), { recursive: true })
    cpSync(from, join(resultsDir, to), { dereference: true })
  }
}

/**
 * Rewrites a scenario file to refer to the copies. Relative paths stay the same, and absolute paths become relative.
 * @param folder the scenario's folder at the time of the run
 */
export function withCopies(file: ScenarioFile, folder: string): ScenarioFile {
  const rewritePaths = (value: unknown): unknown => {
    if (Array.isArray(value)) return value.map(rewritePaths)
    if (typeof value === 'object' && value !== null)
      return Object.fromEntries(Object.entries(value).map(([key, inner]) => [key, rewritePaths(inner)]))
    const [, kind = '', path = ''] = /^((?:trace|schedule):)?(\/.*)$/.exec(String(value)) ?? []
    return path === '' ? value : `${kind}${copyPath(path, folder)}`
  }
  return {
    ...(rewritePaths(file) as ScenarioFile),
    name: file.name,
    ...(file.description ? { description: file.description } : {})
  }
}

/** The path of a copied file, relative to the copy of the scenario's folder. */
export function copyPath(path: string, folder: string): string {
  return isAbsolute(path) ? relative(folder, path) : path
}

function addWithImports(file: string, found: Set<string>): void {
  if (found.has(file)) return
  found.add(file)
  if (!MODULE_EXTENSION.test(file)) return
  for (const [, , path = ''] of readFileSync(file, 'utf8').matchAll(RELATIVE_IMPORT)) {
    const imported = resolve(dirname(file), path)
    if (existsSync(imported) && statSync(imported).isFile() && !isSwarmSource(imported)) addWithImports(imported, found)
  }
}

/**
 * Whether a file is part of Swarm, which every installation has. The bundled scenarios do not count, so they can be
 * copied.
 */
function isSwarmSource(file: string): boolean {
  return isWithin(file, CODE_FOLDER) && !isWithin(file, join(CODE_FOLDER, 'testnet', 'scenarios'))
}

function commonFolder(a: string, b: string): string {
  const left = a.split(sep)
  const right = b.split(sep)
  const length = left.findIndex((part, index) => part !== right[index])
  return (length === -1 ? left : left.slice(0, length)).join(sep) || sep
}
