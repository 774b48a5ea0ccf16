/**
 * Shell lines that recreate the environment that a task's script gets from its original tool: SkyPilot, dstack or
 * Slurm. A conversion's `typed` holds the flags and variables from the command line.
 */
import { existsSync } from 'node:fs'
import { homedir } from 'node:os'
import { join, relative, resolve } from 'node:path'
import { indexVariables } from '../../../lease/sandbox/index-variables.ts'
import { rankVariables } from '../../../lease/work/rank-variables.ts'
import { shellWord } from '../../format/text.ts'
import { type Conversion, isSet } from './conversion.ts'

export const NODE_IPS = `"$(echo "$SWARM_NODE_IPS" | tr , '\\n')"`

export function exportLines(variables: Record<string, string | number | undefined>): string[] {
  return Object.entries(variables).flatMap(([name, value]) => (value === undefined ? [] : `export ${name}=${value}`))
}

/**
 * Unsets Swarm's default rank variables. With these tools the script forms its own process groups, and the defaults
 * would interfere.
 */
export function unsetLauncherDefaults({ job, typed }: Conversion): string {
  const sampleNode = { rank: 0, addresses: ['a', 'b'], isShared: true, env: {} }
  const rankDefaults = { ...rankVariables({ ...sampleNode, gpus: 0 }), ...rankVariables({ ...sampleNode, gpus: 1 }) }
  const userVariables = { ...job.env, ...typed.variables }
  return [
    'unset',
    ...Object.keys(rankDefaults).filter((name) => !/^(SWARM|MASTER)_/.test(name) && !(name in userVariables))
  ].join(' ')
}

/**
 * Exports the package index variables for the whole script, because tasks install packages anywhere, not only in
 * `setup`.
 */
export function packageIndexLines({ job, typed }: Conversion): string[] {
  const userVariables = { ...job.env, ...typed.variables }
  if (typed.flags.egress === 'internet') return []
  return exportLines(Object.fromEntries(Object.entries(indexVariables()).filter(([name]) => !(name in userVariables))))
}

/** A path on this machine, relative to the current directory if it is inside that. */
export function localPath(rawPath: string, folder = '.'): string {
  const path = relative('.', resolve(folder, rawPath.replace(/^~(?=\/|$)/, homedir)))
  return path === '' ? '.' : /^\.\.(\/|$)/.test(path) ? resolve(path) : `./${path}`
}

/** A shell expression for the job's working directory. */
export const WORK_DIR_EXPR = `"\${SWARM_PROJECT_DIR-\${SWARM_ROOT-}/work}"\${SWARM_SUBDIR:+"/$SWARM_SUBDIR"}`

export function remotePath(path: string): string {
  return /^~(\/|$)/.test(path) ? `~/${shellWord(path.slice(2) || '.')}` : shellWord(path.replace(/^-/, './-'))
}

export const IGNORE_FILES = ['.skyignore', '.dstackignore']

export function setWorkingDir(task: Conversion, location: string, folder: string): void {
  task.set('workingDir', location, folder)
  const has = (name: string): boolean => existsSync(join(task.typed.flags.workingDir ?? folder, name))
  const ignoreFile = IGNORE_FILES.find(has)
  if (ignoreFile !== undefined && !has('.swarmignore'))
    task.refuse(location, `the files that ${ignoreFile} excludes would be uploaded; copy it to .swarmignore`)
}

/** Notes what the task would have on a cloud VM but lacks in a job. */
export function noteDifferences(task: Conversion, script: string, ports: unknown): void {
  const { job, notes, typed } = task
  if (job.workingDir === 'none')
    notes.push('the task names no directory, so none is uploaded; --working-dir . uploads this one')
  if (typed.flags.egress === undefined)
    notes.push('the task can install Python packages, but has no internet access without --egress internet')
  if ((job.memory ?? typed.flags.memory) === undefined)
    notes.push('the task states no memory, so it requests 1GB; set it with --memory')
  if (/^[^#\n]*\b(sudo|apt-get|apt install)\b/m.test(script))
    notes.push('sudo and apt-get fail, because jobs do not run as root; name Debian packages with --apt')
  if (!task.hasImage && /^[^#\n]*\bconda\s/m.test(script))
    notes.push('a job has one environment and cannot create others; use --python, or --requirements environment.yml')
  if (job.image !== undefined) notes.push('if the image has an ENTRYPOINT, it receives the command as its arguments')
  if (isSet(ports)) notes.push('ports are not opened; connect with: swarm job forward JOB PORT')
}
