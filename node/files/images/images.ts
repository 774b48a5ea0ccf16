/**
 * Container images on this node: those of the jobs that it submits, and those that its leases download. The requester
 * chooses the registry, so leases may contact only public addresses, unless this node's owner has listed the registry.
 */
import { isAbsolute } from 'node:path'
import { allowsRegistry, ANY_IMAGE, namesRegistry } from '../../../protocol/fit/image.ts'
import type { Digest } from '../../../protocol/messages/messages.ts'
import { RecentMap } from '../../core/recent-map.ts'
import type { Manifest } from '../blob/manifest.ts'
import { type BlobSource, type ServedBlob, RemoteDataset } from '../blob/source.ts'
import { InPlaceSet } from '../data/in-place.ts'
import { ImageError, ImageErrorCode } from './errors.ts'
import { buildImage, type BuildOptions, needsImageBuild } from './file/build.ts'
import { importImageFile } from './file/image-file.ts'
import type { ImageConfig } from './image-manifest.ts'
import { type NeedsArm, resolveImage } from './image-reader.ts'
import { imageNameText, parseImageName, parsePinnedAddress } from './name.ts'
import { OwnRegistries } from './own-registries.ts'
import { Registry } from './registry.ts'
import { type LocalImage, StoredImages } from './stored-images.ts'
import { contactsRegistry } from '../web/host-policy.ts'

/** The maximum number of cached clients for registries named by other nodes' jobs. */
const MAX_REGISTRIES = 64
/** Matches the `@` between a path and the digest that pins its image. */
const DIGEST_SEPARATOR = /@(?=sha256:[0-9a-f]{64}$)/
const ACCESS_CHECK_TIMEOUT_MS = 10_000

/** A resolved image. All members of a job get this exact image, even if its tag moves later. */
export interface PinnedImage {
  /** `docker.io/library/python:3.12`, or the path of the file. */
  name: string
  /** `sha256:…` of the image's own manifest. */
  digest: string
  /**
   * The blob manifest, which is Swarm's list of the image's files: `config.json` and the layers, as
   * `layers/000.tar.gz`.
   */
  list: Manifest
  /** The registry that providers pull from, or '' if only the requester has the layers. */
  host: string
  /** The address or path that is stored with the job, to reopen the image after a restart. */
  root: string
  /** Serves the image's files to the job's members. */
  holding: ServedBlob
  config: ImageConfig
  /** The estimated unpacked size of the layers. */
  diskBytes: number
  /** Whether pulling it requires a login. This node then proxies the layers, which the providers can read. */
  isPrivate?: true
}

export interface ImagesOptions {
  /** The directory for the blob manifests of images that jobs need. */
  dir: string
  /** The value of the `images` setting: `on`, `off`, or registries. */
  registries?: readonly string[]
  /** The node's environment, which applies to the jobs that it submits. */
  env?: NodeJS.ProcessEnv
  /** Called with a message for the user while waiting for a busy registry. */
  onWait?: (text: string) => void
  /** Called with each line that the builder of a `Dockerfile` prints. */
  onBuild?: (line: string) => void
  /** Returns the providers' architectures, which determine the platform of a `Dockerfile` build. */
  architectures?: BuildOptions['architectures']
}

/** One for each node. Close it after use. */
export class Images {
  readonly #options: ImagesOptions
  #allowed: AllowedRegistries
  readonly #stored: StoredImages
  /** Registry clients for the jobs that this node submits. They use the user's logins. */
  readonly #ownRegistries: OwnRegistries
  /**
   * Registry clients for leases. They have no login, so that other nodes' jobs cannot read the owner's private images.
   */
  readonly #leaseRegistries = new RecentMap<string, Registry>(MAX_REGISTRIES)

  constructor(options: ImagesOptions) {
    this.#options = options
    this.#allowed = new AllowedRegistries(options.registries)
    this.#stored = new StoredImages(options.dir)
    const { dir, env = {}, onWait } = options
    const isPlain = (host: string): boolean => this.#allowed.isPlain(host)
    this.#ownRegistries = new OwnRegistries({ dir, env, isPlain, onWait })
  }

