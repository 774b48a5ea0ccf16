/** Detects the packages of the project in the working directory, adds them to the job, and reports them. */
import { existsSync } from 'node:fs'
import { mkdtemp, rm } from 'node:fs/promises'
import { basename, join, resolve } from 'node:path'
import { devNull, tmpdir } from 'node:os'
import { LOST_CONDA } from '../../../lease/environment/check/declarations.ts'
import { LayerError } from '../../../lease/environment/errors.ts'
import { PYLOCK } from '../../../lease/environment/packages/requirements-file.ts'
import type { FoundProject, ProjectOptions } from '../../../lease/environment/project/packages.ts'
import { LOCKED_PYTHONS } from '../../../lease/environment/python-lock.ts'
import { runsOnlyTools } from '../../../lease/environment/project/program/plain-command.ts'
import { readScriptMetadata, type ScriptMetadata } from '../../../lease/environment/project/program/script-metadata.ts'
import { uploadRoot } from '../../../files/archive/upload-root.ts'
import { isLocalDataPath } from '../../../files/data/address.ts'
import { isDevSession } from '../../../../protocol/fit/features.ts'
import { minorVersion } from '../../../../protocol/fit/versions.ts'
import { withScanCache } from '../../../core/disk/scan-cache.ts'
import { omitUndefined } from '../../../core/given.ts'
import { UsageError } from '../../command/errors.ts'
import { plain } from '../../format/text.ts'
import { bytes, count, listed } from '../../format/units.ts'
import { printDetail, type Sink } from '../../terminal/output.ts'
import { condaLine, findConda } from './conda.ts'
import { declarationsOf } from './declarations.ts'
import { type Extras, isCondaFile, PIXI_LOCK, requirementsFiles } from './extras.ts'
import {
  requireLocalEnvironment,
  defaultEnvironment,
  findLocalEnvironment,
  localLines,
  withLocalPython
} from './local.ts'
import type { Submission } from './submission.ts'

/** The maximum number of skipped packages to list by name. More would fill the screen. */
const MAX_NAMES = 5

const ALTERNATIVES_HINT =
  'list the packages to install with --requirements FILE, install none with --requirements none, or build them into an image with --image .'

/** The package and module fields that jobs, studies and services share. */
export type ProjectFields = Pick<
  Submission,
  'requirements' | 'packages' | 'declared' | 'local' | 'modulesIn' | 'project' | 'command' | 'image' | 'setup'
> &
  Partial<Pick<Submission, 'source' | 'env' | 'repository'>> & {
    data?: ReadonlyArray<{ path?: string | undefined }> | undefined
    needs?: object | undefined
  }

/**
 * Adds the detected project's packages to a job. Explicit package choices are left unchanged, and nothing is detected
 * for a container image.
 * @param isOpen whether the job is interactive, like a notebook, so that any module may be imported later
 * @returns `notes` name the files whose packages or Python version the job does not use, for clients that do not print
 * `packageLines`
 * @throws UsageError if the program needs a package that providers cannot install from its own source
 */
