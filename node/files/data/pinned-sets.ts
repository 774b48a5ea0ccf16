/**
 * Pins local datasets by digest, so that later jobs either get exactly the submitted files or fail.
 */
import type { Digest } from '../../../protocol/messages/messages.ts'
import { contentDigestOf } from '../blob/manifest.ts'
import { PinnedListings } from '../buckets/pinned-listings.ts'
import { DataError, DataErrorCode } from './errors.ts'
import type { InPlaceSet } from './in-place.ts'
import type { DataLibrary } from './library.ts'

export class PinnedSets {
  readonly #library: DataLibrary
  readonly #listings: PinnedListings

  constructor(library: DataLibrary, dir: string) {
    this.#library = library
    this.#listings = new PinnedListings(dir)
  }

  /**
   * Pins the current files and returns the digest of their names and contents.
   * @param isResult whether it is a job's result, see `scan`
   * @throws DataError
   */
  async pin(root: string, isResult?: boolean, except?: readonly string[]): Promise<Digest> {
    const { sealed } = await this.#library.hash(root, isResult, except)
    return await this.#listings.add(sealed)
  }

  /** Like `open`, but a change is noticed only when its chunk is read. Undefined if the manifest is gone. */
  async openUnchecked(root: string, digest: Digest): Promise<InPlaceSet | undefined> {
    const pinned = await this.#listings.get(digest)
    return pinned && (await this.#library.openFromManifest(root, pinned))
  }

  /** Opens the pinned files, ignoring any added since. @throws DataError changed, which names the file */
  async open(root: string, digest: Digest, isResult?: boolean, except?: readonly string[]): Promise<InPlaceSet> {
    const pinned = await this.#listings.get(digest)
    if (pinned !== undefined) {
      const file = await this.#library.firstChanged(root, pinned)
      if (file !== undefined) throw changedError(file)
      return await this.#library.openFromManifest(root, pinned)
    }
    // The manifest may have been evicted, or never stored.
    const set = await this.#library.hash(root, isResult, except)
    if (contentDigestOf(set.sealed) !== digest) throw changedError(root)
    return set
  }
}

function changedError(path: string): DataError {
  return new DataError(
    DataErrorCode.changed,
    `${path} was changed or removed after the submission: restore it if you want the same data, then run the command again`
  )
}