  /** Resolves a name or path to its current image. @throws ImageError with advice for the user */
  async resolve(reference: string, signal = new AbortController().signal, needsArm?: NeedsArm): Promise<PinnedImage> {
    if (isAbsolute(reference)) return pinLocalImage(reference, await this.#loadLocal(reference, signal))
    const name = parseImageName(reference)
    const registry = this.#ownRegistries.get(name.host)
    const image = await resolveImage(registry, name, signal, needsArm).catch((error: unknown) => {
      // Reset the clients, because the user may change settings or certificates before retrying.
      this.#ownRegistries.resetClients()
      throw error
    })
    const isPrivate = await this.#ownRegistries.isPrivate(name, image.digest, signal)
    const root = image.list.hub!
    await this.#stored.save(image)
    const holding = new RemoteDataset(image.list, registry.source(image.list))
    return { name: imageNameText(name), host: name.host, root, holding, ...image, ...(isPrivate ? { isPrivate } : {}) }
  }

  /**
   * Sets the login, in `loginText` format, with which this node's own jobs pull an image. The CLI passes it because the
   * node may run as a different user.
   */
  useLogin(reference: string, login: string): void {
    this.#ownRegistries.useLogin(parseImageName(reference), login)
  }

  get logins(): Pick<OwnRegistries, 'loginRepositories' | 'deleteLogin'> {
    return this.#ownRegistries
  }

  /** Reopens the image of a job that kept running while this node was down. @throws ImageError file */
  async reopen(root: string, digest: Digest): Promise<ServedBlob> {
    const { list, placed } = (await this.#stored.read(digest)) ?? {}
    if (list !== undefined && placed !== undefined) return new InPlaceSet(root, list, placed.files)
    const pinned = parsePinnedAddress(root)
    if (list === undefined || pinned === undefined)
      throw new ImageError(ImageErrorCode.file, `the layer list of ${root} no longer exists: run the job again`)
    return new RemoteDataset(list, this.#ownRegistries.get(pinned.host).source(list))
  }

  /** Deletes all images except these, a day after their last use. */
  async retain(digests: ReadonlySet<Digest>, wallMs = Date.now()): Promise<void> {
    await this.#stored.retain(digests, wallMs)
  }

  /**
   * The registry as a source for leases on this node. The manifest's `hub` field has the image's registry address.
   * Undefined if only the requester has the image, or this node's owner did not allow the registry.
   */
  source(manifest: Manifest): BlobSource | undefined {
    const pinned = parsePinnedAddress(manifest.hub ?? '')
    if (pinned === undefined || !this.#allowed.allows(pinned.host)) return undefined
    return this.#leaseRegistry(pinned.host).source(manifest)
  }

  /** Whether a registry that leases may use serves this image without a login. False if it does not respond. */
  async isPublic(manifest: Manifest, signal: AbortSignal): Promise<boolean> {
    const pinned = parsePinnedAddress(manifest.hub ?? '')
    if (pinned === undefined || !this.#allowed.allows(pinned.host)) return false
    const deadline = AbortSignal.any([signal, AbortSignal.timeout(ACCESS_CHECK_TIMEOUT_MS)])
    return await this.#leaseRegistry(pinned.host).serves(pinned.repository, pinned.digest, deadline)
  }

  /**
   * Whether the image may run here, but must be proxied by its requester.
   * @param hosts the hosts that this node may contact for the job, from `HostPolicy.hostsFor`
   */
  isRelayed(manifest: Manifest, hosts: readonly string[]): boolean {
    const host = parsePinnedAddress(manifest.hub ?? '')?.host
    return host !== undefined && this.takesAny && !this.#allowed.isNamed(host) && !contactsRegistry(hosts, host)
  }

  /** Whether leases may use images from any source, including those that only the requester has. */
  get takesAny(): boolean {
    return this.#allowed.isAny
  }

  /** Applies a new value of the `images` setting. Running leases keep their registry client. */
  allow(registries: readonly string[]): void {
    this.#allowed = new AllowedRegistries(registries)
    this.#leaseRegistries.clear()
    this.#ownRegistries.resetClients()
  }

  close(): void {
    this.#ownRegistries.close()
    for (const registry of this.#leaseRegistries.values()) registry.close()
  }

  /** Loads a local image. If the path ends with a digest, the image must match it. */
  async #loadLocal(reference: string, signal: AbortSignal): Promise<LocalImage> {
    const [path = '', digest] = reference.split(DIGEST_SEPARATOR)
    if (digest === undefined) return await this.#importOrBuild(reference, signal)
    const image = (await this.#stored.findOwn(digest)) ?? (await this.#importOrBuild(path, signal))
    if (image.placed.digest === digest) return image
    throw new ImageError(
      ImageErrorCode.file,
      `${path} has changed, and ${digest} is needed: restore the old image, or start over with the new one`
    )
  }

  /** Imports an image file or OCI layout, or builds a folder with a `Dockerfile`. */
  async #importOrBuild(path: string, signal: AbortSignal): Promise<LocalImage> {
    const { env = {}, onBuild: onLine = () => {}, architectures = async () => [] } = this.#options
    return (await needsImageBuild(path))
      ? await buildImage(this.#stored, { folder: path, env, signal, onLine, architectures })
      : await importImageFile(this.#stored, path, signal)
  }

  #leaseRegistry(host: string): Registry {
    const isChosen = this.#allowed.isNamed(host)
    const isPlain = isChosen && this.#allowed.isPlain(host)
    const registry =
      this.#leaseRegistries.get(host) ?? new Registry(host, { isChosen, isPlain, spoolDir: this.#options.dir })
    // This may evict a client that a lease still uses. Its connections close after their last response.
    this.#leaseRegistries.set(host, registry)
    return registry
  }
}

/**
 * Builds the `PinnedImage` of a local image. `placed` has the locations of its files and its metadata.
 * @param reference the path as the user gave it
 */
function pinLocalImage(reference: string, { list, placed }: LocalImage): PinnedImage {
  const { files, digest, config, diskBytes } = placed
  const [path = ''] = reference.split(DIGEST_SEPARATOR)
  const holding = new InPlaceSet(path, list, files)
  return { name: path, digest, list, host: '', root: path, holding, config, diskBytes }
}

/**
 * The registries allowed by the `images` setting: `on`, `off`, or a list of names. `on` together with names allows all
 * other registries too. A registry in a private network must be named explicitly, and one without TLS needs the prefix
 * `http://`.
 */
export class AllowedRegistries {
  readonly #entries: readonly string[]

  constructor(entries: readonly string[] = [ANY_IMAGE]) {
    this.#entries = entries
  }

  /** Whether images of any registry may run here. */
  get isAny(): boolean {
    return this.#entries.includes(ANY_IMAGE)
  }

  /** Whether leases may pull from this registry. */
  allows(host: string): boolean {
    return allowsRegistry(this.#entries, host)
  }

  /** Whether the registry is named explicitly, and so may be in a private network. */
  isNamed(host: string): boolean {
    return namesRegistry(this.#entries, host)
  }

  /** Whether to use plain HTTP. As in Docker, that is the default for localhost. */
  isPlain(host: string): boolean {
    const isLocalhost = /^(localhost|127(\.\d+){3}|\[::1\])(:\d+)?$/.test(host)
    return this.#entries.includes(`http://${host}`) || (isLocalhost && !this.#entries.includes(`https://${host}`))
  }
}
