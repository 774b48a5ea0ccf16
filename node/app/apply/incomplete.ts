/**
 * The applied results of lost providers from which no job can continue. A new job gets the project, but no file of the
 * home, `/tmp` or `$SWARM_OUTPUT`, so it would skip the work that the project records as done.
 */
import { rmSync } from 'node:fs'
import { join, relative } from 'node:path'
import * as z from 'zod'
import { makeFolder } from '../../core/disk/folder.ts'
import { replaceFile } from '../../core/disk/replace-file.ts'
import { readJsonSync } from '../../core/text/json.ts'
import { readOutputs } from '../../files/transfer/result-notes.ts'
import { namesIn, statOf } from '../../files/tree/disk.ts'
import { isWithin } from '../../machine/privileged/host/within.ts'
import type { Decision } from './plan.ts'
import { type JobRecord, projectPath, readRecord, rootOf } from './record.ts'

const MAX_PATHS = 1000

export interface Unresumable {
  record: JobRecord
  /** The files that a new job would lack, as the program knows them. */
  paths: string[]
}

/**
 * Notes the result if it has both progress in the project and files that a new job would lack.
 * @param folders the real path of each member's result
 */
export async function noteUnresumable(
  dataDir: string,
  record: JobRecord,
  folders: readonly string[],
  files: readonly Decision[]
): Promise<void> {
  const outputs = new Map<string, string>()
  for (const folder of folders) for (const name of await readOutputs(folder)) outputs.set(join(folder, name), name)
  const isInProject = ({ path }: Decision): boolean => isWithin(path, record.project)
  const isCached = ({ path }: Decision): boolean => isWithin(path, join(record.home, '.cache'))
  const outside = files.filter((file) => !isInProject(file) && !isCached(file) && file.type !== 'folder')
  const paths = [
    ...[...outputs.values()].map((name) => `$SWARM_OUTPUT/${name}`),
    ...outside.map(({ path }) => (isWithin(path, record.home) ? `~/${relative(record.home, path)}` : path))
  ]
  // Without progress in the project, a new job begins anew, which loses nothing.
  const hasProgress = files.some(
    (file) => isInProject(file) && file.type !== 'folder' && file.action !== 'keep' && !outputs.has(file.from)
  )
  if (paths.length === 0 || !hasProgress) return
  await makeFolder(notesFolder(dataDir, rootOf(record)), 0o700)
  await replaceFile(noteFile(dataDir, record), JSON.stringify(paths.slice(0, MAX_PATHS)))
}

export function readUnresumable(dataDir: string, root: string): Unresumable[] {
  const folder = notesFolder(dataDir, root)
  const records = (statOf(folder) === undefined ? [] : namesIn(folder)).flatMap((job) => readRecord(dataDir, job) ?? [])
  return records.map((record) => ({
    record,
    paths: z.array(z.string()).safeParse(readJsonSync(noteFile(dataDir, record))).data ?? []
  }))
}

/** Once the result is undone, or the user has accepted the loss. */
export function forgetUnresumable(dataDir: string, record: JobRecord): void {
  rmSync(noteFile(dataDir, record), { force: true })
}

function notesFolder(dataDir: string, root: string): string {
  return projectPath(dataDir, 'unresumable', root)
}

function noteFile(dataDir: string, record: JobRecord): string {
  return join(notesFolder(dataDir, rootOf(record)), record.job)
}
