import { errorsNamed } from '../../../protocol/errors.ts'

export const ImageErrorCode = {
  /** The value is neither a valid image name nor an existing file or folder. */
  name: 'ERR_IMAGE_NAME',
  /** The image does not exist in the registry, or is private. */
  unknown: 'ERR_IMAGE_UNKNOWN',
  /** It is not a Linux image, is not available for the requested architecture, or is not a container image. */
  kind: 'ERR_IMAGE_KIND',
  /** The registry is unreachable, or its response is invalid. */
  registry: 'ERR_IMAGE_REGISTRY',
  /** The file or folder is not an image, or is damaged. */
  file: 'ERR_IMAGE_FILE',
  /** A `Dockerfile` that cannot be built here. */
  build: 'ERR_IMAGE_BUILD'
} as const
export type ImageErrorCode = (typeof ImageErrorCode)[keyof typeof ImageErrorCode]

/** An image is unavailable. The message names it, and says what to do. */
export class ImageError extends errorsNamed<ImageErrorCode>('ImageError') {}
