import { ownValue } from '../../../protocol/own-value.ts'
import type { JobId } from '../../../protocol/messages/messages.ts'
import { errorsNamed } from '../../../protocol/errors.ts'

export const DataErrorCode = {
  /** The path does not exist. */
  missing: 'ERR_DATA_MISSING',
  /** The dataset has no files, or only empty ones. */
  empty: 'ERR_DATA_EMPTY',
  /** The name is not valid, or already used. */
  name: 'ERR_DATA_NAME',
  /** No data set has this name. */
  unknown: 'ERR_DATA_UNKNOWN',
  /** The result of an earlier job is available neither from its provider nor locally. */
  gone: 'ERR_DATA_GONE',
  /** A file has changed since it was hashed. */
  changed: 'ERR_DATA_CHANGED',
  /** A file cannot be read, or is neither a file nor a folder. */
  unreadable: 'ERR_DATA_UNREADABLE',
  tooLarge: 'ERR_DATA_TOO_LARGE',
  /** A manifest is invalid, or does not match its digest. */
  manifest: 'ERR_DATA_MANIFEST',
  /** No source could send the bytes. */
  source: 'ERR_DATA_SOURCE',
  /** The download from this host's model hub failed. */
  hub: 'ERR_DATA_HUB',
  /** The gate process, which blocks programs from opening incomplete files, has died. */
  gate: 'ERR_DATA_GATE',
  /** This host's disk or cache is full. */
  full: 'ERR_DATA_FULL'
} as const
export type DataErrorCode = (typeof DataErrorCode)[keyof typeof DataErrorCode]

/** A data set that cannot be named, read or fetched. The message names the set and the file, and says what to do. */
export class DataError extends errorsNamed<DataErrorCode>('DataError') {}

/** The provider that stored an earlier job's result is offline or no longer has it. */
export class ResultGoneError extends DataError {
  readonly job: JobId

  constructor(name: string, job: JobId, options?: ErrorOptions) {
    const message = `dataset ${name}: the provider that stored the result of ${job} no longer has it, or is offline: run that job again`
    super(DataErrorCode.gone, message, options)
    this.job = job
  }
}

/** The provider that stores an earlier job's result is online, but has not sent it. */
export function holderBusyError(name: string, job: JobId, cause: unknown): DataError {
  const message = `dataset ${name}: the provider that stores the result of ${job} is too busy to send it: try again later`
  return new DataError(DataErrorCode.source, message, { cause })
}

/** The files of a dataset differ from those that were hashed. */
export class ChangedDatasetError extends DataError {
  readonly dataset: string

  constructor(dataset: string, reason: string, options?: ErrorOptions) {
    super(DataErrorCode.changed, `dataset ${dataset}: ${reason}`, options)
    this.dataset = dataset
  }
}

export function isChangedData(error: unknown): boolean {
  return error instanceof DataError && error.code === DataErrorCode.changed
}

/** Prefixes the dataset's name to any `DataError` that `work` rejects with. */
export async function withDatasetName<T>(name: string, work: Promise<T>): Promise<T> {
  return await work.catch((error: unknown) => {
    if (isChangedData(error)) throw new ChangedDatasetError(name, (error as Error).message, { cause: error })
    throw error instanceof DataError
      ? new DataError(error.code, `dataset ${name}: ${error.message}`, { cause: error })
      : error
  })
}

/** A dataset's display name. Strips the digest from an image name. */
export function withoutDigest(name: string): string {
  return name.replace(/@sha256:\w+$/, '')
}

/** Wraps the error that stopped a dataset's download in a `DataError`. */
export function failureOf(name: string, error: unknown, isFromHub: boolean): DataError {
  const { code, message } = error as { code?: string; message: string }
  const hostErrorCodes: Record<string, DataErrorCode> = {
    'cache-full': DataErrorCode.full,
    'disk-full': DataErrorCode.full,
    'gate-failed': DataErrorCode.gate
  }
  const kind = ownValue(hostErrorCodes, code ?? '') ?? (isFromHub ? DataErrorCode.hub : DataErrorCode.source)
  return new DataError(kind, `dataset ${name}: ${message}`, { cause: error })
}
