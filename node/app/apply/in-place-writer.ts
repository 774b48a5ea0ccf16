/** Carries out the appends and the new modes of a plan. Unlike other changes, they go into the user's own entry. */
import fs from 'node:fs'
import { hasLinkAbove, nativePath, stampOf, statOf, versionOf } from '../../files/tree/disk.ts'
import { setTime, syncPaths } from '../../files/tree/writer.ts'
import { writeAppend } from './appends.ts'
import type { Change, Journal } from './journal.ts'
import type { LargeFiles } from './large-files.ts'
import { changesMode, type Decision, type Local } from './plan.ts'
import { outcomeOf, Skipped } from './steps.ts'

type InPlace = Decision & { local: Local }

/**
 * Returns what differs from the plan: the version that each file has got, or why it is kept.
 * @param times the local time for each time in the result
 */
export async function writeInPlace(
  plan: readonly Decision[],
  times: ReadonlyMap<number, number>,
  journal: Journal,
  large: LargeFiles
): Promise<Map<Decision, Partial<Decision>>> {
  const files = plan.filter((file): file is InPlace => file.action === 'append' || file.action === 'chmod')
  const outcomes = new Map<Decision, Partial<Decision>>()
  if (files.length === 0) return outcomes
  const writes = files.map((file) => {
    const earlier = journal.changeAt(file.path)
    return { file, earlier, change: changeOf(file, earlier) }
  })
  await journal.record(writes.map(({ change }) => change))
  for (const write of writes) {
    const { file, earlier } = write
    const { path, local, append, origin } = file
    const before = statOf(path)
    try {
      if (file.action === 'append' && append !== undefined) {
        await large.giveBack(path, local.version, false)
        write.change = { ...write.change, appended: await writeAppend(file, append, local.stamp) }
        setTime(path, Math.max(before?.mtimeMs ?? 0, times.get(file.mtimeMs) ?? 0))
        const isEdited = local.isEdited || stampOf(before) !== local.stamp
        outcomes.set(file, { version: await versionOf(path).catch(() => 'unreadable'), local: { ...local, isEdited } })
      }
      if (origin !== undefined && changesMode(file)) setMode(path, origin.mode)
    } catch (error) {
      if (!outcomes.has(file)) write.change = earlier ?? { ...write.change, isUndone: true }
      outcomes.set(file, outcomeOf(error))
    }
  }
  await syncPaths(files.map(({ path }) => path))
  await journal.record(writes.map(({ change }) => change))
  return outcomes
}

function changeOf(file: InPlace, earlier: Change | undefined): Change {
  const { path, local, append } = file
  const change = { path, before: local.version, isUndone: false, ...(changesMode(file) && { mode: local.mode }) }
  if (file.action !== 'append' || append === undefined)
    return { ...change, after: local.version, ...(earlier?.isUndone === false && { previous: earlier }) }
  const { range, digest, arrivedBytes } = append
  const at = (statOf(path)?.size ?? 0) - arrivedBytes
  return { ...change, after: digest, appended: { at, end: at + range.end - range.at } }
}

/** @throws if a link leads to the entry */
export function setMode(path: string, mode: number): void {
  if (hasLinkAbove(path)) throw new Skipped('through-link')
  const fd = fs.openSync(nativePath(path), fs.constants.O_RDONLY | fs.constants.O_NOFOLLOW | fs.constants.O_NONBLOCK)
  try {
    fs.fchmodSync(fd, mode & 0o7777)
  } finally {
    fs.closeSync(fd)
  }
}