export async function withProject<T extends ProjectFields>(
  job: T,
  dir: string | undefined,
  isOpen = false,
  env = process.env
): Promise<{ job: T; project: FoundProject; notes: string[] }> {
  // Wheels (pip packages) are the fallback for conda, but an explicitly requested conda file has no fallback.
  const wheelJob = isCondaFile(job.requirements) ? { ...job, requirements: devNull } : job
  const wheelResult = await withScanCache(async () => await withWheels(wheelJob, dir, isOpen, env))
  const conda = await findConda({ ...job, command: wheelResult.job.command }, dir, isOpen && !isDevSession(job.command))
  if (conda === undefined) return wheelResult
  const { from, spec, python, differences } = conda
  const notes = differences.map((text) => `${from}: ${text}`)
  const { declared: wheelDeclarations } = wheelResult.job
  // A lock or requirements.txt beside the conda file is a declaration too, and a venv has none of conda's programs.
  const hasOtherDeclaration = conda.isReplaced === true || wheelDeclarations?.local?.isConda === false
  const known = [LOST_CONDA, ...(wheelDeclarations?.known ?? [])]
  if (spec === undefined)
    return {
      job: {
        ...wheelResult.job,
        declared: hasOtherDeclaration ? wheelDeclarations : { ...wheelDeclarations, known },
        packages: { text: '', ...wheelResult.job.packages, lostConda: true }
      },
      project: { ...wheelResult.project, condaLines: notes },
      notes: [...wheelResult.notes, ...notes]
    }
  // Drop `changes`: they describe the wheels, not the conda environment.
  const { changes: _, ...wheels } = wheelResult.job.packages ?? { text: '' }
  const packages = { ...(spec.isRequired ? { text: '', python } : wheels), conda: spec }
  const { notInstalled } = wheelResult.project
  const project = { ...omitUndefined({ notInstalled }), leftOut: [], condaLines: [condaLine(from, spec), ...notes] }
  // Only the wheels ignore pixi's files. A provider that falls back to them reports that itself.
  const readByConda = spec.lock === undefined ? [] : ['pixi.toml', PIXI_LOCK].map(unreadDifference)
  const remaining = wheelDeclarations?.known?.filter((difference) => !readByConda.includes(difference))
  const declared = spec.isRequired ? undefined : wheelDeclarations && { ...wheelDeclarations, known: remaining }
  // Aliases would lead to the venv, which lacks conda's packages.
  const local = wheelResult.job.local && { changes: wheelResult.job.local.changes }
  return {
    job: { ...wheelResult.job, requirements: undefined, packages, declared, local },
    project,
    notes: [...notes, ...notesOf(project)]
  }
}

function unreadDifference(file: string): string {
  return `${file} was not read`
}

