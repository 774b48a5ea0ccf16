/** The warning about files that a job's members did not share. */
import { shellWord } from './shell-word.ts'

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
  // Providers choose the names.
  return `${cause}: ${move}add \`${flags}\``.replaceAll(/\p{C}/gu, '?')
}
