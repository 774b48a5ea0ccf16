/** Checks whether a provider supports a job's container image, Debian packages, or datasets from a model hub. */
import { type ImageNeed, RefusalCode, type Requirements, type Versions } from '../messages/messages.ts'
import { type Mismatch, mismatch } from './mismatch.ts'
import { meetsMinVersion } from './nvidia.ts'

/** Values of the `images` setting. `on` allows all registries, and images that requesters upload or build. */
export const ANY_IMAGE = 'on'
export const NO_IMAGE = 'off'
/** The advert note that lists the allowed registries, unless all are allowed. */
const IMAGES_NOTE = 'images'
/** Adverts are sent often, so a longer registry list is omitted. The provider then refuses such offers instead. */
const MAX_NOTE_CHARS = 200

type ImageNeeds = Pick<Requirements, 'image'>

/** True for a container image. False for Debian packages on the provider's system, which are marked by `libc`. */
export function isContainerImage(image: ImageNeed | undefined): boolean {
  return image !== undefined && !image.libc
}

/**
 * Why a provider cannot run the job's image: it does not support images, or has another CPU architecture.
 */
export function imageMismatch(
  { image }: ImageNeeds,
  { images = false, libc, arch }: Pick<Versions, 'images' | 'libc' | 'arch'>
): Mismatch | undefined {
  if (image === undefined) return undefined
  if (!isContainerImage(image)) {
    if (image.arch !== arch) return mismatch(RefusalCode.packages, 'image.arch', image.arch, arch)
    if (libc && meetsMinVersion(libc, image.libc)) return undefined
    return mismatch(RefusalCode.packages, 'image.libc', `glibc ${image.libc}`, libc ? `glibc ${libc}` : 'none')
  }
  if (!images) return { code: RefusalCode.image, field: 'image', asked: 'a container image', have: 'none' }
  if (image.arch === arch) return undefined
  return { code: RefusalCode.image, field: 'image.arch', asked: image.arch, have: arch }
}

/** Whether the provider's `images` setting lists this registry, with or without `http://` or `https://`. */
export function namesRegistry(images: readonly string[], host: string): boolean {
  if (['', ANY_IMAGE, NO_IMAGE].includes(host)) return false
  return images.some((entry) => entry.replace(/^https?:\/\//, '') === host)
}

/** Whether the owner allows this registry. An empty `host` means that the requester supplies the image. */
export function allowsRegistry(images: readonly string[], host: string): boolean {
  return images.includes(ANY_IMAGE) || namesRegistry(images, host)
}

/** Returns a mismatch if the provider's `images` setting does not allow the job's image. */
export function registryMismatch({ image }: ImageNeeds, images: readonly string[] = [ANY_IMAGE]): Mismatch | undefined {
  if (image === undefined || allowsRegistry(images, image.host)) return undefined
  // Debian packages come from the owner's mirror, so the registry allowlist does not apply.
  if (!isContainerImage(image))
    return images.includes(NO_IMAGE) ? mismatch(RefusalCode.packages, 'image', 'packages', NO_IMAGE) : undefined
  const asked = image.host || 'an image that only its requester has'
  return { code: RefusalCode.image, field: 'image.host', asked, have: images.join(',') }
}

/** Advertises the allowed registries, so that requesters can skip this provider. */
export function imagesNote(images: readonly string[] = [ANY_IMAGE]): Record<string, string> {
  const text = images.join(',')
  return images.includes(ANY_IMAGE) || text.length > MAX_NOTE_CHARS ? {} : { [IMAGES_NOTE]: text }
}

/** `registryMismatch`, using the registries in an advert's notes. */
export function noteMismatch(needs: ImageNeeds, notes: Readonly<Record<string, string>>): Mismatch | undefined {
  return registryMismatch(needs, notes[IMAGES_NOTE]?.split(','))
}

/**
 * Returns a mismatch if the job needs datasets from a model hub, and the provider has disabled hub downloads.
 */
export function hubMismatch(
  { hub: asked = false }: Pick<Requirements, 'hub'>,
  { hub = false }: Pick<Versions, 'hub'>
): Mismatch | undefined {
  if (!asked || hub) return undefined
  return { code: RefusalCode.hub, field: 'hub', asked: 'datasets from a model hub', have: 'none' }
}
