/** The versions that a session got from this machine. Any other version there is a remote change. */
import { existsSync, readFileSync } from 'node:fs'
import { replaceFile } from '../../../core/disk/replace-file.ts'
import { isTemporary } from './local-tree.ts'
import type { RemoteTree } from './remote-tree.ts'
import { ABSENT } from './version.ts'

/** A backup is seconds old. An even older version would only cause a needless conflict copy. */
const MAX_EARLIER = 20

interface Edited {
  /** More than one while an edit is not confirmed. */
  possible: string[]
  earlier: string[]
}

export class Baseline {
  readonly #file: string
  readonly #edited: Map<string, Edited>
  #uploaded: Map<string, string> | undefined
  #attempt: number

  constructor(file: string) {
    const saved = existsSync(file) ? readFileSync(file, 'utf8') : '{}'
    const { attempt = 1, edited = [] } = JSON.parse(saved) as { attempt?: number; edited?: Array<[string, Edited]> }
    this.#file = file
    this.#attempt = attempt
    this.#edited = new Map(edited)
  }

  /** A later attempt starts from the upload and a backup, which may lack the last edits and lacks all deletions. */
  async connect(remote: RemoteTree, attempt: number): Promise<void> {
    this.#uploaded ??= new Map((await remote.ask('uploaded')).filter(([path]) => !isTemporary(path)))
    if (attempt === this.#attempt) return
    const versions = await remote.ask('versions', [...this.#edited.keys()])
    for (const [at, [path, edited]] of [...this.#edited].entries()) {
      const found = versions[at] ?? ABSENT
      if ([ABSENT, this.#uploaded.get(path), ...edited.earlier].includes(found)) edited.possible = [found]
    }
    this.#attempt = attempt
    await this.save()
  }

  paths(): string[] {
    return [...(this.#uploaded?.keys() ?? []), ...this.#edited.keys()]
  }

  edited(): string[] {
    return [...this.#edited.keys()]
  }

  possible(path: string): string[] {
    return this.#edited.get(path)?.possible ?? [this.#uploaded?.get(path) ?? ABSENT]
  }

  is(path: string, version: string): boolean {
    return this.possible(path).every((each) => each === version)
  }

  /** The version is about to be sent, and its confirmation may be lost. */
  expect(path: string, version: string): void {
    this.#set(path, [...new Set([...this.possible(path), version])])
  }

  confirm(path: string, version: string): void {
    this.#set(path, [version])
  }

  async save(): Promise<void> {
    await replaceFile(this.#file, JSON.stringify({ attempt: this.#attempt, edited: [...this.#edited] }))
  }

  #set(path: string, possible: string[]): void {
    const others = (this.#edited.get(path)?.earlier ?? []).filter((version) => !possible.includes(version))
    this.#edited.set(path, { possible, earlier: [...others, ...possible].slice(-MAX_EARLIER) })
  }
}
