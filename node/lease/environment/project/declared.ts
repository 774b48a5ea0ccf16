/** The packages that a project's files declare, each with its source. All readers of such files return this form. */
import { allowedIndex, PYTORCH } from '../../../../protocol/fit/indexes.ts'
import { normalName } from '../packages/requirements.ts'
import type { Supplied } from '../packages/supplied.ts'
import type { Wanted } from './extras.ts'

/** The indexes from which a package may come. See `Source` for their meaning. */
export interface Indexes {
  pinned?: string
  main?: string[]
  extra?: string[]
  isFetched?: boolean
}

/** How a project uses an index: before PyPI, in its place, for pinned packages alone, or as `--find-links`. */
export interface IndexUse {
  url: string
  name?: string
  role: 'first' | 'default' | 'explicit' | 'links'
}

/** Where the requester gets a package that is in no index. Addresses can hold credentials. */
export interface Origin {
  git?: string | undefined
  ref?: string | undefined
  url?: string | undefined
  path?: string | undefined
  subdirectory?: string | undefined
  /** Such as `sha256:…`. */
  hashes?: string[] | undefined
  extras?: string[] | undefined
  marker?: string | undefined
  /** The file is one of several in a directory of `--find-links`. */
  isLink?: true
}

/** One package. A lock can have several of a name, for different machines. */
export interface Declared {
  /** Normalised. */
  name: string
  /** Its line in a requirements file, with hashes. Empty if providers cannot install it. */
  line: string
  /** Absent if it comes from the provider's index. Empty if only the file or build of its line will do. */
  indexes?: Indexes | undefined
  /** Why providers cannot install it, such as `it comes from a git repository`. */
  problem?: string
  /** The locked SHA-256 of a package that has no wheel. */
  sdistHash?: string | undefined
  origin?: Origin | undefined
  /** Set once it comes with the job. Its `problem` then holds only for providers that cannot build. */
  supplied?: Supplied | undefined
  /** The folder of this machine that is added to the job's archive for it. */
  sentFrom?: string | undefined
  /** The user's own file or directory that is in `sentFrom`. */
  copyOf?: string
  /** Its folder as the project's file names it, if it has one. */
  folder?: string
  /** Set if the project names its source, but does not depend on it. */
  isMention?: true
  /** Set if its name is only that of its repository or folder. The package itself can have any other. */
  isGuess?: true
  /** Set if the user asked for it, so that it is needed whatever the program imports. */
  isRequested?: true
  /** The names of its dependencies, if a lock says them. */
  needs?: string[]
}

/** What a reader of one kind of file returns. */
export interface ProjectFile {
  packages: Declared[]
  /** No version may be replaced. */
  isLocked?: boolean
  /** All dependencies of the packages are among them. */
  isComplete?: boolean
  /** Providers install these packages alone, without looking at their dependencies. */
  isExact?: boolean
  /** uv would write the lock again. */
  isStale?: boolean
  /** The versions in the user's local environment, by name. */
  preferred?: Record<string, string> | undefined
  indexUses?: IndexUse[]
  /** What could not be fetched. */
  notes?: string[]
  /** Lines that are no packages: constraints, and PyTorch's indexes. */
  options: string[]
  /** Lines that replace what packages ask of their dependencies, as `override-dependencies` of uv. */
  overrides?: string[]
  /** Indexes of PyTorch that any package may come from, and not only those that are pinned to them. */
  searched?: string[]
  /** How the packages may differ from those that the project's own tool installs, for the job's summary. */
  changes?: string[]
  /** Other files from which some of the packages come. */
  alsoFrom?: string[]
  /** Programs that are no Python packages. */
  programs?: string[]
  /** The extras and groups that are taken, like `extra plots`. */
  chosen?: string[]
  python?: string | undefined
}

export type Reader = (path: string, wanted: Wanted) => Promise<ProjectFile>

/** Asks a reader for the main dependencies alone. */
export const NO_SETS: Wanted = { extras: [], groups: [], uses: [] }

/** Every job has the Python package of Swarm. On an index, the name may be anybody's. */
export const OWN_PACKAGE = 'swarm-client'
export const TORCH: RegExp = /^torch(vision|audio)?$/

export const FROM_GIT = 'it comes from a git repository'
export const FROM_URL = 'it comes from a URL'

