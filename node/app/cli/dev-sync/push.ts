/** Sends local edits to a `swarm dev` session. */
import { dirname, join } from 'node:path'
import { someNames } from '../../../core/text/some-names.ts'
import { pathIn, shownName } from '../../../files/archive/byte-names.ts'
import { statOf } from '../../../files/tree/disk.ts'
import { bytes, count } from '../../format/units.ts'
import type { Baseline } from './baseline.ts'
import type { LocalTree } from './local-tree.ts'
import type { RemoteTree } from './remote-tree.ts'
import { ABSENT_VERSION, lstatIfExists, isFileVersion } from './version.ts'

/**
 * A push above either limit is announced in the session, since the user could start a program before it has finished.
 */
const LARGE_PUSH_FILES = 200
const LARGE_PUSH_BYTES = 4 << 20
const MAX_TRIES = 5

export interface SyncContext {
  tree: LocalTree
  /** The file versions that have already been sent. */
  baseline: Baseline
  remote: RemoteTree
  /** Rejects if a dataset's `--only` rule forbids sending one of these files to the job's providers. */
  admit: (files: string[]) => Promise<void>
  /** Reports a notice to the user. */
  notify: (text: string) => void
}

/** Resolves with the paths that were sent or deleted. Rejects unless the session is up to date afterwards. */
export async function push(context: SyncContext): Promise<string[]> {
  const { tree, baseline } = context
  let sent: string[] = []
  for (let tries = 1; ; tries++) {
    await tree.refresh()
    const differing = [...tree.entries.keys(), ...baseline.paths()].filter(
      (path) => !baseline.isAtVersion(path, tree.version(path)) && !tree.isOnlyIncluded(path)
    )
    const paths = [...new Set(differing)].toSorted()
    for (const path of paths) tree.retimed.add(dirname(path))
    // An edit gets the time of its arrival, or it could look older than what the session has built from the last version.
    for (const path of paths)
      if (baseline.isAtVersion(path, ABSENT_VERSION)) tree.retimed.add(path)
      else tree.retimed.delete(path)
    const changedWhileReading = paths.length === 0 ? [] : await send(context, paths)
    await sendTimes(context)
    sent = [...sent, ...paths]
    if (changedWhileReading.length === 0) return sent
    if (tries === MAX_TRIES)
      throw new Error(`${formatPathList(changedWhileReading)} keeps changing; wait, or list it in .swarmignore`)
    for (const path of changedWhileReading) tree.touch(path)
  }
}

/**
 * Returns the files that changed while they were being read.
 * @param paths sorted with parents first
 */
async function send({ tree, baseline, remote, admit, notify }: SyncContext, paths: string[]): Promise<string[]> {
  const deleted = paths.filter((path) => tree.version(path) === ABSENT_VERSION).toReversed()
  const present = paths.filter((path) => tree.version(path) !== ABSENT_VERSION)
  await admit(present.filter((path) => isFileVersion(tree.version(path))).map((path) => join(tree.dir, path)))
  const size = present.reduce((sum, path) => sum + (tree.entries.get(path)?.sizeBytes ?? 0), 0)
  const largePushSummary =
    paths.length > LARGE_PUSH_FILES || size > LARGE_PUSH_BYTES ? `${count(paths.length, 'file')}, ${bytes(size)}` : ''
  if (largePushSummary !== '') await remote.request('tell', `syncing ${largePushSummary} …`)
  for (const path of paths) baseline.expect(path, tree.version(path))
  await baseline.save()
  const changedWhileReading: string[] = []
  const problems: string[] = []
  const edits = [...deleted, ...present].map((path) => {
    const version = tree.version(path)
    const content = isFileVersion(version) ? tree.content(path) : []
    return { path, version, replaces: baseline.possible(path), content }
  })
  await remote.put(edits, ({ path, version }, { isDone, kept, problem }) => {
    // `kept` lists conflicts: each path, and the name under which its remote version was kept.
    for (const [original, copy] of kept)
      notify(`${shownName(original)} changed on both sides; the remote version was renamed to ${shownName(copy)}`)
    if (isDone) baseline.confirm(path, version)
    else if (problem === undefined) changedWhileReading.push(path)
    else problems.push(`${shownName(path)} (${problem})`)
  })
  await baseline.save()
  if (problems.length > 0) throw new Error(`cannot write ${someNames(problems, 3)} in the session`)
  if (largePushSummary !== '' && changedWhileReading.length === 0)
    await remote.request('tell', `synced ${largePushSummary}`)
  await reportExcluded(tree, deleted, notify)
  return changedWhileReading
}

/** Times go last, since each new entry changes the time of its directory. */
async function sendTimes({ tree, remote }: SyncContext): Promise<void> {
  const times = [...tree.retimed].flatMap((path) => {
    const info = tree.entries.has(path) ? statOf(join(tree.dir, path)) : undefined
    return info === undefined ? [] : [[path, tree.version(path), info.mtimeMs]]
  })
  if (times.length > 0) await remote.request('times', times)
  tree.retimed.clear()
}

async function reportExcluded(tree: LocalTree, deleted: string[], notify: SyncContext['notify']): Promise<void> {
  const excluded: string[] = []
  for (const path of deleted.toReversed()) {
    const info = lstatIfExists(pathIn(tree.dir, path))
    if (info !== undefined && (await tree.ignores(path, info.isDirectory()))) excluded.push(path)
  }
  if (excluded.length > 0) notify(`now ignored, and so removed from the session: ${formatPathList(excluded)}`)
}

export function formatPathList(paths: readonly string[]): string {
  return someNames(paths.map(shownName), 5)
}
