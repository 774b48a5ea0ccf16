/**
 * Auth tokens that the user's commands passed to this node, keyed by server. They are persisted in a file that only the
 * owner can read, because services resume after a restart. A token is sent only to its server, never to a provider.
 */
import { replaceFileSync } from '../../core/disk/replace-file.ts'
import { readState } from '../../core/state/state-files.ts'

/** Matches tokens that are valid in an HTTP header. Cloud tokens can be several KiB long. */
export const TOKEN_PATTERN: RegExp = /^[\x21-\x7e]{1,8192}$/

export class StoredTokens {
  readonly #file: string | undefined
  readonly #tokens: Map<string, string>

  /** @param file if omitted, tokens are kept only in memory */
  constructor(file?: string) {
    this.#file = file
    const stored = file === undefined ? {} : readState<Record<string, string>>(file, 'hub-tokens.json')
    this.#tokens = new Map(Object.entries(stored ?? {}).filter(([, token]) => TOKEN_PATTERN.test(token)))
  }

  get(server: string): string | undefined {
    return this.#tokens.get(server)
  }

  /** Returns whether the stored token changed. */
  set(server: string, token: string): boolean {
    if (!TOKEN_PATTERN.test(token) || this.#tokens.get(server) === token) return false
    this.#tokens.set(server, token)
    this.#save()
    return true
  }

  servers(): string[] {
    return [...this.#tokens.keys()]
  }

  delete(server: string): void {
    if (this.#tokens.delete(server)) this.#save()
  }

  #save(): void {
    if (this.#file !== undefined) replaceFileSync(this.#file, JSON.stringify(Object.fromEntries(this.#tokens)))
  }
}
