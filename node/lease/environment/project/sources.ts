/** Reads the sources and indexes that uv, Poetry and PDM keep in `pyproject.toml`. */
import { existsSync, globSync } from 'node:fs'
import { dirname, join, matchesGlob, relative } from 'node:path'
import { parse as parseToml } from 'smol-toml'
import * as z from 'zod'
import { readTextFile } from '../../../core/disk/text-file.ts'
import { normalName } from '../packages/requirements.ts'
import {
  askedAs,
  type Declared,
  FROM_GIT,
  FROM_URL,
  hashesIn,
  indexesFor,
  type IndexUse,
  isPypi,
  local,
  pytorchOptions,
  TORCH
} from './declared.ts'
import { holds, PLATFORMS } from './platforms.ts'

const Index = z.looseObject({
  name: z.string().default(''),
  url: z.string().default('https://pypi.org/simple'),
  default: z.boolean().default(false),
  explicit: z.boolean().default(false),
  priority: z.string().default('primary'),
  secondary: z.boolean().default(false)
})
/** Where one package comes from, in the words of uv or Poetry. */
export const PackageSource = z.looseObject({
  git: z.string().optional(),
  rev: z.string().optional(),
  tag: z.string().optional(),
  branch: z.string().optional(),
  subdirectory: z.string().optional(),
  url: z.string().optional(),
  path: z.string().optional(),
  file: z.string().optional(),
  workspace: z.unknown().optional(),
  index: z.string().optional(),
  source: z.string().optional(),
  marker: z.string().optional(),
  extra: z.string().optional(),
  group: z.string().optional()
})
export type PackageSource = z.infer<typeof PackageSource>
const IndexSettings = z.looseObject({
  index: z.array(Index).default([]),
  'index-url': z.string().optional(),
  'extra-index-url': z.array(z.string()).default([]),
  'find-links': z.array(z.string()).default([])
})
/** `uv.toml`. Its table `pip` holds the settings of `uv pip install`. */
const UvFile = IndexSettings.extend({ pip: IndexSettings.prefault({}) })
const Uv = UvFile.extend({
  sources: z
    .record(
      z.string(),
      z.preprocess((given) => [given].flat(), z.array(PackageSource))
    )
    .default({}),
  workspace: z
    .looseObject({ members: z.array(z.string()).default([]), exclude: z.array(z.string()).default([]) })
    .optional()
})
const OtherTool = z.looseObject({ source: z.array(Index).default([]) }).prefault({})
const Settings = z.looseObject({
  project: z.looseObject({ name: z.string().optional() }).optional(),
  tool: z.looseObject({ uv: Uv.prefault({}), poetry: OtherTool, pdm: OtherTool }).prefault({})
})
type Settings = z.infer<typeof Settings>

const FOR_RESOLVER = /^(exclude-newer|resolution|prerelease|fork-strategy|dependency-metadata)/
const FOR_BUILDS = /^(no-binary|no-build-isolation|config-settings|extra-build-|build-constraint)/

/** The sources of a project, with those that it inherits from its workspace. */
export class Sources {
  /** Lines that add PyTorch's indexes. */
  readonly options: string[] = []
  /** Those of them that any package may come from. */
  readonly searched: string[] = []
  /** Settings of uv that choose other versions than providers do. */
  readonly resolverSettings = new Set<string>()
  /** Settings that nothing follows, for the job's summary. */
  readonly changes = new Set<string>()
  readonly indexUses: IndexUse[] = []
  readonly #byName = new Map<string, PackageSource[]>()
  readonly #urls = new Map<string, string>()
  readonly #members = new Map<string, string>()
  /** The indexes of packages that name none. */
  readonly #common = { main: [] as string[], extra: [] as string[] }

