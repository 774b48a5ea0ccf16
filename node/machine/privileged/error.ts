/** Error codes of privileged operations. Each has one cause that the user can act on. */
export type PrivilegedErrorCode =
  | 'bad-argument'
  | 'missing-ability'
  | 'missing-tool'
  | 'tool-failed'
  | 'device-failed'
  | 'port-in-use'
  | 'no-network'
  | 'no-sandbox'
  | 'sandbox-failed'
  | 'attach-failed'
  | 'gate-failed'
  | 'gpu-missing'
  | 'power-limit'
  | 'connect-failed'
  | 'listen-failed'
  | 'path-blocked'
  | 'egress-failed'
  | 'destroy-incomplete'

/**
 * The only error that leaves `node/machine/privileged`. Its message says what to do, and never contains a key or a job's data.
 */
export class PrivilegedError extends Error {
  readonly code: PrivilegedErrorCode

  constructor(code: PrivilegedErrorCode, message: string, cause?: unknown) {
    super(message, { cause })
    this.name = 'PrivilegedError'
    this.code = code
  }
}
