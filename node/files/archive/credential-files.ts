/** Finds credential files on the disk, and says which were left out of an upload. */
import { readFile, stat } from 'node:fs/promises'
import { join, resolve } from 'node:path'
import { decodeText } from '../../core/disk/text-file.ts'
import { bytesOf, shownName } from './byte-names.ts'
import { credentialNames, IS_REQUIREMENTS, isCredential, isCredentialPath, NamedCredentials } from './credentials.ts'
import { pastedPatterns } from '../../core/text/pasted.ts'

/** @param file an absolute path, since the folders above an upload matter too, as for `~/.docker/config.json` */
export async function isCredentialFile(file: string): Promise<boolean> {
  return await isCredential(file, async (maxBytes) => {
    const found = await stat(bytesOf(file)).catch(() => undefined)
    if (found?.isFile() !== true || found.size > maxBytes) return ''
    // What cannot be read cannot be uploaded either.
    const text = await readFile(bytesOf(file), 'latin1').catch(() => '')
    // PowerShell writes UTF-16.
    return text.replaceAll('\0', '')
  })
}

/** One sentence for each credential file that was left out. @param paths relative to the folder with the `.swarmignore` */
export function credentialNotes(paths: readonly string[]): string[] {
  return credentialNames(paths).map((path) => {
    const name = shownName(path)
    if (IS_REQUIREMENTS.test(path) && !isCredentialPath(path))
      return `${name}: a URL in it has a password. Swarm still reads it on this machine; if the job needs the file itself, write the password as \${VARIABLE}, or include it with !${belowTop(name)} in .swarmignore`
    const instead = /(?:^|\/)\.env[^/]*$/.test(path) ? 'pass its variables to the program with --env-file, or ' : ''
    return `${name}: it may contain secrets; ${instead}include it with !${belowTop(name)} in .swarmignore`
  })
}

/** Keeps credential files out of a folder that is otherwise uploaded whole, such as a data set. */
export class CredentialFilter {
  /** Relative to the folder. */
  readonly leftOut: string[] = []
  readonly #root: string
  readonly #named: NamedCredentials | undefined

  private constructor(root: string, named: NamedCredentials | undefined) {
    this.#root = root
    this.#named = named
  }

  /**
   * A user who names a folder such as `~/.aws` has named its files. Others are named by `!` lines in its `.swarmignore`.
   * What lies in `swarm-results` has come from providers, and later steps need all of it.
   * @param more further lines of that kind
   */
  static async of(root: string, more = ''): Promise<CredentialFilter> {
    if (isCredentialPath(`${root}/`) || root.split('/').includes('swarm-results'))
      return new CredentialFilter(root, undefined)
    const file = join(root, '.swarmignore')
    const text = decodeText(await readFile(file).catch(() => new Uint8Array()), file)
    return new CredentialFilter(root, new NamedCredentials(pastedPatterns(`${text}\n${more}`)))
  }

  /** For the files that a pattern matches in a folder. One such as `*.pem` or `.ssh/*` names them, and `*.json` does not. */
  static async ofPattern(root: string, pattern: string): Promise<CredentialFilter> {
    return await CredentialFilter.of(root, `!${belowTop(pattern)}`)
  }

  /** @param path of a file, relative to the folder @param real its absolute path without links, if those are followed */
  async leavesOut(path: string, real?: string): Promise<boolean> {
    if (this.#named === undefined) return false
    const file = resolve(this.#root, path)
    const isSecret =
      (await isCredentialFile(file)) || (real !== undefined && real !== file && (await isCredentialFile(real)))
    if (!isSecret || this.#named.has(belowTop(path))) return false
    this.leftOut.push(path)
    return true
  }

  notes(): string[] {
    return credentialNotes(this.leftOut.toSorted())
  }
}

/** Patterns of ignore files cannot lead out of their folder. */
function belowTop(path: string): string {
  return path.replace(/^(?:\.{0,2}\/)+/, '')
}
