/** Reads what `--repository` adds to a submission. */
import { relative } from 'node:path'
import { CODE_FOLDER } from '../../core/installation.ts'
import { askGit, repositoryOf } from '../../files/archive/git-repository.ts'
import { projectRoot, type Repository } from '../../files/archive/upload-root.ts'
import { UsageError } from '../command/errors.ts'

/**
 * @param dir the working directory with symlinks resolved, or '' if the job has none
 * @throws UsageError if it has no repository that may be uploaded
 */
export function readRepository(dir: string, env: NodeJS.ProcessEnv, hasHistory = false): Repository {
  // Engines and fine-tunings run one of Swarm's own directories.
  if (dir === '' || dir.startsWith(`${CODE_FOLDER}/node/`))
    throw new UsageError('--repository: this job uploads no directory of yours', 'remove --repository')
  const root = repositoryOf(dir)
  const hint = 'remove --repository; to upload more, name a parent directory with --working-dir'
  if (root === undefined) throw new UsageError(`--repository: ${dir} is not in a git repository`, hint)
  if (root !== projectRoot(dir, env))
    throw new UsageError(`--repository: the repository ${root} is a home directory, or contains one`, hint)
  const subdir = relative(root, dir)
  const line = (...args: string[]): string =>
    askGit(root, ...args)
      ?.toString()
      .trim() ?? ''
  const commit = line('rev-parse', '--verify', 'HEAD')
  const object = askGit(root, 'cat-file', 'commit', commit)?.toString('base64')
  const repository = { subdir, ...(hasHistory && { hasHistory }) }
  if (object === undefined) return repository
  return { ...repository, head: { commit, branch: line('symbolic-ref', 'HEAD').replace(/^refs\/heads\//, ''), object } }
}

/** Packages and launchers are detected in scripts, which are looked up from the working directory. */
export function withRelativeScripts(command: string[], repository: Repository | undefined): string[] {
  if (!repository?.subdir) return command
  const start = `/work/${repository.subdir}`
  return command.map((word) => (/^\/work\/\S+\.(py|sh)$/.test(word) ? `./${relative(start, word)}` : word))
}
