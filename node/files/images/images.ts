/**
 * The container images of this node: those that its own jobs name, and those that leases here fetch. Whoever runs a job here
 * chooses the registry, so leases reach registries at public addresses alone, unless the owner of this node named one.
 */
import { isAbsolute } from 'node:path'
import { allowsRegistry, ANY_IMAGE, namesRegistry } from '../../../protocol/fit/image.ts'
import type { Digest } from '../../../protocol/messages/messages.ts'
import { RecentMap } from '../../core/recent-map.ts'
import type { Manifest } from '../blob/manifest.ts'
import { type BlobSource, type Holding, ListedSet } from '../blob/source.ts'
import { InPlaceSet } from '../data/in-place.ts'
import { ImageError, ImageErrorCode } from './errors.ts'
import { buildImage, type BuildOptions, isBuilt } from './file/build.ts'
import { takeImageFile } from './file/image-file.ts'
import type { ImageConfig } from './image-manifest.ts'
import { resolveImage } from './image-reader.ts'
import { imageNameText, parseImageName, parsePinnedAddress } from './name.ts'
import { OwnRegistries } from './own-registries.ts'
import { Registry } from './registry.ts'
import { type LocalImage, StoredImages } from './stored-images.ts'
import { contactsRegistry } from '../web/host-policy.ts'

/** Registries that strangers' jobs named, of which the last ones are remembered. */
const MAX_REGISTRIES = 64
/** Stands behind a path if its image must be the one that it was. */
const PINNED = /@(?=sha256:[0-9a-f]{64}$)/
const ACCESS_CHECK_MS = 10_000

/** An image as it is now. All members of a job get this one, whatever its name means later. */
export interface PinnedImage {
  /** `docker.io/library/python:3.12`, or the path of the file. */
  name: string
  /** `sha256:…` of the image's own manifest. */
  digest: string
  /** `config.json` and the layers, as `layers/000.tar.gz`. */
  list: Manifest
  /** The registry that providers ask; '' if only the requester has the layers. */
  host: string
  /** What is stored with the job, so that this node finds the image after a restart: an address or a path. */
  root: string
  /** What this node answers to the members of the job. */
  holding: Holding
  config: ImageConfig
  /** What the layers take unpacked, as well as it is known. */
  diskBytes: number
  /** Whether it can only be had with a login. This node then passes its layers on, and the providers can read them. */
  isPrivate?: true
}

export interface ImagesOptions {
  /** Where the lists of images are kept while jobs need them. */
  dir: string
  /** The words of the setting `images`: `on`, `off`, or registries. */
  registries?: readonly string[]
  /** The node's variables, which count for its own jobs. */
  env?: NodeJS.ProcessEnv
  /** Called with a text for people when a busy registry has to be waited for. */
  onWait?: (text: string) => void
  /** Called with each line that the builder of a `Dockerfile` prints. */
  onBuild?: (line: string) => void
  /** For which providers a `Dockerfile` is built. */
  architectures?: BuildOptions['architectures']
}

/** One for each node. Close it after use. */
export class Images {
  readonly #options: ImagesOptions
  #allowed: AllowedRegistries
  readonly #stored: StoredImages
  readonly #own: OwnRegistries
  /** For leases. They have no login: whoever runs jobs here must not read what only the owner can. */
  readonly #foreign = new RecentMap<string, Registry>(MAX_REGISTRIES)

  constructor(options: ImagesOptions) {
    this.#options = options
    this.#allowed = new AllowedRegistries(options.registries)
    this.#stored = new StoredImages(options.dir)
    const { dir, env = {}, onWait } = options
    const isPlain = (host: string): boolean => this.#allowed.isPlain(host)
    this.#own = new OwnRegistries({ dir, env, isPlain, onWait })
  }

