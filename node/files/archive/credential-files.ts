/** Detects credential files on disk, and reports which were excluded from an upload. */
import { readFile, stat } from 'node:fs/promises'
import { join, resolve } from 'node:path'
import { decodeText } from '../../core/disk/text-file.ts'
import { bytesOf, shownName } from './byte-names.ts'
import {
  credentialNames,
  IS_REQUIREMENTS,
  isCredential,
  isCredentialPath,
  IncludedCredentials,
  scannedText
} from './credentials.ts'
import { pastedPatterns } from '../../core/text/pasted.ts'

/** @param file an absolute path, because directories above the upload matter too, as in `~/.docker/config.json` */
export async function isCredentialFile(file: string): Promise<boolean> {
  return await isCredential(file, async (maxBytes) => {
    const found = await stat(bytesOf(file)).catch(() => undefined)
    if (found?.isFile() !== true || found.size > maxBytes) return ''
    // An unreadable file cannot be uploaded either.
    return await readFile(bytesOf(file)).then(scannedText, () => '')
  })
}

/**
 * One message for each excluded credential file.
 * @param paths relative to the directory with the `.swarmignore`
 */
export function credentialNotes(paths: readonly string[]): string[] {
  return credentialNames(paths).map((path) => {
    const name = shownName(path)
    if (IS_REQUIREMENTS.test(path) && !isCredentialPath(path))
      return `${name}: a URL in it has a password. Swarm still reads it on this machine; if the job needs the file itself, write the password as \${VARIABLE}, or include it with !${stripLeadingDirs(name)} in .swarmignore`
    const envFileHint = /(?:^|\/)\.env[^/]*$/.test(path) ? 'pass its variables to the program with --env-file, or ' : ''
    return `${name}: it may contain secrets; ${envFileHint}include it with !${stripLeadingDirs(name)} in .swarmignore`
  })
}

/** Excludes credential files from a directory that is otherwise uploaded in full, such as a dataset. */
export class CredentialFilter {
  /** The excluded files, relative to the directory. */
  readonly leftOut: string[] = []
  readonly #root: string
  readonly #explicitlyIncluded: IncludedCredentials | undefined

  private constructor(root: string, explicitlyIncluded: IncludedCredentials | undefined) {
    this.#root = root
    this.#explicitlyIncluded = explicitlyIncluded
  }

  /**
   * Nothing is excluded if the user explicitly chose a directory such as `~/.aws`. The same holds in `swarm-results`,
   * whose files came from providers and are needed by later steps. Elsewhere, `!` lines in `.swarmignore` include
   * specific credential files.
   * @param extraPatterns additional `!` lines
   */
  static async of(root: string, extraPatterns = ''): Promise<CredentialFilter> {
    if (isCredentialPath(`${root}/`) || root.split('/').includes('swarm-results'))
      return new CredentialFilter(root, undefined)
    const file = join(root, '.swarmignore')
    const text = decodeText(await readFile(file).catch(() => new Uint8Array()), file)
    return new CredentialFilter(root, new IncludedCredentials(pastedPatterns(`${text}\n${extraPatterns}`)))
  }

  /**
   * A filter for the files that a glob matches. A specific glob such as `*.pem` or `.ssh/*` includes credential files,
   * but `*.json` does not.
   */
  static async ofPattern(root: string, pattern: string): Promise<CredentialFilter> {
    return await CredentialFilter.of(root, `!${stripLeadingDirs(pattern)}`)
  }

  /**
   * Whether a file is excluded. If so, it is recorded in `leftOut`.
   * @param path the file, relative to the directory
   * @param realPath its resolved absolute path, if symlinks are followed
   */
  async leavesOut(path: string, realPath?: string): Promise<boolean> {
    if (this.#explicitlyIncluded === undefined) return false
    const file = resolve(this.#root, path)
    const isSecret =
      (await isCredentialFile(file)) ||
      (realPath !== undefined && realPath !== file && (await isCredentialFile(realPath)))
    if (!isSecret || this.#explicitlyIncluded.has(stripLeadingDirs(path))) return false
    this.leftOut.push(path)
    return true
  }

  notes(): string[] {
    return credentialNotes(this.leftOut.toSorted())
  }
}

/** Strips leading `/`, `./` and `../`, because ignore patterns cannot refer outside their directory. */
function stripLeadingDirs(path: string): string {
  return path.replace(/^(?:\.{0,2}\/)+/, '')
}