/** A package in a folder or file of this machine. */
export function local(name: string, path: string): Declared {
  return { name, line: '', problem: `it comes from ${path}`, folder: path, origin: { path } }
}

/** The project itself, which is uploaded. */
export function itself(name: string): Declared {
  return { ...local(name, '.'), origin: undefined }
}

/** PyPI and its public mirrors. */
const PYPI =
  /^https?:\/\/((www\.)?pypi\.(python\.)?org|pypi\.(tuna\.tsinghua\.edu\.cn|mirrors\.ustc\.edu\.cn|douban(io)?\.com)|mirrors\.(aliyun\.com|cloud\.tencent\.com|(tuna\.tsinghua|ustc|bfsu)\.edu\.cn))(\/(pypi|web|simple))*\/*$/i

/** Whether an index is PyPI, for which each provider has its own setting. */
export function isPypi(url: string): boolean {
  return PYPI.test(url)
}

/** Public indexes and pages of vendors, and the packages that they add to PyPI. */
const VENDORS: ReadonlyArray<readonly [url: RegExp, packages: RegExp]> = [
  // Lines name the builds of these pages with a `+`.
  [/^https:\/\/download\.pytorch\.org\/(.*\.html|whl\/?(torch\w*\/?)?)$/, /^$/],
  [
    /^https:\/\/download\.pytorch\.org\//,
    /^(torch(vision|audio|ao|codec|tune|rec)?|(pytorch-)?triton.*|xformers|fbgemm.*)$/
  ],
  [/^https:\/\/pypi\.(ngc\.)?nvidia\.com(\/|$)/, /^(nv|tensorrt|cu[a-z]*$)|-(cu|cuda)\d+$/],
  [/^https:\/\/storage\.googleapis\.com\/(jax|libtpu)-releases\//, /^libtpu/],
  [/^https:\/\/(data\.pyg\.org|pytorch-geometric\.com)\//, /^(torch-(scatter|sparse|cluster|spline-conv)|pyg-lib)$/]
]

export function isVendor(url: string): boolean {
  return VENDORS.some(([vendor]) => vendor.test(url))
}

/** Gives a package with an origin the extras and the marker of its requirement line. */
export function askedAs(declared: Declared, line: string): Declared {
  return { ...declared, origin: declared.origin && { ...declared.origin, ...extrasAndMarker(line) } }
}

/** The constraints among a file's options, without their `-c`. */
export function constraintsAmong(options: readonly string[]): string[] {
  return options.flatMap((line) => (line.startsWith('-c ') ? line.slice(3) : []))
}

/** The normalised name with which a requirement line starts. */
export function nameIn(line: string): string {
  return normalName(/^[\w.-]*/.exec(line)?.[0] ?? '')
}

export function extrasAndMarker(line: string): Pick<Origin, 'extras' | 'marker'> {
  const [bare = '', marker] = line.replace(/\s+--hash.*/, '').split(line.includes('://') ? /\s;|;\s/ : ';')
  const extras = /\[([\w\s,.-]+)\]/
    .exec(bare)?.[1]
    ?.split(',')
    .map((each) => each.trim())
  return { extras, marker: marker?.trim() }
}

/** The indexes that count for a package. Undefined if it comes from the provider's index. */
export function indexesFor(name: string, all: Required<Pick<Indexes, 'main' | 'extra'>>): Indexes | undefined {
  const serves = (url: string): boolean => VENDORS.find(([vendor]) => vendor.test(url))?.[1].test(name) ?? true
  const main = all.main.filter(serves)
  const extra = all.extra.filter(serves)
  return main.length + extra.length > 0 ? { main, extra } : undefined
}

/** The line that makes providers add an index, if it is one of PyTorch's. Owners allow those by default. */
export function pytorchOptions(url: string | undefined): string[] {
  return url !== undefined && allowedIndex([PYTORCH], url) ? [`--extra-index-url ${url.replace(/\/$/, '')}`] : []
}

/** The hashes of a requirement line or URL, such as `sha256:…`. */
export function hashesIn(line: string): string[] {
  return [...line.matchAll(/(?:--hash[= ]|[#&])(md5|sha\d+)[:=]([0-9a-f]+)/gi)].map(([, kind, hex]) =>
    `${kind}:${hex}`.toLowerCase()
  )
}
