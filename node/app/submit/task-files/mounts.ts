/** Uploads a task's mounts as datasets, and writes the shell lines that copy them into place as `rsync -a` would. */
import { statSync } from 'node:fs'
import { basename, posix } from 'node:path'
import { hasIgnoredFiles } from '../../../files/archive/git-repository.ts'
import { type MountTree, readMountTree } from '../../../files/data/mount-tree.ts'
import { mountComment } from '../../../files/data/mounted.ts'
import { somePaths } from '../../../files/data/scan.ts'
import { shellWord } from '../../format/text.ts'
import type { Conversion } from './conversion.ts'
import { copiedLinksWarnings, readOnlyWarning, swarmignoreWarnings } from './mount-warnings.ts'
import { IGNORE_FILES, remotePath } from './script.ts'
import { leaveOutVolumes } from './volumes.ts'

export interface Mount {
  /** The mount's location in the task file, for error messages. */
  place: string
  target: string
  /** Undefined for a bucket, which `--data` can replace. */
  source: string | undefined
}

interface Copy {
  /** The name of the mount's dataset. */
  name: string
  source: string
  target: string
  tree: MountTree
}

/**
 * A budget for listing the symlinks, empty directories and executables of all mounts, because a setup script's length
 * is limited.
 */
const MAX_LISTED_CHARS = 24_000
const MOUNTED_MARKER = '~/.swarm-mounted'
const SWARM_MODULES_DIR = `\${SWARM_ROOT-}/swarm`

/**
 * A Python script that marks the copies as prepared files, which are not downloaded as results unless the program
 * changes them. It skips other files at the target, such as restored checkpoints. It is part of the command,
 * which reruns compare.
 */
const MARK_PREPARED = `import os, pathlib, sys
modules, marker, *mounts = sys.argv[1:]
sys.path.append(modules)
from _swarm_files import changes, prepared
since, found = os.stat(marker).st_ctime_ns, []
for source, top in zip(mounts[::2], map(os.path.realpath, mounts[1::2])):
    found += [top, *map(str, pathlib.Path(top).parents)]
    for path in (os.path.join(folder, name) for folder, folders, files in os.walk(top) for name in folders + files):
        is_file = os.path.isfile(path) and not os.path.islink(path)
        if os.path.exists(source + path[len(top):]) if is_file else os.lstat(path).st_ctime_ns >= since:
            found.append(path)
prepared.record({("" if path.startswith(changes.WORK + "/") else "/image") + path: prepared.mark(os.lstat(path)) for path in found}, [])`

/** Returns the lines for the setup script and for the command. Whichever runs first makes the copies. */
export function mountLines(task: Conversion, mounts: readonly Mount[]): { setup: string[]; command: string[] } {
  const copies = mounts.flatMap((mount) => addDataset(task, mount) ?? [])
  if (copies.length === 0) return { setup: [], command: [] }
  let remainingChars = MAX_LISTED_CHARS
  const fits = (commands: string[]): boolean => {
    const { length } = commands.join(' && ')
    if (length > remainingChars) return false
    remainingChars -= length
    return true
  }
  const lines = [
    `[ -e ${MOUNTED_MARKER} ] || {`,
    `: > ${MOUNTED_MARKER} || exit`,
    ...copies.flatMap((copy) => copyLines(task, copy, fits))
  ]
  const pairs = copies.map(({ name, target }) => `"$SWARM_DATA"/${name} ${remotePath(target)}`)
  // Without Python, as in some images, the copies are downloaded with the results.
  const mark = `python3 -I -S -c '${MARK_PREPARED}' ${SWARM_MODULES_DIR} ${MOUNTED_MARKER} ${pairs.join(' ')} 2> /dev/null || :`
  // Only the command marks the copies, because providers mark a setup script's files themselves.
  return { setup: [...lines, '}'], command: [...lines, mark, '}'] }
}

