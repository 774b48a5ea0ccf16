import { SwarmError } from '../../../../protocol/errors.ts'

const MAX_QUOTED = 60

/** Examples that cannot be trained. Each caller adds what it knows in front: the line, then the file. */
export class ExamplesError extends SwarmError<'ERR_EXAMPLES'> {
  override readonly hint: string
  /** The next step with `--columns`, which the API does not have. */
  readonly columnsHint: string

  constructor(message: string, hint = '', columnsHint = '') {
    super('ExamplesError', 'ERR_EXAMPLES', message)
    this.hint = hint
    this.columnsHint = columnsHint
  }
}

/** Puts `prefix` before the message of an `ExamplesError`. Other errors stay as they are. */
export function prefixed(prefix: string, error: unknown): unknown {
  return error instanceof ExamplesError
    ? new ExamplesError(prefix + error.message, error.hint, error.columnsHint)
    : error
}

/** The `columnsHint` for a column that may be metadata. */
export function ignoreHint(column: string): string {
  return `if that column means something else, ignore it with --columns ${column}=`
}

export function excerpt(text: string): string {
  return text.length > MAX_QUOTED ? `${text.slice(0, MAX_QUOTED).toWellFormed()}…` : text
}
