/** Errors of container images on a provider. */
import { SwarmError } from '../../../protocol/errors.ts'
import { ReasonCode } from '../../../protocol/messages/messages.ts'

/** Why this provider cannot run a job's image. */
export const ImageUseErrorCode = {
  /** A layer is corrupt, or the image is for another platform. No provider can run it. */
  broken: 'ERR_IMAGE_BROKEN',
  /** The image lacks the job's program. */
  noProgram: 'ERR_IMAGE_NO_PROGRAM',
  /** The image does not fit on this provider's disk. */
  full: 'ERR_IMAGE_FULL',
  /** A failure specific to this provider. */
  failed: 'ERR_IMAGE_FAILED'
} as const

export type ImageUseErrorCode = (typeof ImageUseErrorCode)[keyof typeof ImageUseErrorCode]

export class ImageUseError extends SwarmError<ImageUseErrorCode> {
  /** Whether the image itself is at fault, so that no other provider can run it either. */
  readonly isFinal: boolean
  readonly reasonCode: ReasonCode = ReasonCode.image

  constructor(code: ImageUseErrorCode, message: string, options?: ErrorOptions) {
    super('ImageUseError', code, message, options)
    this.isFinal = code === ImageUseErrorCode.broken || code === ImageUseErrorCode.noProgram
  }
}
