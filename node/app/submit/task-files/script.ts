/** Shell lines that recreate the environment that a task's script gets from its original tool. */
import { existsSync, readdirSync, statSync } from 'node:fs'
import { homedir } from 'node:os'
import { basename, join, posix, relative, resolve } from 'node:path'
import { indexVariables } from '../../../lease/sandbox/index-variables.ts'
import { rankVariables } from '../../../lease/work/rank-variables.ts'
import { shellWord } from '../../format/text.ts'
import { type Conversion, isSet } from './conversion.ts'
import { directoryWarnings, readOnlyWarning } from './mount-warnings.ts'
import { leaveOutVolumes } from './volumes.ts'
import { hasIgnoredFiles } from '../../../files/archive/git-repository.ts'

export const NODE_IPS = `"$(echo "$SWARM_NODE_IPS" | tr , '\\n')"`

export function exportLines(variables: Record<string, string | number | undefined>): string[] {
  return Object.entries(variables).flatMap(([name, value]) => (value === undefined ? [] : `export ${name}=${value}`))
}

/** With these tools the script forms its own process groups, so Swarm's default rank variables must not do it. */
export function unsetLauncherDefaults({ job, typed }: Conversion): string {
  const place = { rank: 0, addresses: ['a', 'b'], isShared: true, env: {} }
  const all = { ...rankVariables({ ...place, gpus: 0 }), ...rankVariables({ ...place, gpus: 1 }) }
  const own = { ...job.env, ...typed.variables }
  return ['unset', ...Object.keys(all).filter((name) => !/^(SWARM|MASTER)_/.test(name) && !(name in own))].join(' ')
}

/** Tasks install packages anywhere in their scripts, and not only in `setup`. */
export function indexLines({ job, typed }: Conversion): string[] {
  const own = { ...job.env, ...typed.variables }
  if (typed.flags.egress === 'internet') return []
  return exportLines(Object.fromEntries(Object.entries(indexVariables()).filter(([name]) => !(name in own))))
}

/** A path on this machine, relative to the current directory if it is inside that. */
export function localPath(written: string, folder = '.'): string {
  const path = relative('.', resolve(folder, written.replace(/^~(?=\/|$)/, homedir)))
  return path === '' ? '.' : /^\.\.(\/|$)/.test(path) ? resolve(path) : `./${path}`
}

/** The working directory of a job, for its shell. */
export const WORK = `\${SWARM_ROOT-}/work`

export function remotePath(path: string): string {
  return /^~(\/|$)/.test(path) ? `~/${shellWord(path.slice(2) || '.')}` : shellWord(path.replace(/^-/, './-'))
}

const IGNORE_FILES = ['.skyignore', '.dstackignore']

export function setWorkingDir(task: Conversion, place: string, folder: string): void {
  task.set('workingDir', place, folder)
  const has = (name: string): boolean => existsSync(join(task.typed.flags.workingDir ?? folder, name))
  const rules = IGNORE_FILES.find(has)
  if (rules !== undefined && !has('.swarmignore'))
    task.refuse(place, `the files that ${rules} excludes would be uploaded; copy it to .swarmignore`)
}

/** More names would not fit into a command. */
const MAX_PROGRAMS = 20

function programsIn(source: string, files: string[]): string[] {
  return files.filter((file) => {
    const stats = statSync(join(source, file), { throwIfNoEntry: false })
    return stats?.isFile() === true && (stats.mode & 0o100) !== 0
  })
}

/** Datasets have no executable bits. Returns the commands that restore them in the copy. */
function restorePrograms(task: Conversion, programs: string[], target: string): string[] {
  if (programs.length <= MAX_PROGRAMS) return programs.map((file) => `chmod +x ${remotePath(posix.join(target, file))}`)
  task.warnings.push(`all files in ${target} become executable, because more than ${MAX_PROGRAMS} of them are`)
  return [`chmod -R +x ${remotePath(target)}`]
}

/**
 * Uploads a file or directory as a dataset, and returns the line that makes a writable copy at the target.
 * @param written undefined for a bucket, which `--data` can replace
 */
export function mountLines(task: Conversion, place: string, target: string, written: string | undefined): string[] {
  const stem =
    posix
      .basename(target)
      .replace(/[^\w.-]+/g, '-')
      .replace(/^[._-]+/, '')
      .slice(0, 28) || 'files'
  let name = stem
  for (let count = 2; Object.hasOwn(task.job.data ?? {}, name); count++) name = `${stem}-${count}`
  const given = task.typed.flags.data?.find((pair) => pair.startsWith(`${name}=`))?.slice(name.length + 1)
  const source = given ?? written
  const refuse = (why: string): string[] => task.refuse(place, why) ?? []
  if (source === undefined)
    return refuse(
      `buckets cannot be mounted; get a copy with --data ${name}=s3://BUCKET/PREFIX or a local path, and write results to $SWARM_OUTPUT`
    )
  const stats = statSync(source, { throwIfNoEntry: false })
  if (stats === undefined && given === undefined) return refuse(`${source} does not exist; pass --data ${name}=PATH`)
  const others = task.job.data ?? {}
  task.job.data = { ...others, [name]: source }
  if (written === undefined)
    task.notes.push(`${target} is a copy; only files in the working directory and $SWARM_OUTPUT are downloaded`)
  const files = stats?.isDirectory() === true ? readdirSync(source, { recursive: true, encoding: 'utf8' }) : ['']
  const rules = files.find((file) => [...IGNORE_FILES, '.gitignore'].includes(basename(file)))
  if (rules !== undefined && given === undefined)
    return refuse(
      `the files that ${rules} excludes would be uploaded; to allow that, pass --data ${shellWord(`${name}=${source}`)}`
    )
  if (given === undefined && stats?.isDirectory() === true && hasIgnoredFiles(source))
    task.warnings.push(`all of ${source} is uploaded, including files that git ignores`)
  if (stats?.isDirectory() === true) task.warnings.push(...directoryWarnings(source, files, target))
  const programs = programsIn(source, files)
  const isFile = stats?.isFile() === true
  if (!isFile && target.replace(/\/$/, '') === `/data/${name}`) {
    // The program reads the dataset at this exact path, so the sandbox must have fixed paths.
    task.job.isolation = 'paths'
    task.warnings.push(readOnlyWarning(target, programs))
    return []
  }
  if (/^\/data(\/|$)/.test(target) || (!task.hasImage && /^\/(?!(tmp|work)\/)/.test(target)))
    return refuse(
      `a job cannot create ${target}; use a path below ~ or /tmp, or /data/${name} for a read-only directory`
    )
  if (files.length === 0 && given === undefined) {
    // A dataset cannot be empty.
    task.job.data = others
    return [`mkdir -p ${remotePath(target)} || exit`]
  }
  leaveOutVolumes(task, source, target)
  const [from, to, done] = [`"$SWARM_DATA"/${name}`, remotePath(target), `~/.mounted-${name}`]
  const copy = isFile
    ? `mkdir -p ${remotePath(posix.dirname(target))} && cp ${from}/${shellWord(basename(source))} ${to} && chmod u+w ${to}`
    : `mkdir -p ${to} && cp -R ${from}/. ${to} && chmod -R u+w ${to} && rm -f ${to}/.complete`
  return [
    `[ -e ${done} ] || { ${[copy, ...restorePrograms(task, programs, target)].join(' && ')} && : > ${done}; } || exit`
  ]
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
