import { errorsNamed } from '../../../protocol/errors.ts'

export const ModelErrorCode = {
  /** The address is not a valid hub repository. */
  address: 'ERR_MODEL_ADDRESS',
  /** The repository, revision or file does not exist, or is private or gated. */
  unknown: 'ERR_MODEL_UNKNOWN',
  /** The user has to choose among the files. */
  choice: 'ERR_MODEL_CHOICE',
  /** The hub is unreachable, or its response is invalid. */
  hub: 'ERR_MODEL_HUB'
} as const
export type ModelErrorCode = (typeof ModelErrorCode)[keyof typeof ModelErrorCode]

/** A model that cannot be found on a hub. The message names it, and says what to do. */
export class ModelError extends errorsNamed<ModelErrorCode>('ModelError') {}

/** A request got no response, or one with an unexpected `status`. */
export class HubRequestError extends ModelError {
  readonly isOutage: boolean
  readonly isRefusal: boolean

  constructor(message: string, { status, ...options }: ErrorOptions & { status?: number }) {
    super(ModelErrorCode.hub, message, options)
    this.isOutage = status === undefined || status >= 500
    // "Gone" and "Unavailable For Legal Reasons".
    this.isRefusal = status === 410 || status === 451
  }
}
