/** The list of all packages of a release, which a mirror has as one text of 50 MB. A package is only read when it is asked for. */
import { nearestName } from '../../core/config/errors.ts'
import { commaList } from '../../core/text/comma-list.ts'
import { PackageError, PackageErrorCode } from './errors.ts'
import { RELEASE } from './release.ts'
import { compareVersions } from './version.ts'

/** One package, as the index describes it. */
export interface IndexedPackage {
  name: string
  version: string
  /** Its file, relative to the mirror's address. */
  path: string
  sizeBytes: number
  sha256: string
  /** What it needs: groups of which each can be met by any of its names. */
  needs: string[][]
}

export class PackageIndex {
  readonly #text: string
  /** Where the description of each package's newest version begins. */
  readonly #places = new Map<string, number>()
  /** The packages that stand for a name which no package has. */
  readonly #providers = new Map<string, string[]>()

  /** @param lists those of the release and of its updates. Of equal versions, the first counts. */
  constructor(lists: readonly string[]) {
    const text = lists.join('\n\n')
    this.#text = text
    const versionAt = (start: number): string => field(this.#partAt(start), 'Version')
    for (const { index, 1: name = '' } of text.matchAll(/^Package: (\S+)$/gm)) {
      const known = this.#places.get(name)
      if (known === undefined || compareVersions(versionAt(index), versionAt(known)) > 0) this.#places.set(name, index)
    }
    for (const { index, 1: provided = '' } of text.matchAll(/^Provides: (.+)$/gm)) {
      const provider = this.#nameAt(index)
      // What an older version provides does not count.
      if (this.#places.get(provider) !== text.lastIndexOf(`Package: ${provider}\n`, index)) continue
      for (const [name = ''] of groupsOf(provided))
        this.#providers.set(name, [...(this.#providers.get(name) ?? []), provider])
    }
  }

  find(name: string): IndexedPackage | undefined {
    const start = this.#places.get(name)
    if (start === undefined) return undefined
    const part = this.#partAt(start)
    return {
      name,
      version: field(part, 'Version'),
      path: field(part, 'Filename'),
      sizeBytes: Number(field(part, 'Size')),
      sha256: field(part, 'SHA256'),
      needs: [...groupsOf(field(part, 'Pre-Depends')), ...groupsOf(field(part, 'Depends'))]
    }
  }

  /** The packages that stand for this name. */
  providersOf(name: string): readonly string[] {
    return this.#providers.get(name) ?? []
  }

  /** The packages without which no system works. */
  get essential(): string[] {
    return [...this.#text.matchAll(/^Essential: yes$/gm)].map(({ index }) => this.#nameAt(index))
  }

  /** The name of a package that somebody may have meant. */
  nearest(name: string): string | undefined {
    // Nobody mistypes the first letter and the length.
    const alike = [...this.#places.keys()].filter(
      (other) => other[0] === name[0] && Math.abs(other.length - name.length) <= 3
    )
    return nearestName(name, alike)
  }

  #partAt(start: number): string {
    const end = this.#text.indexOf('\n\n', start)
    return this.#text.slice(start, end === -1 ? undefined : end)
  }

  /** The package to whose description a place belongs. */
  #nameAt(place: number): string {
    return field(this.#text.slice(this.#text.lastIndexOf('\n\n', place) + 1, place), 'Package')
  }
}

/** Fields stand at the beginning of a line. */
function field(part: string, name: string): string {
  return new RegExp(`^${name}: (.*)$`, 'm').exec(part)?.[1] ?? ''
}

/** `libc6 (>= 2.36), awk | mawk:any` → `[['libc6'], ['awk', 'mawk']]` */
function groupsOf(text: string): string[][] {
  return text
    .split(',')
    .map((group) => group.split('|').flatMap((one) => /^\s*([a-z0-9][a-z0-9+.-]*)/.exec(one)?.[1] ?? []))
    .filter((group) => group.length > 0)
}

/**
 * Finds out what has to be fetched so that packages work: they themselves, and what they need beyond every system.
 * @throws PackageError for a name that the release does not have, with the nearest that it has
 */
export function closureOf(index: PackageIndex, names: readonly string[]): IndexedPackage[] {
  const asked = names.map((name) => {
    const found = index.find(name)
    if (found === undefined) throw unknown(index, name)
    return found
  })
  return [...withNeeds(index, asked).values()].sort((a, b) => (a.name < b.name ? -1 : 1))
}

/** The packages, and what they need and a system may lack. */
function withNeeds(index: PackageIndex, asked: readonly IndexedPackage[]): Map<string, IndexedPackage> {
  // What the essential packages need differs between releases: Debian 13 has no libgcrypt20. Providers report their C library.
  const everywhere = new Set([...index.essential, 'libc6'])
  const found = new Map(asked.map((one) => [one.name, one]))
  // A map also gives what is added while it is read.
  for (const { needs } of found.values())
    for (const group of needs) {
      const choices = [...group, ...group.flatMap((name) => index.providersOf(name))]
      if (choices.some((name) => found.has(name) || everywhere.has(name))) continue
      const chosen = choices.map((name) => index.find(name)).find((one) => one !== undefined)
      if (chosen !== undefined) found.set(chosen.name, chosen)
    }
  return found
}

function unknown(index: PackageIndex, name: string): PackageError {
  const providers = index.providersOf(name).slice(0, 3)
  const nearest = providers.length > 0 ? providers : commaList(index.nearest(name) ?? '')
  const hint =
    nearest.length === 0
      ? 'search for it at https://packages.debian.org'
      : `did you mean ${nearest.map((other) => `--apt ${other}`).join(' or ')}?`
  return new PackageError(PackageErrorCode.unknown, `${RELEASE.title} has no package '${name}': ${hint}`)
}
