/** Reads the sources and indexes that uv, Poetry and PDM keep in `pyproject.toml`. */
import { existsSync, globSync } from 'node:fs'
import { dirname, join, matchesGlob, relative } from 'node:path'
import { TomlError } from 'smol-toml'
import * as z from 'zod'
import { peekText, readTextFile } from '../../../core/disk/text-file.ts'
import { requirementsError } from '../errors.ts'
import { normalName } from '../packages/requirements.ts'
import {
  withExtrasAndMarkerOf,
  type DeclaredPackage,
  FROM_GIT,
  FROM_URL,
  hashesIn,
  indexesFor,
  type IndexUse,
  isPypi,
  localPackage,
  pytorchOptions,
  TORCH
} from './declared.ts'
import { evaluateMarker, PLATFORMS } from './platforms.ts'
import { hasAnyKey, parseToml } from '../toml.ts'

const Index = z.looseObject({
  name: z.string().default(''),
  url: z.string().default('https://pypi.org/simple'),
  default: z.boolean().default(false),
  explicit: z.boolean().default(false),
  priority: z.string().default('primary'),
  secondary: z.boolean().default(false)
})
/** The source of one package, in uv's or Poetry's format. */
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
      z.preprocess((input) => [input].flat(), z.array(PackageSource))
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

const RESOLVER_SETTING = /^(exclude-newer|resolution|prerelease|fork-strategy|dependency-metadata)/
const BUILD_SETTING = /^(no-binary|no-build-isolation|config-settings|extra-build-|build-constraint)/

/** The sources of a project, with those that it inherits from its workspace. */
export class Sources {
  /** Lines that add PyTorch's indexes. */
  readonly options: string[] = []
  /** The PyTorch indexes that are searched for every package. */
  readonly searched: string[] = []
  /** uv settings that make it resolve different versions than providers would. */
  readonly resolverSettings = new Set<string>()
  /** Notes about ignored settings, for the job's summary. */
  readonly changes = new Set<string>()
  readonly indexUses: IndexUse[] = []
  readonly #byName = new Map<string, PackageSource[]>()
  readonly #urls = new Map<string, string>()
  readonly #members = new Map<string, string>()
  /** The indexes for packages that do not specify one. */
  readonly #sharedIndexes = { main: [] as string[], extra: [] as string[] }

