/**
 * The container images and Debian packages of jobs that this node submits. They are pinned at submission, and served to
 * the job's members until it ends.
 */
import { stat } from 'node:fs/promises'
import { basename, isAbsolute, join } from 'node:path'
import type { Dataset, Digest, JobId } from '../../../protocol/messages/messages.ts'
import type { ServedBlob } from '../blob/source.ts'
import type { Manifest } from '../blob/manifest.ts'
import type { NeedsArm } from './image-reader.ts'
import type { Images, PinnedImage } from './images.ts'

/** Stored with the job, so that the image can be reopened after a restart. */
export interface JobImage extends Dataset {
  /** An address or a path. */
  root: string
}

/** Resolved Debian packages. All members of a job get these exact versions, even if the release is updated later. */
export interface PinnedPackages {
  /** The package names plus a digest, which always resolves to the same packages. */
  asked: string
  /** The manifest of the packages and their dependencies. */
  list: Manifest
  /** Serves the packages to the job's members. */
  holding: ServedBlob
  diskBytes: number
}

/** Finds packages by their names, as `Images` finds images. */
export interface PackageFinder {
  resolve: (reference: string, signal?: AbortSignal) => Promise<PinnedPackages>
  reopen: (digest: Digest) => Promise<ServedBlob>
  retain: (digests: ReadonlySet<Digest>) => Promise<void>
}

/** The placeholder `root` for packages, which have no address. */
const PACKAGES_ROOT = 'apt:'

/**
 * Resolves and serves the images of this node's jobs. Jobs with the same image share one `ServedBlob`, the object that
 * serves its chunks.
 */
export class OwnImages {
  readonly #images: Pick<Images, 'resolve' | 'reopen' | 'retain'>
  readonly #packages: PackageFinder
  readonly #imageOf: (job: JobId) => JobImage | undefined
  readonly #holdings = new Map<Digest, Promise<ServedBlob>>()

  /** @param imageOf returns the image stored with a job */
  constructor(
    images: Pick<Images, 'resolve' | 'reopen' | 'retain'>,
    imageOf: (job: JobId) => JobImage | undefined,
    packages: PackageFinder
  ) {
    this.#images = images
    this.#packages = packages
    this.#imageOf = imageOf
  }

  /** Resolves a name to its current image. @throws ImageError with advice for the user */
  async resolve(reference: string, signal?: AbortSignal, needsArm?: NeedsArm): Promise<PinnedImage> {
    const image = await this.#images.resolve(reference, signal, needsArm)
    this.#holdings.set(image.list.digest, Promise.resolve(image.holding))
    return image
  }

  /** Returns a digest-pinned reference to the current image. @throws ImageError */
  async pin(reference: string, needsArm?: NeedsArm): Promise<string> {
    const image = await this.resolve(reference, undefined, needsArm)
    if (image.host === '') return `${image.root}@${image.digest}`
    // The user's digest may be that of an index, which would resolve to the x86-64 variant later.
    return fullName(image.config.architecture === 'arm64' ? { ...image, name: image.name.replace(/@.*/, '') } : image)
  }

  /** Resolves package names to their current files. @throws PackageError with advice for the user */
  async resolvePackages(reference: string, signal?: AbortSignal): Promise<PinnedPackages> {
    const packages = await this.#packages.resolve(reference, signal)
    this.#holdings.set(packages.list.digest, Promise.resolve(packages.holding))
    return packages
  }

  /**
   * Opens a job's image for serving to its members. Returns undefined if the job has no image with this digest.
   * @throws ImageError
   */
  async holding(job: JobId, digest: Digest): Promise<ServedBlob | undefined> {
    const storedImage = this.#imageOf(job)
    if (storedImage?.manifest.sha256 !== digest) return undefined
    const opened =
      this.#holdings.get(digest) ??
      (storedImage.root === PACKAGES_ROOT
        ? this.#packages.reopen(digest)
        : this.#images.reopen(storedImage.root, digest))
    this.#holdings.set(digest, opened)
    opened.catch(() => this.#holdings.delete(digest))
    return await opened
  }

  /** Forgets the images that none of these jobs needs. */
  async retain(jobs: readonly JobId[]): Promise<void> {
    const needed = new Set(jobs.flatMap((job) => this.#imageOf(job)?.manifest.sha256 ?? []))
    // An open image may belong to a job that is being submitted, so it stays until the next call.
    const openDigests = [...this.#holdings.keys()]
    for (const digest of openDigests) if (!needed.has(digest)) this.#holdings.delete(digest)
    const retainedDigests = new Set([...needed, ...openDigests])
    await Promise.all([this.#images.retain(retainedDigests), this.#packages.retain(retainedDigests)])
  }
}

/**
 * The display name with its digest: `docker.io/library/python:3.12@sha256:…`. For a file, the directory is omitted for
 * privacy.
 */
export function fullName({ name, digest, host }: Pick<PinnedImage, 'name' | 'digest' | 'host'>): string {
  if (host === '') return `${basename(name)}@${digest}`
  return name.includes('@') ? name : `${name}@${digest}`
}

/**
 * The image file, if the reference is one, so that it is excluded from the upload of its folder. Empty for a registry
 * name or a folder.
 */
export async function imageFiles(reference: string | undefined): Promise<string[]> {
  if (reference === undefined || !isAbsolute(reference)) return []
  const path = reference.replace(/@sha256:[0-9a-f]{64}$/, '')
  const stats = await stat(path).catch(() => undefined)
  return stats?.isFile() === true ? [path] : []
}

/** The record of a job's packages that is stored with the job. */
export function jobPackages({ list }: Pick<PinnedPackages, 'list'>): JobImage {
  return toJobImage(list, list.name, PACKAGES_ROOT)
}

/** The record of a job's image that is stored with the job. */
export function jobImage({ list, root, ...image }: PinnedImage): JobImage {
  return toJobImage(list, fullName(image), root)
}

function toJobImage({ digest: sha256, bytes, sizeBytes }: Manifest, name: string, root: string): JobImage {
  return { name, root, manifest: { sha256, sizeBytes: bytes.length }, sizeBytes }
}

/** The whole build context counts, since only the builder knows what ends up in the image. */
export async function filesOfImage(path: string): Promise<string[]> {
  const { needsImageBuild } = await import('./file/build.ts')
  if (!(await needsImageBuild(path))) return [path]
  const { readContext } = await import('./file/build-context.ts')
  return (await readContext(path)).entries.flatMap((entry) => (entry.type === 'file' ? join(path, entry.path) : []))
}
