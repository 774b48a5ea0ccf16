import { SwarmError } from '../../../protocol/errors.ts'

/** A request is refused. The message tells the sender what to do about it. */
export class JobApiRefusal extends SwarmError {
  /** The HTTP status, such as 404 or 507. */
  readonly status: number

  constructor(status: number, message: string) {
    super('JobApiRefusal', 'ERR_DOOR_REFUSED', message)
    this.status = status
  }
}
