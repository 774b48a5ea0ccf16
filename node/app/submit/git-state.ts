/** Adds the state of its repository to a job with `--repository`, so that git works in the job. */
import { existsSync } from 'node:fs'
import { resolve } from 'node:path'
import { CacheEntry } from '../../core/cache-entry.ts'
import { isNodeWritten } from '../../core/disk/node-written.ts'
import { readHistory, readTips } from '../../files/archive/git/history.ts'
import { readGitState } from '../../files/archive/git/read-state.ts'
import { GitReader, problemOf } from '../../files/archive/git/reader.ts'
import { GitHistorySchema, GitStateSchema } from '../../files/archive/git/state.ts'
import { type Repository, uploadRoot } from '../../files/archive/upload-root.ts'

interface Job {
  repository?: Repository | undefined
  data?: ReadonlyArray<{ path?: string | undefined; placeIn?: string | undefined }> | undefined
}

/**
 * If the state cannot be read, the job still gets the commit, and the node warns of that.
 * @param excluded absolute paths that the job does not upload
 */
export async function withGitState<Submitted extends Job>(
  job: Submitted,
  dir: string,
  excluded: readonly string[],
  env: NodeJS.ProcessEnv
): Promise<Submitted> {
  const { repository, data = [] } = job
  if (repository === undefined) return job
  const datasets = data.flatMap(({ path, placeIn }) => (path === undefined || placeIn !== undefined ? [] : path))
  const without = [...excluded, ...datasets].map((path) => resolve(path))
  try {
    return {
      ...job,
      repository: { ...repository, ...(await saveState(uploadRoot(dir, job), repository, without, env)) }
    }
  } catch (error) {
    return { ...job, repository: { ...repository, problem: problemOf(error) } }
  }
}

async function saveState(
  root: string,
  repository: Repository,
  excluded: readonly string[],
  env: NodeJS.ProcessEnv
): Promise<Pick<Repository, 'stateFile' | 'historyFile'>> {
  // `git status` runs the filters that the repository's settings name.
  if (isNodeWritten(root)) throw new Error('a confined node could have changed this repository')
  const { head, hasHistory } = repository
  const warnings: string[] = []
  const withoutHistory = (error: unknown): undefined =>
    void warnings.push(`the job gets no git history: ${problemOf(error)}`)
  const historyFile =
    hasHistory === true && head !== undefined
      ? await saveHistory(root, head.commit, env).catch(withoutHistory)
      : undefined
  // The parents of the commit are history too.
  const read = await readGitState(
    root,
    { ...repository, hasHistory: hasHistory === true && warnings.length === 0 },
    excluded
  )
  const state = { ...read, warnings: [...warnings, ...read.warnings] }
  const stateFile = await saved(new CacheEntry('git-states', state, GitStateSchema, env), state)
  return { stateFile, ...(historyFile !== undefined && { historyFile }) }
}

/** The history is packed once for each commit. */
async function saveHistory(root: string, commit: string, env: NodeJS.ProcessEnv): Promise<string> {
  const reader = await GitReader.of(root)
  const tips = await readTips(reader, commit)
  const entry = new CacheEntry('git-histories', tips, GitHistorySchema, env)
  return existsSync(entry.file) ? entry.file : await saved(entry, await readHistory(reader, tips))
}

async function saved<T>(entry: CacheEntry<T>, value: T): Promise<string> {
  await entry.write(value)
  if (!existsSync(entry.file)) throw new Error(`${entry.file} cannot be written`)
  return entry.file
}
