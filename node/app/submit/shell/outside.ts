/** Finds the paths above or outside the working directory that a command or its code names. */
import { existsSync, lstatSync, opendirSync, realpathSync, statSync } from 'node:fs'
import { homedir, tmpdir } from 'node:os'
import { dirname, isAbsolute, join, resolve } from 'node:path'
import { peekText } from '../../../core/disk/text-file.ts'
import { CODE_FOLDER, INSTALLED_IN } from '../../../core/installation.ts'
import { isGenerated } from '../../../files/archive/include/included.ts'
import { containsHome } from '../../../files/archive/upload-root.ts'
import { pathBelow } from '../../../lease/sandbox/variable-paths.ts'
import { isWithin } from '../../../machine/privileged/host/within.ts'
import type { Mention } from './mentions.ts'
import type { ShellProject } from './missing.ts'

/** A provider has its own. */
const SYSTEM_PATH = /^\/(usr|s?bin|lib\w*|etc|opt|var|run|proc|sys|dev|boot|snap|nix|Library|System|Applications)(\/|$)/
/** Every job has these. */
const JOB_FOLDERS = ['/tmp', '/work', '/data']

/** Absolute paths that have content, and about which the user has decided nothing. */
export function outsidePaths(project: ShellProject, mentions: readonly Mention[]): string[] {
  const { dir } = project
  const paths = mentions.flatMap((mention) => {
    const fixed = mention.word.replace(/(^|\/)[^/]*\*.*/s, '')
    if (!isAbsolute(fixed) && !/^(\.\/)?\.\.\/.*\w/.test(fixed)) return []
    // A relative path may start at the working directory, or at the file that has it.
    const path = [resolve(mention.folder, fixed), resolve(dir, fixed)].find(hasContent)
    if (path === undefined || pathBelow(dir, path) !== undefined || isWithin(dir, realpathSync(path))) return []
    return isInput(path, mention, project) ? path : []
  })
  return [...new Set(paths)].filter((path) => !isDeclined(path, project) && !isInField(path, project))
}

/** Git's patterns cannot lead out of their directory, so such a line of `.swarmignore` is read as a plain path. */
export function isDeclined(path: string, { dir, root, env }: ShellProject): boolean {
  return [dir, root].some((folder) =>
    (peekText(join(folder, '.swarmignore')).match(/^(~|\.\.)?\/.*\S/gm) ?? []).some((line) => {
      const listed = resolve(
        folder,
        line.replace(/^~/, () => env['HOME'] ?? homedir())
      )
      // `/data` usually means the project's own directory.
      const isPattern = line.startsWith('/') && (existsSync(join(folder, line)) || isWithin(root, listed))
      return !isPattern && isWithin(path, listed)
    })
  )
}

function isInField(path: string, { fields: { data, volume, shared, output }, without = [] }: ShellProject): boolean {
  const values = [data, volume, shared, output].flat().flatMap((value) => value?.replace(/^[^/]*[=:]/, '') || [])
  return [...values, ...without].some((value) => isWithin(path, resolve(value)))
}

/** Not the system, settings, caches, Python environments and scratch files. */
function isInput(path: string, { word, isArgument }: Mention, { root, env, fields }: ShellProject): boolean {
  if (pathBelow(root, path) !== undefined) return true
  const home = env['HOME'] ?? homedir()
  if (containsHome(path, env) || [CODE_FOLDER, INSTALLED_IN].some((own) => isWithin(path, own))) return false
  for (let folder = path; !isWithin(root, folder); folder = dirname(folder))
    if (/\/\.[^/]*$/.test(folder) || isGenerated(folder, true)) return false
  if (!isAbsolute(word) || (home !== '/' && isWithin(path, home))) return true
  // The path is then one of the image.
  if (fields.image !== undefined || JOB_FOLDERS.includes(path)) return false
  if (isWithin(path, '/tmp') || isWithin(path, tmpdir())) return isArgument
  // Code joins paths, as in `base + "/mnt"`.
  return !SYSTEM_PATH.test(path) && (isArgument || dirname(path) !== '/')
}

function hasContent(path: string): boolean {
  try {
    if (lstatSync(path, { throwIfNoEntry: false }) === undefined) return false
    const info = statSync(path)
    if (!info.isDirectory()) return info.isFile() && info.size > 0
    using folder = opendirSync(path)
    return folder.readSync() !== null
  } catch {
    // The local run could not read it either.
    return false
  }
}
