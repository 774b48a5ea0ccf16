/**
 * The registry logins that CLI commands have passed to this node, keyed by repository. Logins from a file such as
 * Docker's `config.json` are persisted, since services continue after a restart. Those from a credential helper stay in
 * memory.
 */
import { existsSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { StoredTokens } from '../web/stored-tokens.ts'
import { readJsonSync } from '../../core/text/json.ts'
import { type Login, parseLogin } from './login.ts'
import { makeFolderSync } from '../../core/disk/folder.ts'

/** Version 0.3.0 stored all logins here, without marking those from a helper. */
const LEGACY_LOGINS_FILE = 'logins.json'
const LOGINS_FILE = 'file-logins.json'

export class GivenLogins {
  readonly #dir: string
  readonly #stored: StoredTokens
  readonly #inMemory = new Map<string, string>()

  constructor(dir: string) {
    this.#dir = dir
    this.#stored = new StoredTokens(join(dir, LOGINS_FILE))
    const legacyPath = join(dir, LEGACY_LOGINS_FILE)
    if (!existsSync(legacyPath)) return
    for (const [repository, text] of Object.entries(readJsonSync<object>(legacyPath) ?? {}))
      this.#inMemory.set(repository, String(text))
    rmSync(legacyPath, { force: true })
  }

  get(repository: string): Login | undefined {
    return parseLogin(this.#textOf(repository) ?? '')
  }

  /**
   * @param text the output of `loginText`
   * @returns whether the login changed
   */
  set(repository: string, text: string): boolean {
    const login = parseLogin(text)
    if (login === undefined) return false
    const previous = this.#textOf(repository)
    if (login.isFromHelper) {
      this.#inMemory.set(repository, text)
      this.#stored.delete(repository)
    } else {
      makeFolderSync(this.#dir, 0o700)
      this.#stored.set(repository, text)
      this.#inMemory.delete(repository)
    }
    return this.#textOf(repository) !== previous
  }

  #textOf(repository: string): string | undefined {
    return this.#inMemory.get(repository) ?? this.#stored.get(repository)
  }
}
