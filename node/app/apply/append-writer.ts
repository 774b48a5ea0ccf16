/** Carries out the appends of a plan. Unlike other changes, they go into the user's file, and are not staged. */
import { stampOf, statOf, versionOf } from '../../files/tree/disk.ts'
import { setTime, syncPaths } from '../../files/tree/writer.ts'
import { writeAppend } from './appends.ts'
import type { Change, Journal } from './journal.ts'
import type { LargeFiles } from './large-files.ts'
import type { Append, Decision, Local } from './plan.ts'
import { outcomeOf } from './steps.ts'

type Appending = Decision & { append: Append; local: Local }

/**
 * Returns what differs from the plan: the version that each file has got, or why it is kept.
 * @param times the local time for each time in the result
 */
export async function writeAppends(
  plan: readonly Decision[],
  times: ReadonlyMap<number, number>,
  journal: Journal,
  large: LargeFiles
): Promise<Map<Decision, Partial<Decision>>> {
  const files = plan.filter((file): file is Appending => file.action === 'append')
  const outcomes = new Map<Decision, Partial<Decision>>()
  if (files.length === 0) return outcomes
  const earlier = new Map(files.map((file) => [file, journal.changeAt(file.path)]))
  await journal.record(files.map(changeOf))
  const changes: Change[] = []
  for (const file of files) {
    const { path, local } = file
    const change = changeOf(file)
    const before = statOf(path)
    try {
      await large.giveBack(path, local.version, false)
      const appended = await writeAppend(file, file.append, local.stamp)
      changes.push({ ...change, appended })
      setTime(path, Math.max(before?.mtimeMs ?? 0, times.get(file.mtimeMs) ?? 0))
      const isEdited = local.isEdited || stampOf(before) !== local.stamp
      outcomes.set(file, { version: await versionOf(path).catch(() => 'unreadable'), local: { ...local, isEdited } })
    } catch (error) {
      changes.push(earlier.get(file) ?? { ...change, isUndone: true })
      outcomes.set(file, outcomeOf(error))
    }
  }
  await syncPaths(files.map(({ path }) => path))
  await journal.record(changes)
  return outcomes
}

function changeOf({ path, local, append: { range, digest, arrivedBytes } }: Appending): Change {
  const at = (statOf(path)?.size ?? 0) - arrivedBytes
  const appended = { at, end: at + range.end - range.at }
  return { path, before: local.version, after: digest, isUndone: false, appended }
}
