/** The files that make up an SQLite database. */

export const DATABASE_HEADER = 'SQLite format 3\0'

/** These hold pages of the database, whereas `-shm` is only an index. */
const JOURNAL_SUFFIXES = ['-wal', '-journal']

/** The database that this path belongs to, if it belongs to one. */
export function databasePathOf(path: string): string {
  return path.replace(/-(wal|journal|shm)$/, '')
}

export function journalsOf(database: string): string[] {
  return JOURNAL_SUFFIXES.map((suffix) => database + suffix)
}
