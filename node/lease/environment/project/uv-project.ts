/** Runs uv to find the packages that a project or script installs. None of these commands writes a lock file. */
import { existsSync } from 'node:fs'
import { basename } from 'node:path'
import { DEFAULT_PYTHON } from '../versions.ts'
import { MAIN_DEPENDENCIES_ONLY, type ProjectFile } from './declared.ts'
import { messageWithoutUrls } from './fetch/downloads.ts'
import { openExportCache } from './fetch/export-cache.ts'
import { runUv, type UvRun } from './fetch/local-uv.ts'
import { evaluateMarker, PLATFORMS } from './platforms.ts'
import { packagesOfPylock } from './pylock-file.ts'

const EXPORT = ['export', '--format=pylock.toml']
/** Online, uv would download every file for which the lock has no hash. */
const FROZEN = ['--frozen', '--offline']
/** uv reports why it rejects a lock only in its verbose log. */
const STALE_LOCK_REASON = /(?:Resolving despite|Ignoring) existing lockfile:? (.*)/

type LockStatus = Pick<ProjectFile, 'changes' | 'isStale'>

/** Metadata read from a `uv.lock`. */
export interface LockMetadata {
  /** Its `requires-python`. */
  python: string | undefined
  /** Absolute paths of its packages and indexes on this machine. */
  paths: string[]
}

/** Replaces the packages that Swarm read from `uv.lock` with uv's export. Keeps them if the export fails. */
export async function withUvExport(
  file: ProjectFile,
  { python, paths }: LockMetadata,
  run: UvRun
): Promise<ProjectFile> {
  const args = [...EXPORT, ...FROZEN, '--no-emit-project', '--no-default-groups', ...extraAndGroupFlags(file)]
  const cache = await openExportCache(args, paths, run)
  const [{ stdout, problem }, lockStatus]: [{ stdout: string; problem?: string }, LockStatus] =
    cache.stdout !== undefined
      ? [{ stdout: cache.stdout }, {}]
      : await Promise.all([
          runUv(args, run),
          // Any Python in the range can check the lock, and this machine may lack the one in `.python-version`.
          checkLock('uv.lock', python === undefined ? [] : [`--python=${python}`], run)
        ])
  if (problem !== undefined) return { ...file, ...lockStatus }
  if (lockStatus.changes === undefined) await cache.keep(stdout)
  const lockedByName = Map.groupBy(file.packages, ({ name }) => name)
  const exported = packagesOfPylock(stdout, MAIN_DEPENDENCIES_ONLY).packages.map((each) => ({
    ...each,
    needs: lockedByName.get(each.name)?.flatMap(({ needs = [] }) => needs) ?? []
  }))
  // uv does not export virtual workspace members. Keep them so that no index package of the same name is installed
  // instead.
  const virtual = file.packages.filter(({ folder, origin }) => folder !== undefined && origin === undefined)
  return { ...file, packages: [...exported, ...virtual], isExact: lockStatus.isStale !== true, ...lockStatus }
}

/** The packages of a script that has `tool.uv` settings or its own lock. */
export async function exportScript(path: string, run: UvRun): Promise<ProjectFile> {
  const script = `--script=${path}`
  const isLocked = existsSync(`${path}.lock`)
  const { stdout, problem } = await runUv([...EXPORT, script, ...(isLocked ? FROZEN : [])], run)
  if (problem !== undefined) throw new Error(problem)
  const lockStatus = isLocked ? await checkLock(`${basename(path)}.lock`, [script], run) : {}
  return { ...packagesOfPylock(stdout, MAIN_DEPENDENCIES_ONLY), ...lockStatus }
}

/**
 * Adds the versions that uv resolves for a project without a lock, as constraints.
 * @param settings the uv settings that providers would ignore, such as `exclude-newer`
 */
export async function withUvVersions(file: ProjectFile, settings: readonly string[], run: UvRun): Promise<ProjectFile> {
  const compile = [
    'pip',
    'compile',
    'pyproject.toml',
    '--universal',
    `--python-version=${file.python ?? DEFAULT_PYTHON}`
  ]
  const { stdout, problem } = await runUv(
    [...compile, '--no-generate-hashes', '--strip-extras', ...extraAndGroupFlags(file)],
    run
  )
  if (problem !== undefined)
    return { ...file, changes: [...(file.changes ?? []), `versions without uv's ${settings.join(', ')}: ${problem}`] }
  const pins = [...stdout.matchAll(/^[\w.-]+==\S+(?: ; ([^#\n]*))?/gm)].flatMap(([line, marker]) =>
    marker === undefined || PLATFORMS.some((platform) => evaluateMarker(marker, platform)) ? `-c ${line}` : []
  )
  return { ...file, options: [...file.options, ...pins] }
}

/** Runs offline and without the user's cache, so that uv has no build backend to run in the project. */
async function checkLock(name: string, flags: string[], run: UvRun): Promise<LockStatus> {
  const { stderr, problem } = await runUv(['lock', '--check', '--offline', '--no-cache', '--verbose', ...flags], run)
  if (problem === undefined) return {}
  const reason = STALE_LOCK_REASON.exec(stderr)?.[1]
  if (reason === undefined)
    return { changes: [`${name} was installed without checking that it is up to date: ${problem}`] }
  return {
    isStale: true,
    changes: [`${name} is out of date, run \`uv lock\`: ${messageWithoutUrls(new Error(reason))}`]
  }
}

function extraAndGroupFlags({ chosen = [] }: ProjectFile): string[] {
  return chosen.map((label) => `--${label.replace(' ', '=')}`)
}