/** Adds a mount to the job as a dataset. Returns undefined if there is nothing to copy. */
function addDataset(task: Conversion, { place, target, source: taskSource }: Mount): Copy | undefined {
  const name = datasetName(task, target)
  const flagSource = task.typed.flags.data?.find((pair) => pair.startsWith(`${name}=`))?.slice(name.length + 1)
  const source = flagSource ?? taskSource
  if (source === undefined)
    return task.refuse(
      place,
      `buckets cannot be mounted; get a copy with --data ${name}=s3://BUCKET/PREFIX or a local path, and write results to $SWARM_OUTPUT`
    )
  const stats = statSync(source, { throwIfNoEntry: false })
  if (stats === undefined && flagSource === undefined)
    return task.refuse(place, `${source} does not exist; pass --data ${name}=PATH`)
  const otherDatasets = task.job.data ?? {}
  task.job.data = { ...otherDatasets, [name]: source }
  if (taskSource === undefined)
    task.notes.push(`${target} is a copy; only files in the working directory and $SWARM_OUTPUT are downloaded`)
  const tree = readMountTree(source)
  const ignoreFile = tree.files.find((file) => [...IGNORE_FILES, '.gitignore'].includes(basename(file)))
  if (ignoreFile !== undefined && flagSource === undefined)
    return task.refuse(
      place,
      `the files that ${ignoreFile} excludes would be uploaded; to allow that, pass --data ${shellWord(`${name}=${source}`)}`
    )
  if (flagSource === undefined && stats?.isDirectory() === true && hasIgnoredFiles(source))
    task.warnings.push(`all of ${source} is uploaded, including files that git ignores`)
  task.warnings.push(...copiedLinksWarnings(tree, target), ...swarmignoreWarnings(tree, source))
  if (stats?.isFile() !== true && target.replace(/\/$/, '') === `/data/${name}`) {
    // The program reads the dataset at this exact path, so the sandbox must have fixed paths.
    task.job.isolation = 'paths'
    task.warnings.push(readOnlyWarning(target))
    return undefined
  }
  if (/^\/data(\/|$)/.test(target) || (!task.hasImage && /^\/(?!(tmp|work)\/)/.test(target)))
    return task.refuse(
      place,
      `a job cannot create ${target}; use a path below ~ or /tmp, or /data/${name} for a read-only directory`
    )
  // A dataset cannot be empty.
  if (tree.files.length === 0 && flagSource === undefined) task.job.data = otherDatasets
  if (tree.files.length + tree.emptyFolders.length + tree.links.length > 0) leaveOutVolumes(task, source, target)
  return { name, source, target, tree }
}

function datasetName({ job }: Conversion, target: string): string {
  const stem =
    posix
      .basename(target)
      .replace(/[^\w.-]+/g, '-')
      .replace(/^[._-]+/, '')
      .slice(0, 28) || 'files'
  let name = stem
  for (let count = 2; Object.hasOwn(job.data ?? {}, name); count++) name = `${stem}-${count}`
  return name
}

/** @param fits reserves space in the script for these commands, and returns false if there is not enough */
function copyLines(
  task: Conversion,
  { name, source, target, tree }: Copy,
  fits: (commands: string[]) => boolean
): string[] {
  const from = `"$SWARM_DATA"/${name}`
  const to = remotePath(target)
  if (statSync(source, { throwIfNoEntry: false })?.isFile() === true) {
    const mode = tree.programs.length > 0 ? 'u+w,+x' : 'u+w,a-x'
    const copy = `cp ${from}/${shellWord(basename(source))} ${to} && chmod ${mode} ${to}`
    return [`mkdir -p ${remotePath(posix.dirname(target))} && ${copy} || exit`]
  }
  const commands = [`mkdir -p ${to}`]
  if (Object.hasOwn(task.job.data ?? {}, name)) {
    // Remove symlinks first. Otherwise cp would write through a link that a restart has restored, into another
    // checkpoint.
    const unlink = `(cd ${to} && find . -type l -exec sh -c '[ ! -e "$0/$1" ] || rm "$1"' ${from} {} \\; 2> /dev/null || :)`
    commands.push(unlink, `cp -R ${from}/. ${to}`, `chmod -R u+w ${to}`, `rm -f ${to}/.complete`)
  }
  const restore = restoreCommands(task, tree, target, fits)
  if (restore.length > 0) commands.push(`(cd ${to} && ${restore.join(' && ')})`)
  return [mountComment(name, tree), `${commands.join(' && ')} || exit`]
}

/**
 * Commands that run in the copied directory and restore what datasets do not preserve: executable bits, empty
 * directories and symlinks.
 */
function restoreCommands(
  { warnings }: Conversion,
  { files, programs, emptyFolders, links }: MountTree,
  target: string,
  fits: (commands: string[]) => boolean
): string[] {
  const quotePath = (path: string): string => shellWord(`./${path}`)
  const warnTooMany = (consequence: string, paths: readonly string[]): void =>
    void warnings.push(
      `in ${target}, ${consequence}, because there are too many: ${somePaths(paths)}; to avoid that, mount a tar archive and unpack it in the task`
    )
  const restore: string[] = []
  // Ignore chmod errors, because credential files are listed but not uploaded.
  const chmod = programs.length === 0 ? [] : [`{ chmod +x ${programs.map(quotePath).join(' ')} 2> /dev/null || :; }`]
  if (fits(chmod)) restore.push(...chmod)
  else {
    restore.push('chmod -R +x .')
    if (programs.length < files.length) warnTooMany('the executable bits are set on all files', programs)
  }
  const mkdir = emptyFolders.length === 0 ? [] : [`mkdir -p ${emptyFolders.map(quotePath).join(' ')}`]
  const hasFolders = fits(mkdir)
  if (hasFolders) restore.push(...mkdir)
  else warnTooMany('empty directories are missing', emptyFolders)
  // In the dataset, each symlink was replaced by a copy of its target.
  const ln = links.map(({ path, target: to }) => `link ${shellWord(to)} ${quotePath(path)}`)
  if (ln.length === 0) return restore
  if (hasFolders && fits(ln)) restore.push('link() { rm -rf "$2" && ln -s -- "$1" "$2"; }', ...ln)
  else
    warnTooMany(
      'symlinks become copies of their targets',
      links.map(({ path }) => path)
    )
  return restore
}
