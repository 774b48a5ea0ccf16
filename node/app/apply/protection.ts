/** The paths that a result may never write, whatever the user answers. No IO. */
import { basename, dirname } from 'node:path'
import { MARKER_FILE } from '../../core/state/node-files.ts'
import { VENV_MARKER_FILE } from '../../files/archive/ignore-rules.ts'
import { RESULTS_FOLDER } from '../../files/ignored-results.ts'
import { isWithin } from '../../machine/privileged/host/within.ts'
import { parentsOf } from '../../files/tree/disk.ts'

export type ProtectedReason = 'git' | 'virtualenv' | 'swarm' | 'home-hidden' | 'home-library' | 'search-path'

/** The names by which a directory is recognized, whatever it is called. It needs all names of one row. */
const MARKED_FOLDERS: ReadonlyArray<[ProtectedReason, string[]]> = [
  ['git', ['HEAD', 'objects']],
  ['git', ['HEAD', 'commondir']],
  ['virtualenv', [VENV_MARKER_FILE]],
  ['virtualenv', ['conda-meta']],
  ['swarm', [MARKER_FILE]]
]

export const MARKERS: readonly string[] = [...new Set(MARKED_FOLDERS.flatMap(([, names]) => names))]

const PROTECTED_NAMES: ReadonlyMap<string, ProtectedReason> = new Map([
  ['.git', 'git'],
  // Its short name on FAT and NTFS.
  ['git~1', 'git'],
  ['.venv', 'virtualenv'],
  [VENV_MARKER_FILE, 'virtualenv'],
  ['conda-meta', 'virtualenv'],
  ['site-packages', 'virtualenv'],
  [RESULTS_FOLDER, 'swarm'],
  ['.swarmignore', 'swarm']
])

/** All paths are real. */
export interface Surroundings {
  project: string
  home: string
  /** The directories on PATH. */
  searchPath: readonly string[]
  /** Swarm's code, data and results. */
  swarmFolders: readonly string[]
  /** The `MARKERS` that exist here, or that the result would create. */
  markers: readonly string[]
}

/**
 * One spelling for all that some file system takes for the same path. macOS ignores case, the encoding of accents and
 * some invisible characters, and FAT ignores dots and spaces at the end of a name.
 */
export function fold(path: string): string {
  if (!/[^ -~]|[. ](?:\/|$)/.test(path)) return path.toLowerCase()
  return path
    .normalize('NFKC')
    .replaceAll(/\p{Cf}/gu, '')
    .toUpperCase()
    .toLowerCase()
    .replaceAll(/(?<=[^/. ])[. ]+(?=\/|$)/g, '')
}

export class Protection {
  readonly #project: string
  readonly #home: string
  readonly #searchPath: string[]
  readonly #swarmFolders: string[]
  readonly #markers: Set<string>
  /** The files of a result share most of their parents. */
  readonly #reasons = new Map<string, ProtectedReason | undefined>()

  constructor({ project, home, searchPath, swarmFolders, markers }: Surroundings) {
    this.#project = fold(project)
    this.#home = fold(home)
    this.#searchPath = searchPath.map(fold)
    // A project may be Swarm's own clone, or lie in its `--output`.
    this.#swarmFolders = swarmFolders.map(fold).filter((folder) => !this.#holdsProject(folder))
    this.#markers = new Set(markers.map(fold))
  }

  reasonFor(realPath: string): ProtectedReason | undefined {
    const path = fold(realPath)
    const steps = [...parentsOf(path), path]
    if (this.#swarmFolders.some((folder) => steps.includes(folder))) return 'swarm'
    for (const step of steps) {
      if (!this.#reasons.has(step)) this.#reasons.set(step, this.#reasonForStep(step))
      const reason = this.#reasons.get(step)
      if (reason !== undefined) return reason
    }
    const isSearched = (folder: string): boolean =>
      dirname(path) === folder || (steps.includes(folder) && !this.#holdsProject(folder))
    return this.#searchPath.some(isSearched) ? 'search-path' : undefined
  }

  /** A link above a protected directory that does not exist yet would decide what is in it. */
  reasonForLink(realPath: string): ProtectedReason | undefined {
    const isBelowLink = (folder: string): boolean => isWithin(folder, fold(realPath))
    if (this.#swarmFolders.some(isBelowLink)) return 'swarm'
    return this.#searchPath.some(isBelowLink) ? 'search-path' : undefined
  }

  #reasonForStep(step: string): ProtectedReason | undefined {
    const name = basename(step)
    // The user chose where her project lies, such as in ~/Library/CloudStorage.
    if (step !== this.#project && this.#holdsProject(step)) return undefined
    if (dirname(step) === this.#home && name.startsWith('.')) return 'home-hidden'
    if (dirname(step) === this.#home && name === 'library') return 'home-library'
    if (step === this.#project) return undefined
    const prefix = step === '/' ? step : `${step}/`
    const has = (marker: string): boolean => this.#markers.has(`${prefix}${marker.toLowerCase()}`)
    return PROTECTED_NAMES.get(name) ?? MARKED_FOLDERS.find(([, markers]) => markers.every(has))?.[0]
  }

  #holdsProject(folder: string): boolean {
    return isWithin(this.#project, folder)
  }
}
