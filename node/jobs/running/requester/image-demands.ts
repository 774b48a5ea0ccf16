/** The requirements that follow from a job's container image or Debian packages. */
import { basename } from 'node:path'
import type { ImageNeed } from '../../../../protocol/messages/messages.ts'
import { ImageError, ImageErrorCode } from '../../../files/images/errors.ts'
import { RELEASE } from '../../../files/debian/release.ts'
import { nodeArchitecture } from '../../../files/images/image-manifest.ts'
import type { PinnedImage } from '../../../files/images/images.ts'
import type { PinnedPackages } from '../../../files/images/own-images.ts'

export function imageNeed({ list, diskBytes, host, isPrivate, config }: PinnedImage): ImageNeed {
  const arch = nodeArchitecture(config.architecture)
  return { list: list.digest, sizeBytes: list.sizeBytes, diskBytes, host: isPrivate === true ? '' : host, arch }
}

export function packagesNeed({ list, diskBytes }: Pick<PinnedPackages, 'list' | 'diskBytes'>): ImageNeed {
  const { arch, libc } = RELEASE
  return { list: list.digest, sizeBytes: list.sizeBytes, diskBytes, host: '', arch, libc }
}

/** @throws ImageError if a job has both an image and Debian packages */
export function rejectImageWithApt({ image, apt }: { image?: string | undefined; apt?: string | undefined }): void {
  if (image !== undefined && apt !== undefined)
    throw new ImageError(
      ImageErrorCode.kind,
      'an image has its own packages: install them in its Dockerfile, and build it with --image .'
    )
}

/** Matches the names of Alpine images, such as `alpine:3.20` and `python:3.12-alpine`. */
const ALPINE = /(\/library\/alpine|:([\w.-]*-)?alpine[\d.]*)(?=[:@-]|$)/

/** Alpine uses musl, and NVIDIA's libraries need glibc. @throws ImageError */
export function rejectAlpineForGpuJob({ name }: Pick<PinnedImage, 'name'>): void {
  if (!ALPINE.test(name)) return
  throw new ImageError(
    ImageErrorCode.kind,
    `${name} is based on Alpine, which CUDA does not support: use a Debian or Ubuntu image, like python:3.12-slim, or omit --gpus`
  )
}

/**
 * The job's command, or else the image's CMD, which is empty if it has only an ENTRYPOINT.
 * @throws ImageError if neither the job nor the image names a program
 */
export function commandIn({ name, config }: PinnedImage, command: readonly string[]): string[] {
  const { Cmd = [], Entrypoint = [] } = config.config
  if (command.length > 0 || Cmd.length + Entrypoint.length > 0) return [...(command.length > 0 ? command : Cmd)]
  throw new ImageError(
    ImageErrorCode.kind,
    `${basename(name)} has no default command: specify one, as in \`swarm run --image ${name} -- sh -c 'echo hello'\``
  )
}
