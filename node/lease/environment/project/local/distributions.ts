/** Reads the metadata of the distributions that are installed in a local environment. */
import { hash } from 'node:crypto'
import { existsSync, lstatSync, readdirSync } from 'node:fs'
import { dirname, isAbsolute, join, resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import * as z from 'zod'
import { peekText } from '../../../../core/disk/text-file.ts'
import { tryParseJson } from '../../../../core/text/json.ts'
import { namesIn } from '../../../../machine/privileged/host/read.ts'
import { normalName } from '../../packages/requirements.ts'
import { rangeIn } from '../../packages/version-ranges.ts'
import { extrasAndMarker, requirementName, type Origin, SWARM_CLIENT_PACKAGE } from '../declared.ts'
import { packageProvides } from '../program/python-modules.ts'
import type { LocalEnvironment } from './environment.ts'

export interface Dependency {
  name: string
  range: string
  extras: string[]
  marker: string | undefined
}

export interface Distribution {
  /** Normalised. */
  name: string
  version: string
  dependencies: Dependency[]
  /** Its top-level modules and its commands. */
  provides: Set<string>
  /** The tags of its wheel, such as `cp312-cp312-macosx_11_0_arm64`. */
  tags: string[]
  /** Such as `pip`, `uv` or `conda`. */
  installer: string
  metadataSha256: string
  /** Absent if it was installed from an index or by conda. */
  origin?: Origin | undefined
}

/** Keyed by name. */
export type Distributions = ReadonlyMap<string, Distribution>

/** `direct_url.json`, as in PEP 610. */
const DirectUrl = z.looseObject({
  url: z.string(),
  subdirectory: z.string().optional(),
  vcs_info: z.looseObject({ vcs: z.string(), commit_id: z.string() }).optional(),
  archive_info: z.looseObject({ hashes: z.record(z.string(), z.string()).default({}) }).optional()
})

/** Every job already has these packages. */
const PREINSTALLED = ['pip', SWARM_CLIENT_PACKAGE]

/** The releases of the last read, keyed by path and change time. One submission reads its environment several times. */
let lastRead = new Map<string, Distribution>()

export function readDistributions({ sites }: LocalEnvironment): Distributions {
  const known = lastRead
  lastRead = new Map()
  const found = new Map<string, Distribution>()
  for (const site of sites) {
    const entries = readdirSync(site).map((name) => join(site, name))
    const changedAt = new Map(entries.map((path) => [path, lstatSync(path).ctimeMs]))
    // pip and conda overwrite each other's files, and can leave the older metadata behind.
    for (const entry of entries.sort((a, b) => (changedAt.get(b) ?? 0) - (changedAt.get(a) ?? 0))) {
      const key = `${entry} ${changedAt.get(entry)}`
      const distribution = known.get(key) ?? readEntry(entry)
      if (distribution !== undefined && distribution.origin === undefined) lastRead.set(key, distribution)
      if (distribution !== undefined && !found.has(distribution.name)) found.set(distribution.name, distribution)
    }
  }
  // Sort by name: the order must not depend on the installation, since providers identify an environment by its digest.
  return new Map([...found].filter(([name]) => !PREINSTALLED.includes(name)).sort(([a], [b]) => (a < b ? -1 : 1)))
}

/** Whether it was installed from the project in this directory. */
export function isProject({ origin }: Distribution, dir: string): boolean {
  return origin?.path !== undefined && resolve(origin.path, origin.subdirectory ?? '') === resolve(dir)
}

export function modulesIn(site: string): string[] {
  return namesIn(site).flatMap((name) => /^(\w+)(?:$|\.(?:.*\.)?(?:py|so|pyd)$)/.exec(name)?.[1] ?? [])
}

function readEntry(path: string): Distribution | undefined {
  if (path.endsWith('.dist-info')) return readInfo(path, peekText(join(path, 'METADATA')))
  if (path.endsWith('.egg-info')) return readInfo(path, peekText(join(path, 'PKG-INFO')) || peekText(path))
  if (path.endsWith('.egg')) return readInfo(join(path, 'EGG-INFO'), peekText(join(path, 'EGG-INFO', 'PKG-INFO')))
  return path.endsWith('.egg-link') ? readEggLink(path) : undefined
}

/**
 * Reads the `.egg-link` of `setup.py develop`, which gives the metadata directory and the project's path relative to
 * it.
 */
function readEggLink(path: string): Distribution | undefined {
  const [folder = '', project = '.'] = peekText(path).trim().split(/\r?\n/)
  const info = listDirectory(folder).find((name) => name.endsWith('.egg-info'))
  const distribution = info === undefined ? undefined : readEntry(join(folder, info))
  return distribution && { ...distribution, origin: { path: resolve(folder, project) } }
}

/** Returns undefined for the leftovers of an interrupted installation, which pip renames to begin with `~`. */
function readInfo(infoDir: string, metadata: string): Distribution | undefined {
  const [head = ''] = metadata.split(/\r?\n\r?\n/, 1)
  const [name] = headerValues(head, 'Name')
  const [version] = headerValues(head, 'Version')
  if (name === undefined || version === undefined || /\/~[^/]*$/.test(infoDir)) return undefined
  const read = (file: string): string => peekText(join(infoDir, file))
  const installer = read('INSTALLER').trim().toLowerCase()
  const listed = headerValues(head, 'Requires-Dist')
  // In conda packages, `direct_url.json` only points to the directory in which they were built.
  const origin = installer === 'conda' ? undefined : parseOrigin(read('direct_url.json'))
  const provided = providedModulesAndCommands(infoDir, origin?.path !== undefined)
  // Some conda packages list none of their files.
  if (provided.length === 0 && read('RECORD') === '')
    provided.push(...modulesIn(dirname(infoDir)).filter((module) => packageProvides(normalName(name), module)))
  return {
    // Only conda's builds have this name.
    name: name === 'faiss' && ['conda', ''].includes(installer) ? 'faiss-cpu' : normalName(name),
    version,
    dependencies: (listed.length > 0 ? listed : eggRequirements(read('requires.txt'))).map(parseDependency),
    provides: new Set(provided),
    tags: headerValues(read('WHEEL'), 'Tag'),
    installer,
    metadataSha256: hash('sha256', metadata),
    origin
  }
}

function headerValues(head: string, field: string): string[] {
  return [...head.matchAll(new RegExp(`^${field}:[ \\t]*(.*\\S)`, 'gim'))].map(([, value = '']) => value)
}

function parseDependency(line: string): Dependency {
  const { extras = [], marker } = extrasAndMarker(line)
  const normalMarker = marker?.replaceAll(/(?<=\bextra\s*==\s*["'])[^"']+/g, normalName)
  const range = line.includes('@') ? '' : rangeIn(line)
  return { name: requirementName(line), range, extras: extras.map(normalName), marker: normalMarker }
}

/** `requires.txt` has sections such as `[extra:marker]`. */
function eggRequirements(text: string): string[] {
  let condition = ''
  return text.split(/\r?\n/).flatMap((line) => {
    const [header, extra, marker] = /^\[([^:]*):?(.*)\]$/.exec(line) ?? []
    if (header === undefined) return line.trim() === '' ? [] : `${line}${condition}`
    condition = ` ; ${[extra && `extra == "${extra}"`, marker && `(${marker})`].filter(Boolean).join(' and ')}`
    return []
  })
}

function parseOrigin(json: string): Origin | undefined {
  const { data } = DirectUrl.safeParse(tryParseJson(json))
  if (data === undefined) return undefined
  const { url, subdirectory, vcs_info: vcs, archive_info: archive } = data
  if (vcs !== undefined) return vcs.vcs === 'git' ? { git: url, ref: vcs.commit_id, subdirectory } : {}
  const hashes = Object.entries(archive?.hashes ?? {}).map((pair) => pair.join(':'))
  // A `file:` URL with a host is a Windows share, which has no path here.
  return {
    ...(/^file:(?!\/\/(?!localhost\/)[^/])/.test(url) ? { path: fileURLToPath(url) } : { url }),
    subdirectory,
    hashes
  }
}

/**
 * Returns a distribution's top-level modules and commands.
 * @param mayBeEditable whether its modules may be in the directories that its `.pth` files list
 */
function providedModulesAndCommands(infoDir: string, mayBeEditable: boolean): string[] {
  const read = (file: string): string => peekText(join(infoDir, file))
  const paths = read('RECORD').match(/^[^,\r\n]+/gm) ?? []
  const linked = (mayBeEditable ? paths : [])
    .filter((path) => path.endsWith('.pth'))
    .flatMap((path) => peekText(join(dirname(infoDir), path)).split(/\r?\n/))
    .flatMap((folder) => listDirectory(folder).map((name) => (name.includes('.') ? name : initFileOf(folder, name))))
  const modules = [...paths, ...linked].flatMap((path) => /^(\w+)(?:[/.].*)?\.(?:pyc?|so|pyd)$/.exec(path)?.[1] ?? [])
  const scripts = paths.flatMap((path) => /^\.\..*\/(?:bin|Scripts)\/([^/]+?)(?:\.exe)?$/.exec(path)?.[1] ?? [])
  // Use `top_level.txt` only when necessary: some packages list directories in it that they do not install, such as
  // `tests`.
  const listed = mayBeEditable || paths.length === 0 ? (read('top_level.txt').match(/^\w+/gm) ?? []) : []
  const commands = /^\[console_scripts\][^[]*/m.exec(read('entry_points.txt'))?.[0].match(/^[\w.-]+/gm) ?? []
  return [...modules.filter((name) => name !== '__pycache__'), ...scripts, ...listed, ...commands]
}

function initFileOf(folder: string, name: string): string {
  return existsSync(join(folder, name, '__init__.py')) ? `${name}/__init__.py` : ''
}

function listDirectory(folder: string): string[] {
  // The source of an editable install may be gone, or belong to another user.
  return isAbsolute(folder) ? namesIn(folder) : []
}
