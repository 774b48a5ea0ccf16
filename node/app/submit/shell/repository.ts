/** Finds whether a job would lack its repository: the files above the working directory, or the commit. */
import { globSync } from 'node:fs'
import { readdir, realpath } from 'node:fs/promises'
import { join, relative } from 'node:path'
import { CODE_FOLDER, INSTALLED_IN } from '../../../core/installation.ts'
import { someNames } from '../../../core/text/some-names.ts'
import { shownName } from '../../../files/archive/byte-names.ts'
import { askGit, isRepository } from '../../../files/archive/git-repository.ts'
import { readRules } from '../../../files/archive/ignore-files.ts'
import { readCommand, shellTextOf } from '../../../files/project/command.ts'
import { readCode } from '../../../files/project/listing.ts'
import { projectCodeFiles } from './variables.ts'
import { GIT_HISTORY, type Missing, type ShellProject } from './missing.ts'
import { isWithin } from '../../../machine/privileged/host/within.ts'
import { RESULTS_FOLDER } from '../../../files/ignored-results.ts'

const MAX_NAMES = 3
const BUILD_PRODUCT = /(\/(build|dist)|\.egg-info)\/$/

/** Git itself, but not in the address of a package, and the packages that record the commit or read the history. */
const USES_GIT =
  /(?<!\w\.)\bgit\b(?![+@:])|\b(gitpython|pygit2|dulwich|dvc(live)?|mlflow|wandb|sacred|clearml|comet[-_]ml|neptune|setuptools[-_]scm|hatch-vcs|versioneer)\b/i
const DECLARATIONS = [
  'requirements*.{txt,in}',
  'pyproject.toml',
  'setup.cfg',
  'pixi.toml',
  'Pipfile',
  'environment*.{yml,yaml}'
]
const MAX_FILE_BYTES = 256 * 1024

const HISTORY: Missing = {
  kind: 'repository',
  name: GIT_HISTORY,
  label: 'git history (all commits and tags, old content of changes, your email)',
  fields: { repository: true, gitHistory: true }
}

export async function missingRepository(project: ShellProject): Promise<Missing[]> {
  const { repository, gitHistory } = project.fields
  if (repository === false || !isRepository(project.root)) return []
  const dir = await realpath(project.dir)
  const root = await realpath(project.root)
  if ([INSTALLED_IN, CODE_FOLDER].some((own) => isWithin(dir, own))) return []
  const hasCommit = askGit(root, 'rev-parse', '--verify', 'HEAD') !== undefined
  const isUnasked = !(await namesGit(project))
  const history = hasCommit && gitHistory === undefined ? [{ ...HISTORY, isUnasked }] : []
  if (repository === true) return history
  const above = await namesAbove(root, dir)
  if (above === undefined) return []
  const label = root === dir ? 'the git commit' : `the repository (${someNames(above, MAX_NAMES) || 'for its commit'})`
  // Consent to the commit is no consent to the other directories.
  const name = root === dir ? '.git' : '.'
  return [
    { kind: 'repository', name, label, fields: { repository: true }, isUnasked: isUnasked && above.length === 0 },
    ...history
  ]
}

/** Whether the command, the code or a declared package shows that the job uses git. */
async function namesGit(project: ShellProject): Promise<boolean> {
  const { dir, root, command, fields } = project
  const words = [shellTextOf(readCommand(command, dir, root)), fields.setup ?? [], fields.with ?? []].flat()
  if (USES_GIT.test(words.join('\n'))) return true
  const declarations = [dir, root].flatMap((folder) =>
    globSync(DECLARATIONS, { cwd: folder }).map((name) => join(folder, name))
  )
  const files = [...new Set(declarations), ...(await projectCodeFiles(project))]
  return files.some((path) => USES_GIT.test(readCode(path, MAX_FILE_BYTES).replaceAll(/^[ \t]*#.*/gm, '')))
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
