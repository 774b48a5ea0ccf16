/**
 * Pins local datasets by digest, so that later jobs either get exactly the submitted files or fail.
 */
import type { Digest } from '../../../protocol/messages/messages.ts'
import { omitUndefined } from '../../core/given.ts'
import { chunkBytesFor, contentDigestOf, encodeBlobManifest, fixedChunker, type Manifest } from '../blob/manifest.ts'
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

  /** The files that were pinned, whatever has become of them. Undefined if the manifest is gone. */
  async filesOf(digest: Digest): Promise<Manifest['files'] | undefined> {
    return (await this.#listings.get(digest))?.files
  }

  /** Pins the same versions without some of the files. @throws DataError changed if the manifest is gone */
  async pinWithout(digest: Digest, paths: readonly string[]): Promise<Digest> {
    const pinned = await this.#listings.get(digest)
    if (pinned === undefined) throw changedError('a dataset')
    const dropped = new Set(paths)
    const files = pinned.files
      .filter(({ path }) => !dropped.has(path))
      .map(({ path, mode, mtimeUs, firstChunk, chunkCount }) => ({
        path,
        ...omitUndefined({ mode, mtimeUs }),
        chunks: pinned.chunks
          .slice(firstChunk, firstChunk + chunkCount)
          .map(({ sha256, length }) => ({ sha256: Buffer.from(sha256, 'hex'), length }))
      }))
    return await this.#listings.add(
      encodeBlobManifest({ name: '', chunker: fixedChunker(chunkBytesFor(pinned.files)), files })
    )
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
