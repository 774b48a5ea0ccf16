/**
 * Keeps mounted files out of volumes, where later jobs would find them. Cleaning up afterward would not work if the job
 * is killed.
 */
import { existsSync } from 'node:fs'
import { join, posix } from 'node:path'
import { DEFAULT_VOLUME, mountPath, NO_DEFAULT_VOLUME, parseVolumes } from '../../../lease/volumes/spec.ts'
import { pathsOverlap } from '../../../machine/privileged/host/within.ts'
import type { Conversion } from './conversion.ts'

/** Removes from the job any volume that the copy would write to. Volumes are caches, and their content is untouched. */
export function leaveOutVolumes(task: Conversion, source: string, target: string): void {
  const { flags } = task.typed
  const volumeSpecs = [flags.volume ?? []].flat()
  const isWrittenTo = ({ path }: { path: string }): boolean => writesTo(task, source, target, path)
  const warn = (volume: string): void =>
    void task.warnings.push(
      `this job runs without the volume ${volume}, which would keep ${target} for later jobs; to use the volume, mount these files outside it`
    )
  const conflicting = volumeSpecs.filter((text) => text.includes(':') && parseVolumes(text).some(isWrittenTo))
  const remainingSpecs = volumeSpecs.filter((text) => !conflicting.includes(text))
  conflicting.forEach(warn)
  if (!remainingSpecs.includes(NO_DEFAULT_VOLUME) && isWrittenTo(DEFAULT_VOLUME)) {
    remainingSpecs.push(NO_DEFAULT_VOLUME)
    if (conflicting.length === 0) warn(DEFAULT_VOLUME.path)
  }
  if (volumeSpecs.length + remainingSpecs.length > 0) flags.volume = remainingSpecs
}

function writesTo(task: Conversion, source: string, target: string, volume: string): boolean {
  return possibleHomeDirs(task, [target, volume]).some((home) => {
    const targetPath = mountPath(
      target.replace(/^~\/sky_workdir(?=\/|$)/, '/work'),
      home,
      mountPath(task.startDir, home)
    )
    const volumePath = mountPath(volume, home)
    if (!pathsOverlap(targetPath, volumePath)) return false
    // A volume below the target receives only that subdirectory of the source. A bucket's files are unknown, so assume
    // that it does.
    return (
      volumePath.length <= targetPath.length ||
      !existsSync(source) ||
      existsSync(join(source, posix.relative(targetPath, volumePath)))
    )
  })
}

/**
 * The possible values of `~`. The image has not been read yet, so its home directory is guessed from the paths. `typed`
 * is the command line's input, and its `own` is the caller's environment.
 */
function possibleHomeDirs({ job, typed, hasImage }: Conversion, paths: string[]): string[] {
  const homeVariable = typed.variables['HOME'] ?? job.env?.['HOME']
  if (homeVariable !== undefined) return [String(homeVariable ?? typed.own['HOME'])]
  const guessed = paths.flatMap((path) => /^\/(root|home\/[^/]+|.*?(?=\/?\.cache(\/|$)))/.exec(path)?.[0] ?? [])
  return [mountPath('~'), ...(hasImage ? guessed : [])]
}
