import { errorsWith } from '../../../protocol/errors.ts'

/** A request about a managed network's members is refused. The message says what to do next. */
export class MembersError extends errorsWith('MembersError', 'ERR_MEMBERS') {}
