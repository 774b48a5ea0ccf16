/** A Debian release's `Packages` index. It has 50 MB, so a package's stanza is parsed only on demand. */
import { nearestName } from '../../core/config/errors.ts'
import { commaList } from '../../core/text/comma-list.ts'
import { PackageError, PackageErrorCode } from './errors.ts'
import { RELEASE } from './release.ts'
import { compareVersions } from './version.ts'

/** One package, as the index describes it. */
export interface IndexedPackage {
  name: string
  version: string
  /** The path of its `.deb` file, relative to the mirror's URL. */
  path: string
  sizeBytes: number
  sha256: string
  /** `Pre-Depends` and `Depends`. Each dependency is a list of alternatives. */
  needs: string[][]
}

export class PackageIndex {
  readonly #text: string
  /** The offset of the stanza of each package's newest version. */
  readonly #offsets = new Map<string, number>()
  /** For each virtual package, the packages that list it in `Provides`. */
  readonly #virtualPackageProviders = new Map<string, string[]>()

  /** @param lists the indexes of the release and of its updates. Among equal versions, the first wins. */
  constructor(lists: readonly string[]) {
    const text = lists.join('\n\n')
    this.#text = text
    const versionAt = (start: number): string => field(this.#stanzaAt(start), 'Version')
    for (const { index, 1: name = '' } of text.matchAll(/^Package: (\S+)$/gm)) {
      const previousOffset = this.#offsets.get(name)
      if (previousOffset === undefined || compareVersions(versionAt(index), versionAt(previousOffset)) > 0)
        this.#offsets.set(name, index)
    }
    for (const { index, 1: provided = '' } of text.matchAll(/^Provides: (.+)$/gm)) {
      const provider = this.#nameAt(index)
      // Ignore the `Provides` of older versions.
      if (this.#offsets.get(provider) !== text.lastIndexOf(`Package: ${provider}\n`, index)) continue
      for (const [name = ''] of parseRelations(provided))
        this.#virtualPackageProviders.set(name, [...(this.#virtualPackageProviders.get(name) ?? []), provider])
    }
  }

  find(name: string): IndexedPackage | undefined {
    const start = this.#offsets.get(name)
    if (start === undefined) return undefined
    const stanza = this.#stanzaAt(start)
    return {
      name,
      version: field(stanza, 'Version'),
      path: field(stanza, 'Filename'),
      sizeBytes: Number(field(stanza, 'Size')),
      sha256: field(stanza, 'SHA256'),
      needs: [...parseRelations(field(stanza, 'Pre-Depends')), ...parseRelations(field(stanza, 'Depends'))]
    }
  }

  /** The packages that list this name in `Provides`. */
  providersOf(name: string): readonly string[] {
    return this.#virtualPackageProviders.get(name) ?? []
  }

  /** The packages marked `Essential`, which every Debian system has. */
  get essential(): string[] {
    return [...this.#text.matchAll(/^Essential: yes$/gm)].map(({ index }) => this.#nameAt(index))
  }

  /** The most similar package name, to suggest after a typo. */
  nearest(name: string): string | undefined {
    // To save time, assume that a typo keeps the first letter and roughly the length.
    const similar = [...this.#offsets.keys()].filter(
      (other) => other[0] === name[0] && Math.abs(other.length - name.length) <= 3
    )
    return nearestName(name, similar)
  }

  #stanzaAt(start: number): string {
    const end = this.#text.indexOf('\n\n', start)
    return this.#text.slice(start, end === -1 ? undefined : end)
  }

  /** The name of the package whose stanza contains this offset. */
  #nameAt(offset: number): string {
    return field(this.#text.slice(this.#text.lastIndexOf('\n\n', offset) + 1, offset), 'Package')
  }
}

/** The value of a single-line field, or an empty string. */
function field(stanza: string, name: string): string {
  return new RegExp(`^${name}: (.*)$`, 'm').exec(stanza)?.[1] ?? ''
}

/** `libc6 (>= 2.36), awk | mawk:any` → `[['libc6'], ['awk', 'mawk']]` */
function parseRelations(text: string): string[][] {
  return text
    .split(',')
    .map((group) => group.split('|').flatMap((one) => /^\s*([a-z0-9][a-z0-9+.-]*)/.exec(one)?.[1] ?? []))
    .filter((group) => group.length > 0)
}

/**
 * The packages to download: the requested ones, and their transitive dependencies that a system may lack.
 * @throws PackageError for a name that the release does not have, with a suggestion
 */
export function closureOf(index: PackageIndex, names: readonly string[]): IndexedPackage[] {
  const requested = names.map((name) => {
    const found = index.find(name)
    if (found === undefined) throw unknownPackageError(index, name)
    return found
  })
  return [...withDependencies(index, requested).values()].sort((a, b) => (a.name < b.name ? -1 : 1))
}

/** Adds transitive dependencies, except for the essential packages and the C library. */
function withDependencies(index: PackageIndex, requested: readonly IndexedPackage[]): Map<string, IndexedPackage> {
  // The dependencies of essential packages differ between releases (Debian 13 has no libgcrypt20), so they do not count
  // as installed. libc6 does count, because providers report their libc version, which is checked separately.
  const preinstalled = new Set([...index.essential, 'libc6'])
  const found = new Map(requested.map((one) => [one.name, one]))
  // Iterating over a Map also visits the entries that are added meanwhile.
  for (const { needs } of found.values())
    for (const alternatives of needs) {
      const choices = [...alternatives, ...alternatives.flatMap((name) => index.providersOf(name))]
      if (choices.some((name) => found.has(name) || preinstalled.has(name))) continue
      const chosen = choices.map((name) => index.find(name)).find((one) => one !== undefined)
      if (chosen !== undefined) found.set(chosen.name, chosen)
    }
  return found
}

function unknownPackageError(index: PackageIndex, name: string): PackageError {
  const providers = index.providersOf(name).slice(0, 3)
  const nearest = providers.length > 0 ? providers : commaList(index.nearest(name) ?? '')
  const hint =
    nearest.length === 0
      ? 'search for it at https://packages.debian.org'
      : `did you mean ${nearest.map((other) => `--apt ${other}`).join(' or ')}?`
  return new PackageError(PackageErrorCode.unknown, `${RELEASE.title} has no package '${name}': ${hint}`)
}
