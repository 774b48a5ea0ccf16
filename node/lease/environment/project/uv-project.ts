/** Asks uv what a project or a script installs. None of these commands writes a lock. */
import { existsSync } from 'node:fs'
import { basename } from 'node:path'
import { DEFAULT_PYTHON } from '../versions.ts'
import { NO_SETS, type ProjectFile } from './declared.ts'
import { safeReason } from './fetch/downloads.ts'
import { openExportCache } from './fetch/export-cache.ts'
import { runUv, type UvRun } from './fetch/local-uv.ts'
import { holds, PLATFORMS } from './platforms.ts'
import { packagesOfPylock } from './pylock-file.ts'

const EXPORT = ['export', '--format=pylock.toml']
/** Online, uv would download every file for which the lock has no hash. */
const FROZEN = ['--frozen', '--offline']
/** uv says only in its verbose log why it does not accept a lock. */
const STALE = /(?:Resolving despite|Ignoring) existing lockfile:? (.*)/

type Doubt = Pick<ProjectFile, 'changes' | 'isStale'>

/** What a `uv.lock` says about itself. */
export interface LockFacts {
  /** Its `requires-python`. */
  python: string | undefined
  /** Absolute paths of its packages and indexes on this machine. */
  paths: string[]
}

/** Replaces the packages that Swarm has read from `uv.lock` with those that uv exports. They stay if uv cannot. */
export async function withUvExport(file: ProjectFile, { python, paths }: LockFacts, run: UvRun): Promise<ProjectFile> {
  const args = [...EXPORT, ...FROZEN, '--no-emit-project', '--no-default-groups', ...setFlags(file)]
  const cache = await openExportCache(args, paths, run)
  const [{ stdout, problem }, doubt]: [{ stdout: string; problem?: string }, Doubt] =
    cache.stdout !== undefined
      ? [{ stdout: cache.stdout }, {}]
      : await Promise.all([
          runUv(args, run),
          // Any Python of the range can check the lock, and this machine may lack that of `.python-version`.
          checkLock('uv.lock', python === undefined ? [] : [`--python=${python}`], run)
        ])
  if (problem !== undefined) return { ...file, ...doubt }
  if (doubt.changes === undefined) await cache.keep(stdout)
  const read = Map.groupBy(file.packages, ({ name }) => name)
  const exported = packagesOfPylock(stdout, NO_SETS).packages.map((each) => ({
    ...each,
    needs: read.get(each.name)?.flatMap(({ needs = [] }) => needs) ?? []
  }))
  // uv exports no virtual members. They are kept so that no namesake from an index takes their place.
  const virtual = file.packages.filter(({ folder, origin }) => folder !== undefined && origin === undefined)
  return { ...file, packages: [...exported, ...virtual], isExact: doubt.isStale !== true, ...doubt }
}

/** The packages of a script that has `tool.uv` settings or its own lock. */
export async function exportScript(path: string, run: UvRun): Promise<ProjectFile> {
  const script = `--script=${path}`
  const isLocked = existsSync(`${path}.lock`)
  const { stdout, problem } = await runUv([...EXPORT, script, ...(isLocked ? FROZEN : [])], run)
  if (problem !== undefined) throw new Error(problem)
  const doubt = isLocked ? await checkLock(`${basename(path)}.lock`, [script], run) : {}
  return { ...packagesOfPylock(stdout, NO_SETS), ...doubt }
}

/**
 * Adds the versions that uv chooses for a project without a lock, as constraints.
 * @param settings those of uv that providers would not follow, such as `exclude-newer`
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
    [...compile, '--no-generate-hashes', '--strip-extras', ...setFlags(file)],
    run
  )
  if (problem !== undefined)
    return { ...file, changes: [...(file.changes ?? []), `versions without uv's ${settings.join(', ')}: ${problem}`] }
  const pins = [...stdout.matchAll(/^[\w.-]+==\S+(?: ; ([^#\n]*))?/gm)].flatMap(([line, marker]) =>
    marker === undefined || PLATFORMS.some((platform) => holds(marker, platform)) ? `-c ${line}` : []
  )
  return { ...file, options: [...file.options, ...pins] }
}

/** Without the network and the user's cache, uv gets no backend with which it would build in the project. */
async function checkLock(name: string, flags: string[], run: UvRun): Promise<Doubt> {
  const { stderr, problem } = await runUv(['lock', '--check', '--offline', '--no-cache', '--verbose', ...flags], run)
  if (problem === undefined) return {}
  const reason = STALE.exec(stderr)?.[1]
  if (reason === undefined)
    return { changes: [`${name} was installed without checking that it is up to date: ${problem}`] }
  return { isStale: true, changes: [`${name} is out of date, run \`uv lock\`: ${safeReason(new Error(reason))}`] }
}

function setFlags({ chosen = [] }: ProjectFile): string[] {
  return chosen.map((label) => `--${label.replace(' ', '=')}`)
}
