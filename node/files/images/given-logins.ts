/**
 * The registry logins that CLI commands have passed to this node, keyed by repository. Logins from a file such as
 * Docker's `config.json` are persisted, since services continue after a restart. Those from a credential helper stay in
 * memory.
 */
import { join } from 'node:path'
import { StoredTokens } from '../web/stored-tokens.ts'
import { type Login, parseLogin } from './login.ts'
import { makeFolderSync } from '../../core/disk/folder.ts'

const LOGINS_FILE = 'file-logins.json'

export class GivenLogins {
  readonly #dir: string
  readonly #stored: StoredTokens
  readonly #inMemory = new Map<string, string>()

  constructor(dir: string) {
    this.#dir = dir
    this.#stored = new StoredTokens(join(dir, LOGINS_FILE))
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

  repositories(): string[] {
    return [...this.#inMemory.keys(), ...this.#stored.servers()]
  }

  delete(repository: string): void {
    this.#inMemory.delete(repository)
    this.#stored.delete(repository)
  }

  #textOf(repository: string): string | undefined {
    return this.#inMemory.get(repository) ?? this.#stored.get(repository)
  }
}
