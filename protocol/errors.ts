/** The base class of all errors that Swarm throws. `name` is for display, and `code` for programs. */
export class SwarmError<Code extends string = string> extends Error {
  override readonly name: string
  readonly code: Code
  /** The suggested fix or next command, if the message does not include it. */
  declare readonly hint?: string

  constructor(name: string, code: Code, message: string, options?: ErrorOptions) {
    super(message, options)
    this.name = name
    this.code = code
  }
}

/** Creates a named base class: `class DataError extends errorsNamed<DataErrorCode>('DataError') {}`. */
export function errorsNamed<Code extends string>(
  name: string
): new (
  code: Code,
  message: string,
  options?: ErrorOptions
) => SwarmError<Code> {
  return class extends SwarmError<Code> {
    constructor(code: Code, message: string, options?: ErrorOptions) {
      super(name, code, message, options)
    }
  }
}

/**
 * Like `errorsNamed`, for errors with one fixed code: `class MeshError extends errorsWith('MeshError',
 * 'ERR_MESH_NO_PATH') {}`.
 */
export function errorsWith(name: string, code: string): new (message: string, options?: ErrorOptions) => SwarmError {
  return class extends SwarmError {
    constructor(message: string, options?: ErrorOptions) {
      super(name, code, message, options)
    }
  }
}

/**
 * Why received bytes are not a valid message. It is a value and not an exception, because strangers may send anything.
 */
export interface Malformed {
  field: string
  reason: string
}
