/** Adds the state of its repository to a job with `--repository`, so that git works in the job. */
import { existsSync } from 'node:fs'
import { resolve } from 'node:path'
import { CacheEntry } from '../../core/cache-entry.ts'
import { isNodeWritten } from '../../core/disk/node-written.ts'
import { readGitState } from '../../files/archive/git/read-state.ts'
import { problemOf } from '../../files/archive/git/reader.ts'
import { GitStateSchema } from '../../files/archive/git/state.ts'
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
    const stateFile = await saveState(uploadRoot(dir, job), repository, without, env)
    return { ...job, repository: { ...repository, stateFile } }
  } catch (error) {
    return { ...job, repository: { ...repository, problem: problemOf(error) } }
  }
}

async function saveState(
  root: string,
  repository: Repository,
  excluded: readonly string[],
  env: NodeJS.ProcessEnv
): Promise<string> {
  // `git status` runs the filters that the repository's settings name.
  if (isNodeWritten(root)) throw new Error('a confined node could have changed this repository')
  const state = await readGitState(root, repository, excluded)
  const entry = new CacheEntry('git-states', state, GitStateSchema, env)
  await entry.write(state)
  if (!existsSync(entry.file)) throw new Error(`${entry.file} cannot be written`)
  return entry.file
}
