import { SwarmError } from '../../../../protocol/errors.ts'

const MAX_QUOTED = 60

/** Invalid training data. Each caller prefixes the message with its own context: first the line, then the file. */
export class ExamplesError extends SwarmError<'ERR_EXAMPLES'> {
  override readonly hint: string
  /** A hint that involves `--columns`. It is separate, because the API has no such option. */
  readonly columnsHint: string

  constructor(message: string, hint = '', columnsHint = '') {
    super('ExamplesError', 'ERR_EXAMPLES', message)
    this.hint = hint
    this.columnsHint = columnsHint
  }
}

/** Prefixes the message of an `ExamplesError`. Other errors are returned unchanged. */
export function withErrorPrefix(prefix: string, error: unknown): unknown {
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
