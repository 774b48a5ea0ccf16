/** Advice for a program that failed because the job lacked local files, environment variables or packages. */
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { dirname, join, relative } from 'node:path'
import { EndCause, ReasonCode } from '../../../protocol/messages/messages.ts'
import { peekText, readTextFile } from '../../core/disk/text-file.ts'
import { failureReasonIn } from '../../core/text/last-words.ts'
import { isLocal } from '../../jobs/fields/kinds.ts'
import type { JobView } from '../../jobs/job.ts'
import { normalName } from '../../lease/environment/packages/requirements.ts'
import { fittingEnvironment, projectExcludes } from '../../lease/environment/check/advice.ts'
import { findEnvironment, isTooOld } from '../../lease/environment/project/local/environment.ts'
import { projectNeeds } from '../../lease/environment/project/pyproject.ts'
import { hasSetupDependencies } from '../../lease/environment/project/requirement.ts'
import { programNeeds } from '../../lease/environment/project/program/imports.ts'
import { listCode } from '../../files/project/listing.ts'
import { KNOWN_MODULES, packageOf, packageProvides } from '../../lease/environment/project/program/python-modules.ts'
import { responseJson, type ApiClient } from '../http/client.ts'
import { shellWord } from '../format/text.ts'
import { missingVariables } from '../submit/shell/variables.ts'
import { lineEndingsAdvice } from './line-endings.ts'
import { type LocalFiles, missingFileAdvice } from './missing-file.ts'
import { NUMPY_1_BUILD } from './program-advice.ts'
import { projectRoot } from '../../files/archive/upload-root.ts'
import { realPathOf } from '../../files/data/disk-files.ts'
import { recentRecords } from '../apply/record.ts'
import { verifiedRecipe } from '../connection/own-recipes.ts'
import { isWithin } from '../../machine/privileged/host/within.ts'

const UNSET_VARIABLE_ERROR = /^KeyError: '\w+'$|unbound variable|not set|environment variable/i
const FAILED_IMPORT = /(?:No module named|Missing optional dependency|cannot import name '\w+' from) '?(\w+)/
const OUTDATED_API = /cannot import name|module '[\w.]+' has no attribute|unexpected keyword argument/
const LOCK_FILES = ['uv.lock', 'poetry.lock', 'pdm.lock', 'Pipfile.lock', 'pylock.toml', 'pixi.lock']
const FAILED_PACKAGES = new Set<unknown>([ReasonCode.packages, ReasonCode.condaUnsolved])
const PACKAGE_FILES = ['pyproject.toml', 'setup.py']
const REQUIREMENT_FILES = ['requirements.txt', 'environment.yml', 'environment.yaml']
const PROJECT_FILES = [...PACKAGE_FILES, ...REQUIREMENT_FILES]

export interface LocalRun extends LocalFiles {
  command: readonly string[]
  /** The names of this shell's variables that the job did not receive. */
  unsent: readonly string[]
  hasImage: boolean
  /** Whether the job's flags turned the local environment off. */
  ignoresLocal?: boolean
  /** The values of `--with`. */
  added?: readonly unknown[]
  /** This shell's variables. */
  shell?: NodeJS.ProcessEnv
  /** This shell's environment. Undefined if the job already used `--requirements local`, or an image. */
  env?: NodeJS.ProcessEnv | undefined
}

