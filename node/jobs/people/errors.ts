import { SwarmError } from '../../../protocol/errors.ts'

export const PeopleErrorCode = {
  unknown: 'ERR_PERSON_UNKNOWN',
  own: 'ERR_PERSON_OWN',
  banned: 'ERR_PERSON_BANNED',
  badRule: 'ERR_ONLY',
  tooMany: 'ERR_PERSON_TOO_MANY',
  unsaved: 'ERR_PEOPLE_UNSAVED',
  taken: 'ERR_PROJECT_TAKEN'
} as const
export type PeopleErrorCode = (typeof PeopleErrorCode)[keyof typeof PeopleErrorCode]

/**
 * A failed request about friends or bans. The message says what to do next. The code `own` means that the request is
 * not allowed for this node or the owner's other machines, and `badRule` that an `--only` rule or a name is not
 * acceptable.
 */
export class PeopleError extends SwarmError<PeopleErrorCode> {
  constructor(code: PeopleErrorCode, message: string, options?: ErrorOptions) {
    super('PeopleError', code, message, options)
  }
}
