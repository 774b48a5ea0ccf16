/** A small file with lists, such as friends or projects. It is read and written as a whole. */
import { existsSync, readFileSync } from 'node:fs'
import { fieldsIn } from '../../core/text/json.ts'
import { PeopleError, PeopleErrorCode } from './errors.ts'
import { goodCopyPath, saveState } from '../../core/disk/last-good.ts'

/**
 * @param empty what there is without a file. A damaged one counts for more: without its bans, a node would let anybody in
 * @throws PeopleError damaged
 */
export function readLists<Lists extends object>(file: string, empty: Lists): Lists {
  if (!existsSync(file)) return empty
  const listsIn = (path: string): Lists | undefined => {
    const lists = fieldsIn(new TextDecoder().decode(readFileSync(path))) ?? {}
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

/** Throws if there is no space, and then the file is as before. */
export function saveLists(file: string, lists: object): void {
  saveState(file, `${JSON.stringify(lists, null, 2)}\n`)
}