/** Like `withProject`, for pip packages (wheels) only. */
async function withWheels<T extends ProjectFields>(
  job: T,
  dir: string | undefined,
  isOpen: boolean,
  env: NodeJS.ProcessEnv
): Promise<{ job: T; project: FoundProject; notes: string[] }> {
  if (dir === undefined || dir === '') return await withoutDirectory(job, env)
  const { findProject, NOT_NEEDED_REASON, UNSUPPORTED_FILE_REASON } = await import(
    '../../../lease/environment/project/packages.ts'
  )
  const { sets, added, prefersScript, runner, local } = (job.packages as Extras['packages']) ?? {}
  const isAllLocal = local === 'all'
  const isProjectOverridden = job.image !== undefined || isAllLocal || (job.requirements !== undefined && !isOpen)
  if (isProjectOverridden && sets !== undefined && sets.extras.length + sets.groups.length > 0)
    throw new UsageError(
      "--extra and --group select from the project's packages, so they cannot be combined with --requirements or an image",
      'remove one of them'
    )
  const shouldDetect = job.image === undefined && (job.packages === undefined || sets !== undefined)
  const script = shouldDetect && !isProjectOverridden ? await scriptOf(dir, job).catch(asUsageError) : undefined
  const usesScriptDepsOnly = prefersScript === true && (script?.dependencies.length ?? 0) > 0
  const wantsPackages = shouldDetect && !isProjectOverridden && !usesScriptDepsOnly
  const without = (job.data ?? []).flatMap(({ path }) => (path !== undefined && isLocalDataPath(path) ? path : []))
  if (job.source !== undefined && 'dir' in job.source) without.push(...(job.source.without ?? []))
  const isInImage = job.image !== undefined
  const options = { wantsPackages, isOpen, isInImage, without, pythonPath: job.env?.['PYTHONPATH'], ...sets }
  const requirements = isInImage ? undefined : job.requirements
  const files = requirementsFiles(job)
  const explicitFiles = requirements === undefined ? undefined : await namedFiles(files, dir, env).catch(asUsageError)
  const scriptExport =
    usesScriptDepsOnly && script?.problem !== undefined ? await exportedScript(script, dir, env) : undefined
  const { projectPython, scriptPython } = await import('../../../lease/environment/project/python-version.ts')
  const projectPythonChoice = shouldDetect ? await projectPython(dir) : undefined
  const prefersScriptPython = prefersScript === true || projectPythonChoice?.python === undefined
  const pythonChoice =
    script?.python !== undefined && prefersScriptPython ? scriptPython(script.name, script.python) : projectPythonChoice
  const allowed = pythonChoice?.python === undefined ? [] : [pythonChoice.python, ...(pythonChoice.others ?? [])]
  const { python: explicitPython = '' }: { python?: string } = job.needs ?? {}
  const pythons = explicitPython === '' ? allowed : [minorVersion(explicitPython)]
  const mayUseLocal = wantsPackages && local !== 'none'
  const { LaunchScripts } = await import('../../../lease/environment/project/local/launch-scripts.ts')
  const root = uploadRoot(dir, job)
  const scripts = new LaunchScripts(dir, [...job.command, job.setup ?? ''], env, root)
  const defaultLocalEnvironment = mayUseLocal ? await defaultEnvironment(dir, scripts.env, pythons) : undefined
  const mayRunLocally = shouldDetect && local !== 'none' && runner === undefined
  const localEnvironment = mayRunLocally ? await findLocalEnvironment(dir, scripts.env) : undefined
  const compared = mayUseLocal ? localEnvironment : undefined
  const torchBuild = torchBuildFor(job, added)
  const { read, localChanges, runsElsewhere, ...project } = await findProject(dir, job.command, {
    ...options,
    added,
    runner,
    script: scriptExport === undefined ? script : undefined,
    setup: job.setup,
    named: explicitFiles ?? scriptExport,
    hasRequirements: requirements !== undefined,
    environment: isAllLocal ? await requireLocalEnvironment(dir, scripts.env) : defaultLocalEnvironment,
    isAllLocal,
    torchBuild,
    compared,
    root,
    env
  }).catch(asUsageError)
  const { packages, usesSrc, command, unused, isOptional, raylessImports } = project
  const unread = unused?.why === UNSUPPORTED_FILE_REASON ? [unreadDifference(unused.from)] : []
  const differences = (project.changes ?? []).map(plain)
  const changes = differences.length + unread.length === 0 ? undefined : [...differences, ...unread]
  // A lock file can rule out the oldest allowed Python versions, or all of them.
  const compatiblePythons = allowed.filter((minor) => minor >= (packages?.python ?? ''))
  const runsPython = isOpen || job.setup !== undefined || packages !== undefined || !runsOnlyTools(job.command)
  const environment = runsElsewhere === true || !runsPython ? undefined : localEnvironment
  // If no provider has the declared Python, only the local one keeps the job equal to the local run.
  const substitute = LOCKED_PYTHONS.find((minor) => pythonChoice?.unmet !== undefined && minor === environment?.python)
  const [python = packages?.python ?? substitute, ...others] = withLocalPython(compatiblePythons, project, job.command)
  const versions = omitUndefined({ python, otherPythons: others.length === 0 ? undefined : others })
  const unmetPython = explicitPython === '' ? pythonChoice?.unmet : undefined
  const mayInstall =
    shouldDetect &&
    runsPython &&
    !usesScriptDepsOnly &&
    ['pyproject.toml', 'setup.py'].some((name) => existsSync(resolve(dir, name)))
  const installable = mayInstall
    ? await (await import('../../../lease/environment/project/installable.ts')).installableProject(dir, files)
    : {}
  const isSetupUnread = unused?.from.startsWith('setup.') === true && unused.why !== NOT_NEEDED_REASON
  const declared = await declarationsOf({
    dir,
    read,
    added,
    script,
    notInstalled: installable.why,
    needs: job.needs ?? {},
    isDetected: wantsPackages && !explicitFiles && (read !== undefined || isSetupUnread),
    installsProject: installable.project !== undefined,
    // A requirements.txt or the local environment stands in for a file that Swarm cannot read.
    known: read?.from === 'requirements.txt' || (project.local?.takes ?? 'nothing') !== 'nothing' ? [] : unread,
    environment,
    isAllLocal,
    named: explicitFiles === undefined && requirements !== undefined ? files : [],
    usesProjectPython: shouldDetect && runsPython && pythonChoice === projectPythonChoice,
    local: project.local
  })
  const aliases = isInImage ? undefined : scripts.aliases(isAllLocal)
  const withPypiTorch = packages?.withPypiTorch
  const detectedFields = omitUndefined({
    local:
      (localChanges ?? aliases ?? withPypiTorch) === undefined
        ? undefined
        : omitUndefined({ changes: localChanges, aliases, withPypiTorch }),
    declared,
    project: installable.project,
    packages:
      (packages ?? job.packages ?? python ?? changes ?? raylessImports) === undefined
        ? undefined
        : {
            text: packages?.text ?? job.packages?.text ?? '',
            ...versions,
            ...omitUndefined({ isOptional, raylessImports, changes })
          },
    modulesIn: usesSrc && ['src'],
    command
  })
  const hasLocalCpuBuilds = torchBuild === 'cpu' ? project.local?.hasCpuTorch : undefined
  const cpuBuilds = isAllLocal && hasLocalCpuBuilds ? undefined : packages && (await cpuBuildsFor(job, packages.text))
  const projectDetails = {
    ...project,
    ...omitUndefined({ notInstalled: installable.why, unmetPython, cpuBuilds, hasLocalCpuBuilds, python })
  }
  return {
    job: { ...job, ...detectedFields, ...(explicitFiles && { requirements: undefined }) },
    project: projectDetails,
    notes: notesOf(projectDetails, NOT_NEEDED_REASON)
  }
}

