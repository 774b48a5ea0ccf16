/** A small JSON file of lists, such as friends or projects. It is always read and written in full. */
import { existsSync, readFileSync } from 'node:fs'
import { tryParseJsonObject } from '../../core/text/json.ts'
import { PeopleError, PeopleErrorCode } from './errors.ts'
import { goodCopyPath, saveState } from '../../core/disk/last-good.ts'

/**
 * @param empty the result if the file is missing. A damaged file throws instead, because without its bans a node would
 * admit anybody.
 * @throws PeopleError damaged
 */
export function readLists<Lists extends object>(file: string, empty: Lists): Lists {
  if (!existsSync(file)) return empty
  const listsIn = (path: string): Lists | undefined => {
    const lists = tryParseJsonObject(new TextDecoder().decode(readFileSync(path))) ?? {}
    return Object.keys(empty).every((name) => Array.isArray(lists[name])) ? (lists as Lists) : undefined
  }
  const lists = listsIn(file)
  if (lists !== undefined) return lists
  const copy = goodCopyPath(file)
  const source =
    copy === undefined || listsIn(copy) === undefined
      ? `a backup, or delete it to start with no ${Object.keys(empty).join(' or ')}`
      : `its last good copy ${copy}`
  const message = `${file} is damaged: restore it from ${source}`
  throw new PeopleError(PeopleErrorCode.damaged, message)
}

/** Throws if the disk is full, and leaves the file unchanged. */
export function saveLists(file: string, lists: object): void {
  saveState(file, `${JSON.stringify(lists, null, 2)}\n`)
}