  constructor(dir: string) {
    const folders = [...workspaceAbove(dir), dir]
    const above = folders.some(hasOwnSources) ? undefined : uvSettingsAbove(dir)
    if (above !== undefined) {
      const { uv } = settingsOf(above).tool
      for (const settings of [uv, uv.pip, ...uvFileOf(above)]) this.#addIndexes(settings)
    }
    for (const folder of folders) {
      const { uv, poetry, pdm } = settingsOf(folder).tool
      for (const [name, some] of Object.entries(uv.sources)) {
        const moved = some.map((each) => ({ ...each, path: each.path && join(relative(dir, folder), each.path) }))
        this.#byName.set(normalName(name), moved)
      }
      for (const file of globSync(uv.workspace?.members.map((each) => `${each}/pyproject.toml`) ?? [], {
        cwd: folder
      })) {
        const member = join(folder, dirname(file))
        this.#members.set(normalName(settingsOf(member).project?.name ?? ''), relative(dir, member) || '.')
      }
      // A primary source of Poetry turns PyPI off, unless that is listed too.
      const primary = poetry.source.map((each) => ({
        ...each,
        default: each.priority === 'primary' && !each.secondary && !poetry.source.some(({ url }) => isPypi(url))
      }))
      this.#addIndexes({
        ...uv,
        index: [...uv.index, ...primary, ...pdm.source.map((each) => ({ ...each, default: each.name === 'pypi' }))]
      })
      for (const settings of [uv.pip, ...uvFileOf(folder)]) this.#addIndexes(settings)
    }
  }

  /** The names of the workspace's members. */
  get members(): string[] {
    return [...this.#members.keys()].filter((name) => name !== '')
  }

  /**
   * A package with its source. There are several if machines have different sources.
   * @param chosen the extras and groups that are installed, like `extra cpu`
   * @param own the source that stands at the dependency itself, as in Poetry
   */
  place(declared: Declared, chosen: readonly string[], own?: PackageSource): Declared[] {
    const { name, line } = declared
    if (declared.problem !== undefined) return [declared]
    const fitting = [...(own === undefined ? [] : [own]), ...(this.#byName.get(name) ?? [])].filter(
      ({ marker, extra, group }) =>
        (marker === undefined || PLATFORMS.some((platform) => holds(marker, platform))) &&
        (extra === undefined || chosen.includes(`extra ${extra}`)) &&
        (group === undefined || chosen.includes(`group ${group}`))
    )
    const foreign = fitting.flatMap((source) => {
      const found = this.#foreign(name, source)
      const [bare, asked] = line.replace(/\s+--hash.*/, '').split(';')
      const markers = [asked, source.marker].flatMap((each) => (each === undefined ? [] : `(${each.trim()})`))
      return found === undefined ? [] : askedAs(found, markers.length === 0 ? line : `${bare};${markers.join(' and ')}`)
    })
    if (foreign.length > 0) return fitting.every(({ marker }) => marker !== undefined) ? foreign : foreign.slice(0, 1)
    // Providers take the newest version of all indexes, which could be that of PyPI.
    const [torch] = TORCH.test(name) ? this.searched : []
    const usual = torch === undefined ? declared.indexes : { pinned: torch }
    const common = indexesFor(name, this.#common) ?? usual
    const pinned = fitting.flatMap(({ index, source, marker }) => {
      const called = index ?? source
      if (called === undefined) return []
      const url = this.#urls.get(called.toLowerCase()) ?? called
      this.options.push(...pytorchOptions(url))
      const indexes = isPypi(url) || url.toLowerCase() === 'pypi' ? declared.indexes : { pinned: url }
      return [{ name, line: marker === undefined || line.includes(';') ? line : `${line} ; ${marker}`, indexes }]
    })
    const isEverywhere = pinned.some((each) => each.line === line)
    return [...pinned, ...(isEverywhere ? [] : [{ ...declared, indexes: common }])]
  }

  /** A package of a lock from PyPI, with the source that the project has given it since. */
  replace(locked: Declared, chosen: readonly string[]): Declared[] {
    const isForAll = this.#byName.get(locked.name)?.some(({ marker }) => marker === undefined) === true
    if (!isForAll || locked.indexes !== undefined || locked.problem !== undefined) return [locked]
    const [placed] = this.place({ ...locked, line: locked.line.replace(/ --hash.*/, '') }, chosen)
    return placed?.problem === undefined && placed?.indexes?.pinned === undefined
      ? [locked]
      : [{ ...locked, ...placed }]
  }

  /** Packages with a source that providers cannot install from. No index may serve them as dependencies of others either. */
  foreign(chosen: readonly string[]): Declared[] {
    return [...this.#byName.keys(), ...this.#members.keys()]
      .flatMap((name) => this.place({ name, line: name }, chosen, {}))
      .filter(({ problem }) => problem !== undefined)
      .map((each) => ({ ...each, isMention: true }))
  }

  #foreign(name: string, source: PackageSource): Declared | undefined {
    const { git, rev, tag, branch, subdirectory, url, path, file, workspace } = source
    if (git !== undefined)
      return {
        name,
        line: '',
        problem: FROM_GIT,
        origin: { git: git.replace(/^git\+/, ''), ref: rev ?? tag ?? branch, subdirectory }
      }
    if (url !== undefined)
      return { name, line: '', problem: FROM_URL, origin: { url, subdirectory, hashes: hashesIn(url) } }
    const folder = path ?? file ?? this.#members.get(name)
    if (folder !== undefined) return local(name, folder)
    return workspace ? { name, line: '', problem: 'it is a member of the workspace' } : undefined
  }

  #addIndexes(settings: z.infer<typeof IndexSettings>): void {
    const add = (kind: 'main' | 'extra', url: string): void => {
      this.options.push(...pytorchOptions(url))
      if (pytorchOptions(url).length > 0) this.searched.push(url)
      else if (!isPypi(url)) this.#common[kind].push(url)
    }
    this.indexUses.push(...indexUsesOf(settings))
    for (const index of settings.index) {
      const { name, url, priority, secondary } = index
      this.#urls.set(name.toLowerCase(), url)
      // Poetry asks a supplemental source only for what PyPI lacks, which then fails by name.
      if (isExplicit(index)) continue
      add(secondary || priority === 'secondary' ? 'extra' : 'main', url)
    }
    // uv takes a package from the first index that has it, and asks the default index last.
    for (const url of [settings['index-url'] ?? [], settings['extra-index-url']].flat()) add('main', url)
    for (const url of settings['find-links']) add('extra', url)
    for (const key of Object.keys(settings)) {
      if (FOR_RESOLVER.test(key) && settings[key] !== 'highest') this.resolverSettings.add(key)
      if (FOR_BUILDS.test(key)) this.changes.add(`packages are built without uv's ${key}`)
    }
  }
}

function isExplicit({ explicit, priority }: z.infer<typeof Index>): boolean {
  return explicit || priority === 'explicit' || priority === 'supplemental'
}

function indexUsesOf(settings: z.infer<typeof IndexSettings>): IndexUse[] {
  const use = (role: IndexUse['role'], url: string | undefined, name = ''): IndexUse[] =>
    url === undefined || isPypi(url) ? [] : [{ url, name, role }]
  return [
    ...settings.index.flatMap((each) =>
      use(isExplicit(each) ? 'explicit' : each.default ? 'default' : 'first', each.url, each.name)
    ),
    ...use('default', settings['index-url']),
    ...settings['extra-index-url'].flatMap((url) => use('first', url)),
    ...settings['find-links'].flatMap((url) => use('links', url))
  ]
}

/** The indexes of a `uv.toml` at any path. None if it does not exist. */
export function uvIndexesIn(file: string): IndexUse[] {
  return uvSettingsIn(file).flatMap(indexUsesOf)
}

/** Whether the files of a folder, or of one above it, can give packages a source. */
export function hasSources(dir: string): boolean {
  return hasOwnSources(dir) || uvSettingsAbove(dir) !== undefined
}

function hasOwnSources(dir: string): boolean {
  return hasSettings(dir, /^\[+tool\.(uv|poetry|pdm)\b/m)
}

/** For a folder without settings, uv uses the indexes of the nearest folder above that has some. */
function uvSettingsAbove(dir: string): string | undefined {
  const parent = dirname(dir)
  if (parent === dir) return undefined
  return hasSettings(parent, /^\[+tool\.uv\b/m) ? parent : uvSettingsAbove(parent)
}

/** Many have a `pyproject.toml` only for their linters, so it needs a `table`. */
function hasSettings(dir: string, table: RegExp): boolean {
  const file = join(dir, 'pyproject.toml')
  return existsSync(join(dir, 'uv.toml')) || (existsSync(file) && table.test(readTextFile(file)))
}

function uvFileOf(folder: string): Array<z.infer<typeof IndexSettings>> {
  return uvSettingsIn(join(folder, 'uv.toml'))
}

function uvSettingsIn(path: string): Array<z.infer<typeof IndexSettings>> {
  const own = UvFile.parse(existsSync(path) ? parseToml(readTextFile(path)) : {})
  return [own, own.pip]
}

function settingsOf(folder: string): Settings {
  const file = join(folder, 'pyproject.toml')
  return Settings.parse(existsSync(file) ? parseToml(readTextFile(file)) : {})
}

/** The root of the uv workspace of which a folder is a member. uv, too, looks no further than the next project above. */
export function workspaceAbove(dir: string): string[] {
  for (let folder = dirname(dir); folder !== dirname(folder); folder = dirname(folder)) {
    if (!existsSync(join(folder, 'pyproject.toml'))) continue
    const { members = [], exclude = [] } = settingsOf(folder).tool.uv.workspace ?? {}
    const matches = (pattern: string): boolean => matchesGlob(dir, join(folder, pattern).replace(/\/$/, ''))
    return members.some(matches) && !exclude.some(matches) ? [folder] : []
  }
  return []
}