/** A job that uploads no directory has no project, but still gets the packages that the user has named. */
async function withoutDirectory<T extends ProjectFields>(
  job: T,
  env: NodeJS.ProcessEnv
): Promise<{ job: T; project: FoundProject; notes: string[] }> {
  const { added, moreFiles, local } = (job.packages as Extras['packages']) ?? {}
  const isLock = PYLOCK.test(basename(job.requirements ?? ''))
  if ((added ?? moreFiles) === undefined && local !== 'all' && !isLock)
    return { job, project: { leftOut: [] }, notes: [] }
  const emptyDir = await mkdtemp(join(tmpdir(), 'swarm-no-project-'))
  try {
    return await withWheels(job, emptyDir, false, env)
  } finally {
    await rm(emptyDir, { recursive: true, force: true })
  }
}

/** Reads the requirements files that the user specified. */
async function namedFiles(paths: string[], dir: string, env: NodeJS.ProcessEnv): Promise<ProjectOptions['named']> {
  const { readNamedFiles } = await import('../../../lease/environment/project/named-file.ts')
  const file = await readNamedFiles(paths, dir, env)
  const [from = '', ...alsoFrom] = paths.map((path) => basename(path))
  return file && { from, file: { ...file, alsoFrom } }
}

async function exportedScript(
  { name, path }: ScriptMetadata,
  cwd: string,
  env: NodeJS.ProcessEnv
): Promise<ProjectOptions['named']> {
  const { exportScript } = await import('../../../lease/environment/project/uv-project.ts')
  const file = await exportScript(path, { cwd, env }).catch((cause: Error) => {
    throw new UsageError(plain(`uv cannot export the packages of ${name}: ${cause.message}`), ALTERNATIVES_HINT, {
      cause
    })
  })
  return { from: name, file }
}

function asUsageError(cause: unknown): never {
  throw cause instanceof LayerError ? new UsageError(plain(cause.message), ALTERNATIVES_HINT, { cause }) : cause
}

/** The inline metadata of the command's first Python file. If the command keeps `uv run`, uv reads it instead. */
async function scriptOf(dir: string, job: ProjectFields): Promise<ScriptMetadata | undefined> {
  const { command } = job
  const file = command.find((word) => word.endsWith('.py') && !word.includes('\n'))
  if (file === undefined || !/^(python[\d.]*|torchrun|accelerate)$/.test(command[0] ?? '')) return undefined
  return await readScriptMetadata(
    resolve(
      dir,
      file.replace(/^\/work(?=\/)/, () => resolve(uploadRoot(dir, job)))
    )
  )
}

/** Members install the lead's lock, so a job on several providers cannot use a build that only some of them can get. */
function torchBuildFor({ needs = {} }: ProjectFields, added: readonly string[] = []): ProjectOptions['torchBuild'] {
  const { gpus, nodes = 1, maxNodes = nodes }: { gpus?: unknown; nodes?: number; maxNodes?: number } = needs
  if (gpus !== undefined) return 'cuda'
  return maxNodes > 1 || added.some((line) => /^torch(vision|audio)?(?![\w.-])/i.test(line)) ? undefined : 'cpu'
}

async function cpuBuildsFor({ needs = {} }: ProjectFields, text: string): Promise<string[] | undefined> {
  if ('gpus' in needs && needs.gpus !== undefined) return undefined
  return (await import('../../../lease/environment/project/fetch/download-size.ts')).cpuBuilds(text)
}

const NO_GUARANTEE = 'the guarantee that packages match the project'

