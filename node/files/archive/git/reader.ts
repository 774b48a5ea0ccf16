/** Runs the git commands that read a repository for a job. */
import { nameOf } from '../byte-names.ts'
import { git, isOwnRepository, withoutFilters } from '../git-repository.ts'
import type { GitObject } from './state.ts'

/** The first line of what git printed, or of another error's message. */
export function problemOf(error: unknown): string {
  const { message, stderr } = error as Error & { stderr?: Buffer }
  return (stderr?.toString() || message).split('\n', 1)[0] ?? ''
}

/** Its methods reject if git fails. */
export class GitReader {
  readonly root: string
  /** Whether the repository is another user's, whose programs git must not run. */
  readonly isForeign: boolean
  readonly #flags: string[]

  private constructor(root: string, safetyFlags: string[], isForeign: boolean) {
    this.root = root
    this.isForeign = isForeign
    this.#flags = ['--no-optional-locks', '--no-replace-objects', ...safetyFlags]
  }

  static async of(root: string): Promise<GitReader> {
    return new GitReader(root, await withoutFilters(root), !isOwnRepository(root))
  }

  async lines(...args: string[]): Promise<string[]> {
    return (await this.run(args)).toString().split('\n').slice(0, -1)
  }

  /** The first line of the answer. Undefined if git has none. */
  async optional(...args: string[]): Promise<string | undefined> {
    return (await this.lines(...args).catch(() => []))[0]
  }

  /** The output of a command with `-z`, encoded as in `byte-names.ts`. */
  async records(args: string[], input?: Buffer): Promise<string[]> {
    const records = (await this.run(args, input)).toString('latin1').split('\0').slice(0, -1)
    return records.map((record) => nameOf(Buffer.from(record, 'latin1')))
  }

  /** The sizes of those objects that exist. */
  async sizes(ids: readonly string[]): Promise<Map<string, number>> {
    const output = await this.run(['cat-file', '--batch-check'], Buffer.from(ids.join('\n')))
    return new Map(
      [...output.toString().matchAll(/^(\w+) \w+ (\d+)$/gm)].map(([, id = '', size]) => [id, Number(size)])
    )
  }

  async objects(ids: readonly string[]): Promise<GitObject[]> {
    const output = await this.run(['cat-file', '--batch'], Buffer.from(ids.join('\n')))
    const objects: GitObject[] = []
    for (let at = 0; at < output.length; ) {
      const start = output.indexOf('\n', at) + 1
      const [id = '', type, size] = output.toString('latin1', at, start - 1).split(' ')
      if (size === undefined) throw new Error(`the object ${id} is missing`)
      const end = start + Number(size)
      objects.push({ id, type: type as GitObject['type'], content: output.toString('base64', start, end) })
      at = end + 1
    }
    return objects
  }

  async run(args: string[], input?: Buffer): Promise<Buffer> {
    return await git(this.root, [...this.#flags, ...args], {}, input)
  }
}
