import { SwarmError } from '../../../protocol/errors.ts'

/** An HTTP error response of the job API. The message tells the client what to do about it. */
export class JobApiRefusal extends SwarmError {
  /** The HTTP status, such as 404 or 507. */
  readonly status: number

  constructor(status: number, message: string) {
    super('JobApiRefusal', 'ERR_DOOR_REFUSED', message)
    this.status = status
  }
}
