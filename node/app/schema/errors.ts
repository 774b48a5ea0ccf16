/** The API's error format: `{name, code, message, hint}`, with an HTTP status that depends on the code. */
import type { ContentfulStatusCode } from 'hono/utils/http-status'
import { SwarmError } from '../../../protocol/errors.ts'
import type { SecretFile } from '../../files/secrets/judge.ts'

/** The body of every error response. `hint` says what to type or change next, unless the message already does. */
export interface ErrorBody {
  name: string
  code: string
  message: string
  hint: string
  /** With `ERR_SECRET`. */
  secrets?: readonly SecretFile[] | undefined
}

/** The error code of a wait that ended because the job is unreachable. The job may still be running. */
export const JOB_UNREACHABLE = 'ERR_JOB_UNREACHABLE'

/** An error with its own status and hint. */
export class ApiError extends SwarmError {
  readonly status: ContentfulStatusCode
  override readonly hint: string

  constructor(status: ContentfulStatusCode, code: string, message: string, hint = '', options?: ErrorOptions) {
    super('ApiError', code, message, options)
    this.status = status
    this.hint = hint
  }
}

/** Error codes, keyed by HTTP status. All other codes are internal errors, with status 500. */
const CODES_BY_STATUS: Readonly<Record<number, string>> = {
  400: `
    ERR_STATEMENT ERR_ATTESTATION
    ERR_ARCHIVE_DAMAGED ERR_ARCHIVE_SOURCE ERR_ARCHIVE_UNSAFE ERR_CONFIG ERR_ENV_FILE ERR_NETWORK_NAME
    ERR_NETWORK_TEXT ERR_ROUNDED_NUMBER ERR_DATA_EMPTY ERR_DATA_MISSING ERR_DATA_NAME ERR_BUCKET_REFUSED
    ERR_DATA_UNREADABLE ERR_IMAGE_BUILD ERR_IMAGE_FILE ERR_IMAGE_KIND ERR_IMAGE_NAME ERR_INVITATION
    ERR_MAP_INPUT ERR_MODEL_ADDRESS ERR_MODEL_CHOICE ERR_OUTPUT_BLOCKED ERR_PAGE_ADDRESS ERR_PERSON_OWN
    ERR_IN_PLACE_REFUSED ERR_LIMIT_REFUSED
    ERR_ONLY ERR_SECRET ERR_RANGE_REFUSED ERR_REQUIREMENTS ERR_SHARED_REFUSED ERR_TOTAL_REFUSED
    ERR_SOURCE_MISSING ERR_STEPS_ORDER ERR_SYNC_REFUSED ERR_TEXT_FILE ERR_UPLOAD ERR_USAGE
    ERR_VOLUME_REFUSED ERR_WALLET_REFUSED ERR_CHAIN_WRONG ERR_JOIN_TOKEN ERR_NOT_GRANTED ERR_MEMBERS`,
  404: `
    ERR_APT_UNKNOWN ERR_DATA_UNKNOWN ERR_IMAGE_UNKNOWN ERR_JOB_UNKNOWN ERR_MAP_UNKNOWN ERR_MODEL_UNKNOWN
    ERR_NO_FILE ERR_PERSON_UNKNOWN ERR_SERVICE_KEY_UNKNOWN ERR_SERVICE_UNKNOWN ERR_STEPS_UNKNOWN
    ERR_STUDY_UNKNOWN ERR_UPLOAD_GONE ERR_VOLUME_UNKNOWN ERR_MACHINE_UNKNOWN ERR_DEPUTY_UNKNOWN`,
  409: `
    ERR_DATA_CHANGED ERR_EARLIER_JOB ERR_JOB_NOT_ENDED ERR_JOB_NOT_RUNNING ERR_MAP_DIFFERS ERR_MAP_OVER
    ERR_MAP_RUNNING ERR_NETWORK_FILE ERR_NOT_ATTACHED ERR_NOT_CONFIRMABLE ERR_NOT_QUEUED ERR_NOT_REPLACEABLE
    ERR_NOT_EXTENDED ERR_NO_DASHBOARD ERR_NO_PORT ERR_PAGE ERR_PERSON_BANNED ERR_PERSON_TOO_MANY ERR_PROJECT_TAKEN
    ERR_SERVICE_ADDRESS ERR_SERVICE_KEY_TAKEN ERR_SERVICE_NAME_TAKEN ERR_STEPS_DIFFERS ERR_STEPS_OVER ERR_STEPS_RUNNING
    ERR_MAP_DAMAGED ERR_SERVICE_DAMAGED ERR_STEPS_DAMAGED ERR_STUDY_DAMAGED ERR_BATCH_DAMAGED ERR_JOB_DAMAGED
    ERR_FILE_DAMAGED ERR_WALLET_DAMAGED ERR_CHAIN_NO_GAS ERR_CHAIN_NO_TOKENS ERR_CHAIN_FEE
    ERR_SERVICE_DIFFERS ERR_STUDY_DIFFERS ERR_STUDY_OVER ERR_STUDY_RUNNING ERR_MACHINE_KEPT ERR_RECLAIM_REFUSED
    ERR_DEPUTY_REFUSED ERR_OVER_LIMIT`,
  410: `ERR_DATA_GONE ERR_LOG_GONE ERR_DEPUTY_DELETED`,
  413: `ERR_ARCHIVE_TOO_LARGE ERR_DATA_TOO_LARGE`,
  502: `
    ERR_CHAIN_UNREACHABLE ERR_CHAIN_REFUSED ERR_CHAIN_PENDING ERR_DATA_SOURCE
    ERR_APT_MIRROR ERR_IMAGE_REGISTRY ERR_MODEL_HUB ERR_BUCKET_SERVER ERR_UNREACHABLE ERR_DEPUTY_UNREACHABLE`,
  503: `ERR_NODE_STOPPING`,
  507: `ERR_DISK_FULL ERR_PEOPLE_UNSAVED ERR_DEPUTY_FULL`
}
const STATUS_BY_CODE = new Map(
  Object.entries(CODES_BY_STATUS).flatMap(
    ([status, codes]) =>
      codes.match(/\w+/g)?.map((code) => [code, Number(status) as ContentfulStatusCode] as const) ?? []
  )
)

const DISK_FULL_HINT = 'free some space (`df -h` shows the full disk), then repeat the command'
/** Fallback hints for OS errors that carry no hint of their own. */
const SYSTEM_HINTS = new Map([
  ['ENOSPC', DISK_FULL_HINT],
  ['EDQUOT', DISK_FULL_HINT],
  ['EROFS', 'look for disk errors (sudo dmesg | tail) and mount the disk for writing, then repeat the command']
])

interface ErrorFields {
  name?: string
  code?: unknown
  message?: string
  hint?: unknown
  secrets?: ErrorBody['secrets']
}

/** Turns an error into a response. The stack is left out and goes to the node's log instead. */
export function describeError(error: unknown): { status: ContentfulStatusCode; body: ErrorBody } {
  const fields = typeof error === 'object' && error !== null ? error : { message: String(error) }
  const { name, code, message, hint, secrets } = fields as ErrorFields
  const errorCode = typeof code === 'string' ? code : 'ERR_INTERNAL'
  return {
    status: error instanceof ApiError ? error.status : (STATUS_BY_CODE.get(errorCode) ?? 500),
    body: {
      name: name ?? 'Error',
      code: errorCode,
      message: message ?? 'unknown error',
      hint: typeof hint === 'string' ? hint : (SYSTEM_HINTS.get(errorCode) ?? ''),
      ...(secrets && { secrets })
    }
  }
}
