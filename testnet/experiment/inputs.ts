/**
 * Copies of what a scenario reads, beside its results: data files, and modules with those that they import. So the results
 * can be verified after they were moved, or on another machine.
 */
import { cpSync, existsSync, mkdirSync, readFileSync, statSync } from 'node:fs'
import { dirname, isAbsolute, join, relative, resolve, sep } from 'node:path'
import { CODE_FOLDER } from '../../node/core/installation.ts'
import type { ScenarioFile } from './schema.ts'

/** The folder of the copies within that of the results. */
const INPUTS = 'inputs'
const MODULE = /\.[cm]?[jt]s$/
/** The paths that a module imports, if they begin with a dot. */
const IMPORTS = /(?:\bfrom|\bimport)\s*\(?\s*(["'])(\.[^"'\n]+)\1/g

/** Where the copies belong. All paths are absolute, except `folder`. */
export interface Inputs {
  /** The copy of the scenario's folder, within that of the results. */
  folder: string
  files: ReadonlyArray<{ from: string; to: string }>
}

/**
 * Finds everything that a scenario reads.
 * @param folder the scenario's
 * @param paths as the scenario names them
 */
export function inputsOf(folder: string, paths: readonly string[]): Inputs | undefined {
  if (paths.length === 0) return undefined
  const found = new Set<string>()
  for (const path of paths) addWithImports(resolve(folder, path), found)
  const base = [...found].map((file) => dirname(file)).reduce(commonFolder, folder)
  const copy = (path: string): string => join(INPUTS, relative(base, path))
  return { folder: copy(folder), files: [...found].map((from) => ({ from, to: copy(from) })) }
}

/** Writes the copies into the folder of the results. */
export function copyInputs({ files }: Inputs, results: string): void {
  for (const { from, to } of files) {
    mkdirSync(dirname(join(results, to)), { recursive: true })
    cpSync(from, join(results, to), { dereference: true })
  }
}

/**
 * A scenario file that names the copies. Relative paths are the same there, and absolute ones become relative.
 * @param folder the scenario's folder at the time of the run
 */
export function withCopies(file: ScenarioFile, folder: string): ScenarioFile {
  const change = (value: unknown): unknown => {
    if (Array.isArray(value)) return value.map(change)
    if (typeof value === 'object' && value !== null)
      return Object.fromEntries(Object.entries(value).map(([key, inner]) => [key, change(inner)]))
    const [, kind = '', path = ''] = /^((?:trace|schedule):)?(\/.*)$/.exec(String(value)) ?? []
    return path === '' ? value : `${kind}${copyPath(path, folder)}`
  }
  return {
    ...(change(file) as ScenarioFile),
    name: file.name,
    ...(file.description ? { description: file.description } : {})
  }
}

/** The path of a copy, as a scenario in the copied folder names it. */
export function copyPath(path: string, folder: string): string {
  return isAbsolute(path) ? relative(folder, path) : path
}

function addWithImports(file: string, found: Set<string>): void {
  if (found.has(file)) return
  found.add(file)
  if (!MODULE.test(file)) return
  for (const [, , path = ''] of readFileSync(file, 'utf8').matchAll(IMPORTS)) {
    const imported = resolve(dirname(file), path)
    if (existsSync(imported) && statSync(imported).isFile() && !isSwarms(imported)) addWithImports(imported, found)
  }
}

/** Swarm's own files come with every installation. Its scenarios may be copied out of it. */
function isSwarms(file: string): boolean {
  const within = (folder: string): boolean => file.startsWith(`${folder}${sep}`)
  return within(CODE_FOLDER) && !within(join(CODE_FOLDER, 'testnet', 'scenarios'))
}

function commonFolder(a: string, b: string): string {
  const left = a.split(sep)
  const right = b.split(sep)
  const length = left.findIndex((part, index) => part !== right[index])
  return (length === -1 ? left : left.slice(0, length)).join(sep) || sep
}