  constructor(dir: string) {
    const folders = [...workspaceAbove(dir), dir]
    const ancestorDir = folders.some(hasOwnSources) ? undefined : uvSettingsAbove(dir)
    if (ancestorDir !== undefined) {
      const { uv } = settingsOf(ancestorDir).tool
      for (const settings of [uv, uv.pip, ...uvFileOf(ancestorDir)]) this.#addIndexes(settings)
    }
    for (const folder of folders) {
      const { uv, poetry, pdm } = settingsOf(folder).tool
      for (const [name, sources] of Object.entries(uv.sources)) {
        const rebased = sources.map((each) => ({ ...each, path: each.path && join(relative(dir, folder), each.path) }))
        this.#byName.set(normalName(name), rebased)
      }
      for (const file of globSync(uv.workspace?.members.map((each) => `${each}/pyproject.toml`) ?? [], {
        cwd: folder
      })) {
        const member = join(folder, dirname(file))
        this.#members.set(normalName(settingsOf(member).project?.name ?? ''), relative(dir, member) || '.')
      }
      // A primary Poetry source disables PyPI, unless PyPI is listed too.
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
   * Attaches the configured source to a package. Returns several entries if the source differs by platform.
   * @param chosen the installed extras and groups, such as `extra cpu`
   * @param inlineSource a source given inline on the dependency, as in Poetry
   */
  place(declared: DeclaredPackage, chosen: readonly string[], inlineSource?: PackageSource): DeclaredPackage[] {
    const { name, line } = declared
    if (declared.problem !== undefined) return [declared]
    const applicable = [
      ...(inlineSource === undefined ? [] : [inlineSource]),
      ...(this.#byName.get(name) ?? [])
    ].filter(
      ({ marker, extra, group }) =>
        (marker === undefined || PLATFORMS.some((platform) => evaluateMarker(marker, platform))) &&
        (extra === undefined || chosen.includes(`extra ${extra}`)) &&
        (group === undefined || chosen.includes(`group ${group}`))
    )
    const nonIndexEntries = applicable.flatMap((source) => {
      const found = this.#fromNonIndexSource(name, source)
      const [withoutMarker, lineMarker] = line.replace(/\s+--hash.*/, '').split(';')
      const markers = [lineMarker, source.marker].flatMap((each) => (each === undefined ? [] : `(${each.trim()})`))
      return found === undefined
        ? []
        : withExtrasAndMarkerOf(found, markers.length === 0 ? line : `${withoutMarker};${markers.join(' and ')}`)
    })
    if (nonIndexEntries.length > 0)
      return applicable.every(({ marker }) => marker !== undefined) ? nonIndexEntries : nonIndexEntries.slice(0, 1)
    // Pin torch to its index. Otherwise providers take the newest version across all indexes, which could be PyPI's.
    const [torch] = TORCH.test(name) ? this.searched : []
    const fallbackIndexes = torch === undefined ? declared.indexes : { pinned: torch }
    const unpinnedIndexes = indexesFor(name, this.#sharedIndexes) ?? fallbackIndexes
    const pinned = applicable.flatMap(({ index, source, marker }) => {
      const indexName = index ?? source
      if (indexName === undefined) return []
      const url = this.#urls.get(indexName.toLowerCase()) ?? indexName
      this.options.push(...pytorchOptions(url))
      const indexes = isPypi(url) || url.toLowerCase() === 'pypi' ? declared.indexes : { pinned: url }
      return [{ name, line: marker === undefined || line.includes(';') ? line : `${line} ; ${marker}`, indexes }]
    })
    const isPinnedOnAllPlatforms = pinned.some((each) => each.line === line)
    return [...pinned, ...(isPinnedOnAllPlatforms ? [] : [{ ...declared, indexes: unpinnedIndexes }])]
  }

  /** Updates a package that was locked from PyPI, if the project has since given it another source. */
  replace(locked: DeclaredPackage, chosen: readonly string[]): DeclaredPackage[] {
    const hasUnconditionalSource = this.#byName.get(locked.name)?.some(({ marker }) => marker === undefined) === true
    if (!hasUnconditionalSource || locked.indexes !== undefined || locked.problem !== undefined) return [locked]
    const [withSource] = this.place({ ...locked, line: locked.line.replace(/ --hash.*/, '') }, chosen)
    return withSource?.problem === undefined && withSource?.indexes?.pinned === undefined
      ? [locked]
      : [{ ...locked, ...withSource }]
  }

  /**
   * Returns the packages whose source providers cannot install from. No index may serve them as transitive dependencies
   * either.
   */
  nonIndexPackages(chosen: readonly string[]): DeclaredPackage[] {
    return [...this.#byName.keys(), ...this.#members.keys()]
      .flatMap((name) => this.place({ name, line: name }, chosen, {}))
      .filter(({ problem }) => problem !== undefined)
      .map((each) => ({ ...each, isMention: true }))
  }

  #fromNonIndexSource(name: string, source: PackageSource): DeclaredPackage | undefined {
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
    if (folder !== undefined) return localPackage(name, folder)
    return workspace ? { name, line: '', problem: 'it is a member of the workspace' } : undefined
  }

  #addIndexes(settings: z.infer<typeof IndexSettings>): void {
    const add = (kind: 'main' | 'extra', url: string): void => {
      this.options.push(...pytorchOptions(url))
      if (pytorchOptions(url).length > 0) this.searched.push(url)
      else if (!isPypi(url)) this.#sharedIndexes[kind].push(url)
    }
    this.indexUses.push(...indexUsesOf(settings))
    for (const index of settings.index) {
      const { name, url, priority, secondary } = index
      this.#urls.set(name.toLowerCase(), url)
      // Poetry uses a supplemental source only for packages that PyPI lacks. Such a package fails to install with an
      // error that names it.
      if (isExplicit(index)) continue
      add(secondary || priority === 'secondary' ? 'extra' : 'main', url)
    }
    // uv takes a package from the first index that has it, and searches the default index last.
    for (const url of [settings['index-url'] ?? [], settings['extra-index-url']].flat()) add('main', url)
    for (const url of settings['find-links']) add('extra', url)
    for (const key of Object.keys(settings)) {
      if (RESOLVER_SETTING.test(key) && settings[key] !== 'highest') this.resolverSettings.add(key)
      if (BUILD_SETTING.test(key)) this.changes.add(`packages are built without uv's ${key}`)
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

/** Returns the indexes in a `uv.toml`, or an empty list if the file does not exist. */
export function uvIndexesIn(file: string): IndexUse[] {
  return uvSettingsIn(file).flatMap(indexUsesOf)
}

/** Whether settings in this directory or an ancestor can set package sources. */
export function hasSources(dir: string): boolean {
  return hasOwnSources(dir) || uvSettingsAbove(dir) !== undefined
}

function hasOwnSources(dir: string): boolean {
  return hasSettings(dir, ['uv', 'poetry', 'pdm'])
}

/** For a directory without settings, uv uses the indexes of the nearest ancestor that has settings. */
function uvSettingsAbove(dir: string): string | undefined {
  const parent = dirname(dir)
  if (parent === dir) return undefined
  return hasSettings(parent, ['uv']) ? parent : uvSettingsAbove(parent)
}

/** A `pyproject.toml` counts only if it has settings of one of `tools`, since many projects have one just for linter settings. */
function hasSettings(dir: string, tools: readonly string[]): boolean {
  if (existsSync(join(dir, 'uv.toml'))) return true
  const file = join(dir, 'pyproject.toml')
  // A file that names none of these tools need not be valid. It may be somebody else's, in a parent directory.
  const text = peekText(file)
  return (
    tools.some((tool) => text.includes(tool)) &&
    hasAnyKey(
      readToml(file),
      tools.map((tool) => `tool.${tool}`)
    )
  )
}

/** A missing file is empty. An invalid one is refused, since it may name a private index. @throws LayerError */
function readToml(file: string): unknown {
  try {
    return existsSync(file) ? parseToml(readTextFile(file)) : {}
  } catch (cause) {
    if (!(cause instanceof TomlError)) throw cause
    throw requirementsError(`${file}: line ${cause.line} is not valid TOML; correct it`, cause)
  }
}

function uvFileOf(folder: string): Array<z.infer<typeof IndexSettings>> {
  return uvSettingsIn(join(folder, 'uv.toml'))
}

function uvSettingsIn(path: string): Array<z.infer<typeof IndexSettings>> {
  const settings = UvFile.parse(readToml(path))
  return [settings, settings.pip]
}

function settingsOf(folder: string): Settings {
  return Settings.parse(readToml(join(folder, 'pyproject.toml')))
}

/**
 * Returns the root of the uv workspace that contains a directory, as a list of zero or one. Like uv, stops at the
 * nearest parent project.
 */
export function workspaceAbove(dir: string): string[] {
  for (let folder = dirname(dir); folder !== dirname(folder); folder = dirname(folder)) {
    if (!existsSync(join(folder, 'pyproject.toml'))) continue
    const { members = [], exclude = [] } = settingsOf(folder).tool.uv.workspace ?? {}
    const matches = (pattern: string): boolean => matchesGlob(dir, join(folder, pattern).replace(/\/$/, ''))
    return members.some(matches) && !exclude.some(matches) ? [folder] : []
  }
  return []
}