/**
 * How a job's environment differs from its project's. `line` is the standalone message, and `note` is the form for a
 * "left out" list.
 */
function projectChanges(project: FoundProject, isBrief = false): Array<{ line: string; note: string; why: string }> {
  const { leftOut, unfetched = [], changes = [], notInstalled, unused, unmetPython } = project
  const names = listed([
    ...leftOut.slice(0, MAX_NAMES).map(plain),
    ...(leftOut.length > MAX_NAMES ? [`${leftOut.length - MAX_NAMES} more`] : [])
  ])
  const omission = (what: string, verb: string, why?: string) =>
    why === undefined ? [] : [{ line: `${what} is not ${verb}: ${plain(why)}`, note: `${what}: ${plain(why)}`, why }]
  const why = 'providers cannot install them'
  return [
    ...unfetched.map(plain).map((text) => ({ line: text, note: text, why: text })),
    ...changes.map(plain).map((text) => ({ line: text, note: `${NO_GUARANTEE}: ${text}`, why: text })),
    ...(leftOut.length === 0 ? [] : [{ line: `skipped, because ${why}: ${names}`, note: `${names}: ${why}`, why }]),
    ...localLines(project, isBrief).map((each) => ({ ...each, why: each.line })),
    ...omission('the project itself', 'installed', notInstalled),
    ...omission(`${unused?.from}`, 'used', unused?.why),
    ...omission(`the Python version in ${unmetPython?.from}`, 'used', unmetPython?.why)
  ]
}

/** @param harmless a reason that deserves no warning */
function notesOf(project: FoundProject, harmless?: string): string[] {
  return projectChanges(project).flatMap(({ note, why }) => (why === harmless || note === '' ? [] : note))
}

/** Lines that describe which packages a job installs, and which it skips. `isBrief` omits the routine ones. */
export function packageLines(project: FoundProject, isBrief = false): string[] {
  const { packages, condaLines = [], cpuBuilds = [], local } = project
  const sets = packages?.chosen === undefined ? '' : ` (with ${plain(listed(packages.chosen))})`
  const size = packages?.downloadBytes === undefined ? '' : `, a download of about ${bytes(packages.downloadBytes)}`
  const origins = [`${packages?.from}${sets}`, ...(packages?.alsoFrom ?? [])]
  const dynamicDepsNote = packages?.isDynamic === true ? ", and the dependencies that the project's build reports" : ''
  const disableFlag = local?.takes === 'imports' ? '--ignore-local' : '--requirements none'
  const cpuFlag = project.hasLocalCpuBuilds === true ? '--requirements local' : `--with ${cpuBuilds.join()}`
  const skipHint = origins.includes('--with') || local?.takes === 'all' ? '' : `; ${disableFlag} skips them`
  return [
    ...condaLines,
    ...(packages === undefined || isBrief
      ? []
      : [
          `using ${count(packages.count, 'package')} from ${plain(listed(origins))}${size}${dynamicDepsNote}${skipHint}`
        ]),
    ...(cpuBuilds.length === 0
      ? []
      : [`this job has no GPUs, but torch usually downloads about 3 GB of CUDA; for a CPU build, add ${cpuFlag}`]),
    ...(packages?.sent === undefined ? [] : [`sending ${plain(listed(packages.sent))} from this machine with the job`]),
    ...projectChanges(project, isBrief).map(({ line }) => line)
  ]
}

/** The message for a job that continues with relaxed requirements, because its project's could not be met. */
export function relaxedText({ why, packages, conda, pypiTorch, driverBelow }: Record<string, unknown>): string {
  if (pypiTorch === true)
    return `no available provider can take your build of torch, so PyPI's is tried: ${plain(String(why))}`
  if (typeof driverBelow === 'string')
    return `no provider with driver ${driverBelow} is available, so older drivers are tried, on which vLLM may fail: ${plain(String(why))}`
  if (conda === false)
    return `the job uses wheels instead of conda-forge, without the environment's own Python, programs and variables: ${plain(String(why))}`
  return packages === true
    ? `no provider took the job with the project's Python version, so other versions are tried: ${plain(String(why))}`
    : `the project's packages cannot be installed, so the job continues without them: ${plain(String(why))}`
}

export function printPackages(err: Sink, project: FoundProject): void {
  for (const line of packageLines(project, err.isBrief)) printDetail(err, line)
}