export async function localAdviceFor(client: ApiClient, view: JobView): Promise<string | undefined> {
  const { job, command, outcome } = view
  const { flags, variables } = await verifiedRecipe(client, job)
  const { workingDir: dir, data } = flags
  if (typeof dir !== 'string') return undefined
  const env = view.image === undefined && !isLocal(String(flags['requirements'])) ? process.env : undefined
  if (outcome?.cause === EndCause.environmentFailed) {
    // A missing compiler gets separate advice, and installing the local package versions would need it too.
    const lacksTool = outcome.lastLines.some((line) => line.includes('failed: No such file'))
    return FAILED_PACKAGES.has(outcome.reasonCode) && !lacksTool ? environmentAdvice(dir, [], env) : undefined
  }
  const { jobs } = await responseJson(client.jobs.$get({ query: { limit: '50' } }))
  // Applying another project's job would not bring the file here.
  const project = flags['repository'] === true ? projectRoot(dir) : dir
  const ownJobs = new Set(recentRecords(await realPathOf(project)).map((record) => record.job))
  return await localAdvice(failureReasonIn(outcome?.lastLines ?? []) ?? '', {
    dir,
    command,
    datasets: Array.isArray(data) ? data.map((pair) => pair.replace(/=.*/s, '')) : [],
    earlier: jobs.filter((each) => each.outcome?.cause === EndCause.succeeded && ownJobs.has(each.job)),
    unsent: Object.keys(process.env).filter((name) => !variables.includes(name)),
    shell: process.env,
    hasRepository: flags['repository'] === true,
    hadLocalPaths: view.inPlace === true,
    included: [flags['include'] ?? []].flat().map(String),
    added: [flags['with']].flat(),
    ignoresLocal: flags['ignoreLocal'] === true || flags['requirements'] === 'none',
    hasImage: view.image !== undefined,
    env
  })
}

/** @param error the program's final error line */
export async function localAdvice(error: string, local: LocalRun): Promise<string | undefined> {
  const lineEndingsHint = lineEndingsAdvice(error, local.dir, local.command)
  if (lineEndingsHint !== undefined) return lineEndingsHint
  const imported = FAILED_IMPORT.exec(error)?.[1]
  const environmentHint =
    imported && !isUploaded(imported, local) && environmentAdvice(local.dir, [imported], local.env)
  const hints = [environmentHint, OUTDATED_API.test(error) && staleEnvironmentAdvice(local)].filter(Boolean)
  if (hints.length > 0) return hints.join('; ')
  if (NUMPY_1_BUILD.test(error) && (await projectExcludes(local.dir, [{ name: 'numpy', version: '1.26.4' }])))
    return 'a package was built for NumPy 1, which the project excludes: use a newer version of that package'
  const module = /No module named '?(\w+)'?$/.exec(error)?.[1]
  if (module !== undefined) return await missingModuleAdvice(module, local)
  const variableNames = UNSET_VARIABLE_ERROR.test(error) ? error.match(/\b[A-Z][A-Z\d_]+\b/g) : undefined
  const variable = variableNames?.find((word) => local.unsent.includes(word) && !/^(PATH|HOME|USER)$/.test(word))
  return variable === undefined ? await missingFileAdvice(error, local) : await variableAdvice(variable, local)
}

/** Also names the other variables that the program may need, so that one more run is enough. */
async function variableAdvice(variable: string, local: LocalRun): Promise<string> {
  const { dir, command, unsent, shell = {}, hasRepository = false } = local
  const found = await missingVariables({ dir, root: projectRoot(dir), command, env: shell, fields: {} })
  const missing = found.filter(({ name }) => unsent.includes(name))
  const flags = [...new Set([variable, ...missing.map(({ name }) => name)])].map((name) => `--shell-env ${name}`)
  if (!hasRepository && missing.some(({ fields }) => fields.repository)) flags.push('--repository')
  return `${variable} is set in your shell, but jobs get only the variables that you pass: add \`${flags.join(' ')}\` if the provider may see the values`
}

/** @param modules the modules that the job failed to import */
function environmentAdvice(dir: string, modules: string[], env?: NodeJS.ProcessEnv): string | undefined {
  const label = env && fittingEnvironment(dir, modules, env)
  return label && `if the program runs in ${label}, add \`--requirements local\` to install the same packages`
}