  /** The image that a name means now. @throws ImageError with what to do */
  async resolve(asked: string, signal = new AbortController().signal): Promise<PinnedImage> {
    if (isAbsolute(asked)) return openFile(asked, await this.#take(asked, signal))
    const name = parseImageName(asked)
    const registry = this.#own.get(name.host)
    const image = await resolveImage(registry, name, signal).catch((error: unknown) => {
      // Before the next try, the person may follow the advice in the error.
      this.#own.renew()
      throw error
    })
    const isPrivate = await this.#own.isPrivate(name, image.digest, signal)
    const root = image.list.hub!
    await this.#stored.save(image)
    const holding = new ListedSet(image.list, registry.source(image.list))
    return { name: imageNameText(name), host: name.host, root, holding, ...image, ...(isPrivate ? { isPrivate } : {}) }
  }

  /**
   * From now on, this node's own jobs read an image with this login, as `loginText` writes it. The node may run as another
   * user than the person.
   */
  useLogin(asked: string, login: string): void {
    this.#own.useLogin(parseImageName(asked), login)
  }

  /** An image of a job that went on while this node was away. @throws ImageError file */
  async reopen(root: string, digest: Digest): Promise<Holding> {
    const { list, placed } = (await this.#stored.read(digest)) ?? {}
    if (list !== undefined && placed !== undefined) return new InPlaceSet(root, list, placed.files)
    const pinned = parsePinnedAddress(root)
    if (list === undefined || pinned === undefined)
      throw new ImageError(ImageErrorCode.file, `the layer list of ${root} no longer exists: run the job again`)
    return new ListedSet(list, this.#own.get(pinned.host).source(list))
  }

  /** Forgets all images but these, a day after they were used last. */
  async retain(digests: ReadonlySet<Digest>, wallMs = Date.now()): Promise<void> {
    await this.#stored.retain(digests, wallMs)
  }

  /**
   * The registry as a source for leases on this node. Undefined if only the requester has the image, or this node's owner did
   * not allow the registry.
   */
  source(list: Manifest): BlobSource | undefined {
    const pinned = parsePinnedAddress(list.hub ?? '')
    if (pinned === undefined || !this.#allowed.allows(pinned.host)) return undefined
    return this.#foreignRegistry(pinned.host).source(list)
  }

  /** Whether a registry that leases may use serves this image without a login. False if it does not answer. */
  async isPublic(list: Manifest, signal: AbortSignal): Promise<boolean> {
    const pinned = parsePinnedAddress(list.hub ?? '')
    if (pinned === undefined || !this.#allowed.allows(pinned.host)) return false
    const deadline = AbortSignal.any([signal, AbortSignal.timeout(ACCESS_CHECK_MS)])
    return await this.#foreignRegistry(pinned.host).serves(pinned.repository, pinned.digest, deadline)
  }

  /** Whether the image may run here, but has to come through its requester. @param hosts from `HostPolicy.hostsFor` */
  isRelayed(list: Manifest, hosts: readonly string[]): boolean {
    const host = parsePinnedAddress(list.hub ?? '')?.host
    return host !== undefined && this.takesAny && !this.#allowed.isNamed(host) && !contactsRegistry(hosts, host)
  }

  /** Whether leases here may have images from everywhere, also from their requester alone. */
  get takesAny(): boolean {
    return this.#allowed.isAny
  }

  /** Takes over the setting `images`. Leases that run go on with their registry. */
  allow(registries: readonly string[]): void {
    this.#allowed = new AllowedRegistries(registries)
    this.#foreign.clear()
    this.#own.renew()
  }

  close(): void {
    this.#own.close()
    for (const registry of this.#foreign.values()) registry.close()
  }

  /** An image of this disk. With its digest behind the path, it must still be the same. */
  async #take(asked: string, signal: AbortSignal): Promise<LocalImage> {
    const [path = '', digest] = asked.split(PINNED)
    if (digest === undefined) return await this.#takeNow(asked, signal)
    const image = (await this.#stored.findOwn(digest)) ?? (await this.#takeNow(path, signal))
    if (image.placed.digest === digest) return image
    throw new ImageError(
      ImageErrorCode.file,
      `${path} has changed, and ${digest} is needed: restore the old image, or start over with the new one`
    )
  }

  /** An image file, or the folder of one, or one with a `Dockerfile`. */
  async #takeNow(path: string, signal: AbortSignal): Promise<LocalImage> {
    const { env = {}, onBuild: onLine = () => {}, architectures = async () => [] } = this.#options
    return (await isBuilt(path))
      ? await buildImage(this.#stored, { folder: path, env, signal, onLine, architectures })
      : await takeImageFile(this.#stored, path, signal)
  }

  #foreignRegistry(host: string): Registry {
    const isChosen = this.#allowed.isNamed(host)
    const isPlain = isChosen && this.#allowed.isPlain(host)
    const registry = this.#foreign.get(host) ?? new Registry(host, { isChosen, isPlain, spoolDir: this.#options.dir })
    // A lease may still use the one that is forgotten for it. Its connections end with their last answer.
    this.#foreign.set(host, registry)
    return registry
  }
}

/** @param asked as the user named it */
function openFile(asked: string, { list, placed }: LocalImage): PinnedImage {
  const { files, digest, config, diskBytes } = placed
  const [path = ''] = asked.split(PINNED)
  const holding = new InPlaceSet(path, list, files)
  return { name: path, digest, list, host: '', root: path, holding, config, diskBytes }
}

/**
 * The registries that the owner of a node chose with the setting `images`: `on`, `off`, or their names.
 * `on` beside names means all others too. A registry in the owner's own network can only be used if it is named, and one
 * without encryption has `http://` before its name.
 */
export class AllowedRegistries {
  readonly #words: readonly string[]

  constructor(words: readonly string[] = [ANY_IMAGE]) {
    this.#words = words
  }

  /** Whether images of any registry may run here. */
  get isAny(): boolean {
    return this.#words.includes(ANY_IMAGE)
  }

  /** Whether leases here may fetch from it. */
  allows(host: string): boolean {
    return allowsRegistry(this.#words, host)
  }

  /** Whether it may be in a private network. */
  isNamed(host: string): boolean {
    return namesRegistry(this.#words, host)
  }

  /** Whether it is asked without encryption. As for Docker, those on this machine are. */
  isPlain(host: string): boolean {
    const isHere = /^(localhost|127(\.\d+){3}|\[::1\])(:\d+)?$/.test(host)
    return this.#words.includes(`http://${host}`) || (isHere && !this.#words.includes(`https://${host}`))
  }
}
