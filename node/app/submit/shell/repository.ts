/** Finds whether a job would lack its repository: the files above the working directory, or the commit. */
import { readdir, realpath } from 'node:fs/promises'
import { join, relative } from 'node:path'
import { CODE_FOLDER, INSTALLED_IN } from '../../../core/installation.ts'
import { someNames } from '../../../core/text/some-names.ts'
import { shownName } from '../../../files/archive/byte-names.ts'
import { askGit, isRepository } from '../../../files/archive/git-repository.ts'
import { readRules } from '../../../files/archive/ignore-files.ts'
import { readCommand, shellTextOf } from '../../../files/project/command.ts'
import { listCode, readCode } from '../../../files/project/listing.ts'
import { GIT_HISTORY, type Missing, type ShellProject } from './missing.ts'
import { isWithin } from '../../../machine/privileged/host/within.ts'
import { RESULTS_FOLDER } from '../../../files/ignored-results.ts'

const MAX_NAMES = 3
const BUILD_PRODUCT = /(\/(build|dist)|\.egg-info)\/$/
const ASKS_FOR_COMMIT = /rev-parse|git["', ]+(describe|log|show)|head\.(object|commit)|\.git\/HEAD/
const PROGRAM_FILE = /\.(py|sh|sbatch|slurm)$|^Makefile$/
/** These ask git when a project is built or documented, not when it runs. */
const TOOLING = /^(setup\.py$|versioneer\.py$|docs?\/|\.)|\/_version\.py$/

const HISTORY: Missing = {
  kind: 'repository',
  name: GIT_HISTORY,
  label: 'git history (old content of changes, commits since the tag, your email)',
  fields: { repository: true, gitHistory: true },
  isOptional: true
}

export async function missingRepository(project: ShellProject): Promise<Missing[]> {
  const { repository, gitHistory, inPlace } = project.fields
  if (repository === false || !isRepository(project.root)) return []
  const dir = await realpath(project.dir)
  const root = await realpath(project.root)
  if ([INSTALLED_IN, CODE_FOLDER].some((own) => isWithin(dir, own))) return []
  const hasCommit = askGit(root, 'rev-parse', '--verify', 'HEAD') !== undefined
  const history = hasCommit && gitHistory === undefined ? [HISTORY] : []
  if (repository === true) return history
  const above = await namesAbove(root, dir)
  if (above === undefined) return []
  // A library may ask git too, which no search of the project's code can tell. So a job in place always asks.
  const isOptional =
    inPlace !== true && above.length === 0 && !(hasCommit && (await asksForCommit(project.command, dir, root)))
  const label = root === dir ? 'the git commit' : `the repository (${someNames(above, MAX_NAMES) || 'for its commit'})`
  // Consent to the commit is no consent to the other directories.
  const name = root === dir ? '.git' : '.'
  return [{ kind: 'repository', name, label, fields: { repository: true }, isOptional }, ...history]
}

/**
 * What lies beside the way from the root to `dir`, directories first and build products last.
 * Undefined if the repository ignores `dir`.
 */
async function namesAbove(root: string, dir: string): Promise<string[] | undefined> {
  if (root === dir) return []
  const names: string[] = []
  let folder = root
  let rules = await readRules(root)
  for (const name of relative(root, dir).split('/')) {
    if (rules.ignores(name, true)) return undefined
    for (const entry of await readdir(folder, { withFileTypes: true })) {
      const isOther = entry.name !== name && entry.name !== RESULTS_FOLDER && !entry.name.startsWith('.')
      if (isOther && !rules.ignores(entry.name, entry.isDirectory()))
        names.push(shownName(relative(dir, join(folder, entry.name))) + (entry.isDirectory() ? '/' : ''))
    }
    folder = join(folder, name)
    rules = await readRules(folder, { rules, name })
  }
  // A rule such as `scratch/*` does not apply to a working directory, but it would to the repository.
  if ((await readRules(dir)).warnings.length > (await readRules(root)).warnings.length) return undefined
  const rankOf = (name: string): number => (BUILD_PRODUCT.test(name) ? 2 : Number(!name.endsWith('/')))
  return names.toSorted((a, b) => rankOf(a) - rankOf(b))
}

async function asksForCommit(command: readonly string[], dir: string, root: string): Promise<boolean> {
  if (ASKS_FOR_COMMIT.test(shellTextOf(readCommand(command, dir, root)))) return true
  // The upload reports a directory that cannot be listed.
  const paths = await listCode(root).catch(() => [])
  return paths.some(
    (path) => PROGRAM_FILE.test(path) && !TOOLING.test(path) && ASKS_FOR_COMMIT.test(readCode(join(root, path)))
  )
}