/** Without a lock a job gets the local versions, and no metadata shows whether the program has outgrown them. */
function staleEnvironmentAdvice({ dir, env, ignoresLocal }: LocalRun): string | undefined {
  const environment = ignoresLocal === true || hasAny(dir, LOCK_FILES) ? undefined : env && findEnvironment(dir, env)
  if (environment === undefined || isTooOld(environment)) return undefined
  return `if ${environment.label} is outdated, add \`--ignore-local\` to get newer packages`
}

/** The directories in which the program looks for its own modules. */
function foldersOf({ command }: LocalRun): string[] {
  return [dirname(command.find((word) => word.endsWith('.py')) ?? ''), '.']
}

function isUploaded(module: string, local: LocalRun): boolean {
  return foldersOf(local).some((folder) => hasAny(join(local.dir, folder), [`${module}.py`, `${module}/__init__.py`]))
}

async function missingModuleAdvice(module: string, local: LocalRun): Promise<string | undefined> {
  const { dir, command, hasImage } = local
  const folders = foldersOf(local)
  const candidatePaths = folders.flatMap((folder) => [join(folder, module), join(folder, `${module}.py`)])
  const localPath = candidatePaths.find((path) => existsSync(join(dir, path)))
  // The advice if the module exists locally but was excluded from the upload.
  const leftOut = localPath && (await missingFileAdvice(`No such file: '${localPath}'`, local))
  // A directory such as wandb/ has a package's name without being one.
  if (
    localPath !== undefined &&
    (localPath.endsWith('.py') || readdirSync(join(dir, localPath)).some((name) => name.endsWith('.py')))
  )
    return leftOut ?? `\`${module}\` was uploaded, but is not on Python's path: add \`${pythonPathFlag(local)}\``
  const parent = parentWith(dir, module)
  if (parent !== undefined && local.hasRepository !== true && projectRoot(dir) !== dir) {
    const flag = local.unsent.includes('PYTHONPATH') ? ' --shell-env PYTHONPATH' : ''
    return `\`${module}\` is above the working directory, so it was not uploaded: add \`--repository${flag}\``
  }
  if (hasImage) return undefined
  const needs = await programNeeds(dir, command, async () => await listCode(dir))
  const { firmImports } = needs.withIndirect ?? needs
  const otherImports = [...firmImports].filter((name) => !KNOWN_MODULES.has(name))
  const { shell = {} } = local
  const working = otherImports.length > 0 && fittingEnvironment(dir, otherImports, shell)
  if (working && parent === undefined && !fittingEnvironment(dir, [module], shell)) {
    const next = environmentAdvice(dir, [], local.env) ?? 'check that the command runs on this machine'
    return `${working} has no \`${module}\` either: ${next}`
  }
  if (module === 'pkg_resources') {
    const isExcluded = await projectExcludes(dir, [{ name: 'setuptools', version: '80.9.0' }])
    const fix = isExcluded ? 'update the package that imports it' : "add `--with 'setuptools<81'`"
    return `new releases of setuptools have no \`pkg_resources\`: ${fix}`
  }
  const flags = optionalDependencyFlags(dir, module)
  if (flags.length > 0) return `\`${module}\` is optional in pyproject.toml: add ${flags.join(' or ')}`
  const isSetupUnused = hasAny(dir, REQUIREMENT_FILES) && local.added?.includes('.') !== true
  const setup = isSetupUnused && ['setup.py', 'setup.cfg'].find((name) => setupListsModule(join(dir, name), module))
  if (setup) return `\`${module}\` is listed in ${setup}, whose dependencies were not installed: add \`--with .\``
  const file = [...folders, 'requirements']
    .flatMap((folder) => requirementFiles(dir, folder))
    .find((path) => listsModule(readTextFile(join(dir, path)), module))
  if (file !== undefined)
    return `\`${module}\` is listed in ${file}, which was not installed: add \`${requirementsFlags(dir, file)}\``
  const modules = [module, ...otherImports].map((name) => ({ name, root: parentWith(dir, name) }))
  for (const { name, root } of modules) {
    if (root === undefined || (hasAny(root, PACKAGE_FILES) && !hasAny(dir, ['__init__.py']))) continue
    if (local.hasRepository !== true && isWithin(root, projectRoot(dir)))
      return `\`${name}\` needs the upload of ${root}: add \`--repository\``
    const line = `cd ${shellWord(relative(root, dir))} && ${command.map(shellWord).join(' ')}`
    return `\`${name}\` needs the upload of ${root}: use \`-C ${shellWord(root)} -- ${shellWord(line)}\``
  }
  // Prefer a local package's path: a release of the same name on the package index would be different code.
  const packages = shellWord([...new Set(modules.map(({ name, root }) => root ?? packageOf(name)))].join())
  const reason = hasAny(dir, PROJECT_FILES)
    ? `the project's files do not list \`${module}\``
    : 'the working directory has no requirements file'
  return `${reason}: add \`--with ${packages}\` if these are the packages that the program imports`
}

