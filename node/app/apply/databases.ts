/**
 * An SQLite database is several files. Beside the journal of another version it is corrupt, so they are applied together
 * or not at all. No IO.
 */
import type { Decision, Local } from './plan.ts'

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

/** Gives the files of each local database the same questions, and keeps them all if one of them must stay. */
export function withWholeDatabases(plan: readonly Decision[], local: ReadonlyMap<string, Local>): Decision[] {
  const groups = Map.groupBy(plan, ({ path }) => databasePathOf(path))
  return plan.map((file): Decision => {
    const database = databasePathOf(file.path)
    if (local.get(database)?.isDatabase !== true || file.action === 'keep' || file.action === 'same') return file
    const group = groups.get(database) ?? []
    const stays = (path: string): boolean => !group.some((each) => each.path === path)
    const isMixed =
      group.some(({ action }) => action === 'keep') ||
      (stays(database) && local.get(database)?.isChanged === true) ||
      journalsOf(database).some((journal) => stays(journal) && local.get(journal)?.isEmpty === false)
    if (isMixed) return { ...file, action: 'keep', reason: 'database', questions: [] }
    return { ...file, questions: [...new Set(group.flatMap(({ questions }) => questions))] }
  })
}
