/** Sends local edits to a session. */
import { join } from 'node:path'
import { someNames } from '../../../core/text/some-names.ts'
import { pathIn, shownName } from '../../../files/archive/byte-names.ts'
import { bytes, count } from '../../format/units.ts'
import type { Baseline } from './baseline.ts'
import type { LocalTree } from './local-tree.ts'
import type { RemoteTree } from './remote-tree.ts'
import { ABSENT, infoOf, isFile } from './version.ts'

/** Beyond these, the user could start a program before everything has arrived. */
const MANY_FILES = 200
const MANY_BYTES = 4 << 20
const MAX_TRIES = 5

export interface Sides {
  tree: LocalTree
  baseline: Baseline
  remote: RemoteTree
  /** Rejects if the rule of a dataset keeps one of these files from the job's providers. */
  admit: (files: string[]) => Promise<void>
  /** Gets what the user has to know. */
  notify: (text: string) => void
}

/** Resolves with the paths that were sent or deleted. Rejects unless the session is up to date afterwards. */
export async function push(sides: Sides): Promise<string[]> {
  const { tree, baseline } = sides
  let sent: string[] = []
  for (let tries = 1; ; tries++) {
    await tree.refresh()
    const differing = [...tree.entries.keys(), ...baseline.paths()].filter(
      (path) => !baseline.is(path, tree.version(path))
    )
    if (differing.length === 0) return sent
    const paths = [...new Set(differing)].toSorted()
    const changing = await send(sides, paths)
    sent = [...sent, ...paths]
    if (changing.length === 0) return sent
    if (tries === MAX_TRIES) throw new Error(`${names(changing)} keeps changing; wait, or list it in .swarmignore`)
    for (const path of changing) tree.touch(path)
  }
}

/** Resolves with the files that changed while they were read. @param paths parents first */
async function send({ tree, baseline, remote, admit, notify }: Sides, paths: string[]): Promise<string[]> {
  const deleted = paths.filter((path) => tree.version(path) === ABSENT).toReversed()
  const present = paths.filter((path) => tree.version(path) !== ABSENT)
  await admit(present.filter((path) => isFile(tree.version(path))).map((path) => join(tree.dir, path)))
  const size = present.reduce((sum, path) => sum + (tree.entries.get(path)?.sizeBytes ?? 0), 0)
  const large = paths.length > MANY_FILES || size > MANY_BYTES ? `${count(paths.length, 'file')}, ${bytes(size)}` : ''
  if (large !== '') await remote.ask('tell', `syncing ${large} …`)
  for (const path of paths) baseline.expect(path, tree.version(path))
  await baseline.save()
  const changing: string[] = []
  const problems: string[] = []
  const answers: Array<Promise<void>> = []
  for (const path of [...deleted, ...present]) {
    const version = tree.version(path)
    const content = isFile(version) ? tree.content(path) : []
    const { answer } = await remote.put([path, version, baseline.possible(path)], content)
    const handled = answer.then(({ isDone, kept, problem }) => {
      for (const [own, copy] of kept)
        notify(`${shownName(own)} changed on both sides; the remote version was renamed to ${shownName(copy)}`)
      if (isDone) baseline.confirm(path, version)
      else if (problem === undefined) changing.push(path)
      else problems.push(`${shownName(path)} (${problem})`)
    })
    handled.catch(() => {})
    answers.push(handled)
  }
  await Promise.all(answers)
  await baseline.save()
  if (problems.length > 0) throw new Error(`cannot write ${someNames(problems, 3)} in the session`)
  if (large !== '' && changing.length === 0) await remote.ask('tell', `synced ${large}`)
  await reportExcluded(tree, deleted, notify)
  return changing
}

async function reportExcluded(tree: LocalTree, deleted: string[], notify: Sides['notify']): Promise<void> {
  const excluded: string[] = []
  for (const path of deleted.toReversed()) {
    const info = infoOf(pathIn(tree.dir, path))
    if (info !== undefined && (await tree.ignores(path, info.isDirectory()))) excluded.push(path)
  }
  if (excluded.length > 0) notify(`now ignored, and so removed from the session: ${names(excluded)}`)
}

export function names(paths: readonly string[]): string {
  return someNames(paths.map(shownName), 5)
}
