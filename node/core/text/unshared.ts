/** The finding of files that a job's members could not share. */

/** Ray's default storage, which is returned under this name although it lies outside the project. */
export const RAY_RESULTS = 'ray_results'

export interface UnsharedFiles {
  /** Relative to the working directory, which itself is `.`. */
  directories: string[]
  /** What the program did not find, although another member wrote it. */
  missingFile?: string | undefined
}

export function unsharedText({ directories, missingFile }: UnsharedFiles): string {
  const names = directories.map((each) => (each === '.' ? 'the working directory' : `${each}/`)).join(', ')
  const cause =
    missingFile === undefined
      ? `providers wrote different files into ${names}, and each saw only its own`
      : `${missingFile} was written on another provider, and each sees only its own files`
  const advice =
    'add `--shared .` to use only providers that can share files, or `--shared none` if the program needs no sharing'
  // Providers choose the names.
  return `${cause}: ${advice}`.replaceAll(/\p{C}/gu, '?')
}
