/** The warning about files that a job's members did not share. */
import { shellWord } from './shell-word.ts'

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
  const flags = directories.map((each) => `--shared ${each === '.' ? 'DIR' : shellWord(each)}`).join(' ')
  const move = directories.includes('.') ? 'write into a subdirectory DIR, and ' : ''
  const storage = directories.includes(RAY_RESULTS) ? `pass storage_path=os.path.abspath("${RAY_RESULTS}"), and ` : ''
  // Providers choose the names.
  return `${cause}: ${move}${storage}add \`${flags}\``.replaceAll(/\p{C}/gu, '?')
}
