/**
 * The packages that a project's files declare, each with its source. The parsers of all project file formats return
 * these types.
 */
import { allowedIndex, PYTORCH } from '../../../../protocol/fit/indexes.ts'
import { normalName } from '../packages/requirements.ts'
import type { Supplied } from '../packages/supplied.ts'
import type { DependencySelection } from './extras.ts'

/** The package indexes from which a package may come, as URLs. */
export interface Indexes {
  /** The only index from which the package may come. */
  pinned?: string
  /** Indexes that take priority over all others. */
  main?: string[]
  /** Indexes and `--find-links` locations that are searched in addition to the default index. */
  extra?: string[]
  /** Whether the requester has already searched these indexes, and sends what it found with the job. */
  isFetched?: boolean
}

/**
 * How a project uses an index: before PyPI (`first`), instead of PyPI (`default`), only for pinned packages
 * (`explicit`), or as `--find-links` (`links`).
 */
export interface IndexUse {
  url: string
  name?: string
  role: 'first' | 'default' | 'explicit' | 'links'
}

/** Where the requester fetches a package that is in no index. URLs can contain credentials. */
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
  /** Set if the file is one of several in a `--find-links` directory. */
  isLink?: true
}

/** One package. A lock can have several with the same name, for different platforms. */
export interface DeclaredPackage {
  /** Normalised. */
  name: string
  /** Its line in a requirements file, with hashes. Empty if providers cannot install it. */
  line: string
  /** Absent if it comes from the provider's index. Empty if only the exact file or build in its line is acceptable. */
  indexes?: Indexes | undefined
  /** Why providers cannot install it, such as `it comes from a git repository`. */
  problem?: string
  /** The locked SHA-256 of a package that has no wheel. */
  sdistHash?: string | undefined
  origin?: Origin | undefined
  /**
   * Set once it is uploaded with the job. `problem` then applies only to providers that cannot build source packages.
   */
  supplied?: Supplied | undefined
  /** The local folder that is added to the job's archive for this package. */
  sentFrom?: string | undefined
  /** The user's original file or directory, of which `sentFrom` holds a copy. */
  copyOf?: string
  /** Its local folder, as written in the project's file, if it has one. */
  folder?: string
  /** Set if the project configures a source for it, but does not depend on it. */
  isMention?: true
  /** Set if its name is guessed from its repository or folder. The real package name can differ. */
  isGuess?: true
  /** Set if the user requested it, so that it is needed regardless of the program's imports. */
  isRequested?: true
  /** The names of its dependencies, if a lock lists them. */
  needs?: string[]
}

/** The result of parsing one project file. */
export interface ProjectFile {
  packages: DeclaredPackage[]
  /** If true, no version may be replaced. */
  isLocked?: boolean
  /** Whether `packages` includes all transitive dependencies. */
  isComplete?: boolean
  /** If true, providers install exactly these packages, without resolving their dependencies. */
  isExact?: boolean
  /** Whether uv considers the lock out of date. */
  isStale?: boolean
  /** The versions in the user's local environment, keyed by name. */
  preferred?: Record<string, string> | undefined
  indexUses?: IndexUse[]
  /** Messages about what could not be fetched. */
  notes?: string[]
  /** Lines that are not packages: constraints, and PyTorch's indexes. */
  options: string[]
  /** Requirements that override what packages declare for their dependencies, like uv's `override-dependencies`. */
  overrides?: string[]
  /** The PyTorch indexes that are searched for any package, not only for those that are pinned to them. */
  searched?: string[]
  /** How the packages may differ from those that the project's own tool installs, for the job's summary. */
  changes?: string[]
  /** Other files from which some of the packages come. */
  alsoFrom?: string[]
  /** Command-line tools that are not Python packages. */
  programs?: string[]
  /** The selected extras and groups, such as `extra plots`. */
  chosen?: string[]
  /** The Python version that the file asks for. */
  python?: string | undefined
}

export type Reader = (path: string, wanted: DependencySelection) => Promise<ProjectFile>

/** Selects only the main dependencies, without extras or groups. */
export const MAIN_DEPENDENCIES_ONLY: DependencySelection = { extras: [], groups: [], uses: [] }

/** Swarm's Python package, which every job already has. On an index, anybody could own this name. */
export const SWARM_CLIENT_PACKAGE = 'swarm-client'
export const TORCH: RegExp = /^torch(vision|audio)?$/
/** The packages that make up most of a CUDA build of torch. */
export const CUDA_LIBRARY: RegExp = /^(nvidia-(cu|nccl|nv)|cuda-(toolkit|bindings)$|triton$)/

export const FROM_GIT = 'it comes from a git repository'
export const FROM_URL = 'it comes from a URL'

/** Declares a package that comes from a local folder or file. */
export function localPackage(name: string, path: string): DeclaredPackage {
  return { name, line: '', problem: `it comes from ${path}`, folder: path, origin: { path } }
}

/** Declares the project itself, which is uploaded. */
export function projectItself(name: string): DeclaredPackage {
  return { ...localPackage(name, '.'), origin: undefined }
}

/** PyPI and its public mirrors. */
const PYPI =
  /^https?:\/\/((www\.)?pypi\.(python\.)?org|pypi\.(tuna\.tsinghua\.edu\.cn|mirrors\.ustc\.edu\.cn|douban(io)?\.com)|mirrors\.(aliyun\.com|cloud\.tencent\.com|(tuna\.tsinghua|ustc|bfsu)\.edu\.cn))(\/(pypi|web|simple))*\/*$/i

/** Whether an index is PyPI, for which each provider has its own setting. */
export function isPypi(url: string): boolean {
  return PYPI.test(url)
}

/** Public vendor indexes and link pages, and the packages that each offers beyond PyPI. */
const VENDORS: ReadonlyArray<readonly [url: RegExp, packages: RegExp]> = [
  // These pages match no name: their builds are selected by a local version (`+...`) in the requirement.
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

/** Copies the extras and the marker of a requirement line to a package's origin. */
export function withExtrasAndMarkerOf(declared: DeclaredPackage, line: string): DeclaredPackage {
  return { ...declared, origin: declared.origin && { ...declared.origin, ...extrasAndMarker(line) } }
}

/** The constraints among a file's options, without their `-c`. */
export function constraintsAmong(options: readonly string[]): string[] {
  return options.flatMap((line) => (line.startsWith('-c ') ? line.slice(3) : []))
}

/** The normalised name with which a requirement line starts. */
export function requirementName(line: string): string {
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

/** The indexes that apply to a package. Undefined if it comes from the provider's index. */
export function indexesFor(name: string, all: Required<Pick<Indexes, 'main' | 'extra'>>): Indexes | undefined {
  const serves = (url: string): boolean => VENDORS.find(([vendor]) => vendor.test(url))?.[1].test(name) ?? true
  const main = all.main.filter(serves)
  const extra = all.extra.filter(serves)
  return main.length + extra.length > 0 ? { main, extra } : undefined
}

/** The option line that makes providers add an index, if it is one of PyTorch's. Owners allow those by default. */
export function pytorchOptions(url: string | undefined): string[] {
  return url !== undefined && allowedIndex([PYTORCH], url) ? [`--extra-index-url ${url.replace(/\/$/, '')}`] : []
}

/** The hashes of a requirement line or URL, such as `sha256:…`. */
export function hashesIn(line: string): string[] {
  return [...line.matchAll(/(?:--hash[= ]|[#&])(md5|sha\d+)[:=]([0-9a-f]+)/gi)].map(([, kind, hex]) =>
    `${kind}:${hex}`.toLowerCase()
  )
}
