/** Keeps mounted files out of volumes, where later jobs would find them. Cleaning up afterward fails if the job is killed. */
import { existsSync } from 'node:fs'
import { join, posix } from 'node:path'
import { DEFAULT_VOLUME, mountPath, NO_DEFAULT_VOLUME, overlap, parseVolumes } from '../../../lease/volumes/spec.ts'
import type { Conversion } from './conversion.ts'

/** Removes from the job any volume that the copy would write to. Volumes are caches, and their content is untouched. */
export function leaveOutVolumes(task: Conversion, source: string, target: string): void {
  const { flags } = task.typed
  const written = [flags.volume ?? []].flat()
  const reaches = ({ path }: { path: string }): boolean => writesTo(task, source, target, path)
  const warn = (volume: string): void =>
    void task.warnings.push(
      `this job runs without the volume ${volume}, which would keep ${target} for later jobs; to use the volume, mount these files outside it`
    )
  const reached = written.filter((text) => text.includes(':') && parseVolumes(text).some(reaches))
  const kept = written.filter((text) => !reached.includes(text))
  reached.forEach(warn)
  if (!kept.includes(NO_DEFAULT_VOLUME) && reaches(DEFAULT_VOLUME)) {
    kept.push(NO_DEFAULT_VOLUME)
    if (reached.length === 0) warn(DEFAULT_VOLUME.path)
  }
  if (written.length + kept.length > 0) flags.volume = kept
}

function writesTo(task: Conversion, source: string, target: string, volume: string): boolean {
  return homes(task, [target, volume]).some((home) => {
    const to = mountPath(target.replace(/^~\/sky_workdir(?=\/|$)/, '/work'), home, mountPath(task.startDir, home))
    const mounted = mountPath(volume, home)
    if (!overlap(to, mounted)) return false
    // A volume below the target gets only that part of the source. The files of a bucket are unknown.
    return mounted.length <= to.length || !existsSync(source) || existsSync(join(source, posix.relative(to, mounted)))
  })
}

/** The possible values of `~`. The image has not been read yet, so its home directory is guessed from the paths. */
function homes({ job, typed, hasImage }: Conversion, paths: string[]): string[] {
  const set = typed.variables['HOME'] ?? job.env?.['HOME']
  if (set !== undefined) return [String(set ?? typed.own['HOME'])]
  const suggested = paths.flatMap((path) => /^\/(root|home\/[^/]+|.*?(?=\/?\.cache(\/|$)))/.exec(path)?.[0] ?? [])
  return [mountPath('~'), ...(hasImage ? suggested : [])]
}