function pythonPathFlag({ dir, unsent, hasRepository }: LocalRun): string {
  if (unsent.includes('PYTHONPATH')) return '--shell-env PYTHONPATH'
  return `--env ${shellWord(`PYTHONPATH=${join('/work', hasRepository ? relative(projectRoot(dir), dir) : '')}`)}`
}

/**
 * The flags that install a requirements file. Naming one replaces the project's default requirements, so those are
 * listed too, to keep their version ranges.
 */
function requirementsFlags(dir: string, file: string): string {
  const files = new Set([...(hasAny(dir, ['requirements.txt']) ? ['requirements.txt'] : []), file])
  const hasProjectDependencies =
    hasSetupDependencies(dir) || /^dependencies\s*=/m.test(peekText(join(dir, 'pyproject.toml')))
  return [
    ...[...files].map((name) => `--requirements ${shellWord(join(dir, name))}`),
    ...(hasProjectDependencies ? ['--with .'] : [])
  ].join(' ')
}

/** The nearest ancestor of `dir` that contains the module, up to the repository root. */
function parentWith(dir: string, module: string): string | undefined {
  const candidatePaths = ['.', 'src'].flatMap((folder) => [
    join(folder, module, '__init__.py'),
    join(folder, `${module}.py`)
  ])
  const parent = dirname(dir)
  if (parent === dir || hasAny(dir, ['.git'])) return undefined
  return hasAny(parent, candidatePaths) ? parent : parentWith(parent, module)
}

function hasAny(dir: string, paths: readonly string[]): boolean {
  return paths.some((path) => existsSync(join(dir, path)))
}

function requirementFiles(dir: string, folder: string): string[] {
  const paths = existsSync(`${join(dir, folder)}/`)
    ? readdirSync(join(dir, folder)).map((name) => join(folder, name))
    : []
  return paths.filter((path) => /requirements.*\.txt$/.test(path))
}

/** The flags for the pyproject.toml extras and groups that provide the module. */
function optionalDependencyFlags(dir: string, module: string): string[] {
  const file = join(dir, 'pyproject.toml')
  return (existsSync(file) ? projectNeeds(file).sets : [])
    .filter(({ needs }) => needs.some(({ name }) => packageProvides(name, module)))
    .map(({ kind, name }) => `\`--${kind} ${shellWord(name)}\``)
}

/** Whether setup.py or setup.cfg lists the module's package outside the extras, in a string or on an indented line. */
function setupListsModule(file: string, module: string): boolean {
  const text = existsSync(file) ? readFileSync(file, 'latin1') : ''
  const main = text.replaceAll(/extras_require[^]*?(?=install_requires|$)/g, '')
  return main.includes('install_requires') && listsModule(main.replaceAll(/["']|^[ \t]+/gm, '\n'), module)
}

function listsModule(text: string, module: string): boolean {
  return (text.match(/^\w[\w.-]*/gm) ?? []).some((name) => packageProvides(normalName(name), module))
}
