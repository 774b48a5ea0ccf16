/**
 * Tracks the file versions that this machine has sent to a dev session (the job behind `swarm dev`). A version is a
 * string that identifies a file's type and content. Any other version in the session is a remote change.
 */
import { existsSync, readFileSync } from 'node:fs'
import { replaceFile } from '../../../core/disk/replace-file.ts'
import { isTemporary } from './local-tree.ts'
import type { RemoteTree } from './remote-tree.ts'
import { ABSENT_VERSION } from './version.ts'

/**
 * How many past versions to remember per file. A restarted session restores its files from a backup, which may hold a
 * past version. That backup is only seconds old, and a forgotten version merely causes a needless conflict copy.
 */
const MAX_PAST_VERSIONS = 20

interface VersionHistory {
  /** The versions that the session may have now. There are several while an edit is unconfirmed. */
  possible: string[]
  /** Recently sent versions, oldest first. */
  earlier: string[]
}

export class Baseline {
  readonly #file: string
  readonly #edited: Map<string, VersionHistory>
  /** The versions in the initial upload, keyed by path. */
  #uploaded: Map<string, string> | undefined
  #attempt: number

  constructor(file: string) {
    const saved = existsSync(file) ? readFileSync(file, 'utf8') : '{}'
    const { attempt = 1, edited = [] } = JSON.parse(saved) as {
      attempt?: number
      edited?: Array<[string, VersionHistory]>
    }
    this.#file = file
    this.#attempt = attempt
    this.#edited = new Map(edited)
  }

  /**
   * Reconciles the baseline after connecting. A new attempt of the job starts from the upload plus a backup, which may
   * lack the latest edits and has no deletions.
   */
  async connect(remote: RemoteTree, attempt: number): Promise<void> {
    this.#uploaded ??= new Map(
      (await remote.request('uploaded')).filter(([path]) => !isTemporary(path) && path.split('/')[0] !== '.git')
    )
    if (attempt === this.#attempt) return
    const versions = await remote.request('versions', [...this.#edited.keys()])
    for (const [index, [path, edited]] of [...this.#edited].entries()) {
      const remoteVersion = versions[index] ?? ABSENT_VERSION
      if ([ABSENT_VERSION, this.#uploaded.get(path), ...edited.earlier].includes(remoteVersion))
        edited.possible = [remoteVersion]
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

  /** The versions of `path` that the session may have, unless it was changed remotely. */
  possible(path: string): string[] {
    return this.#edited.get(path)?.possible ?? [this.#uploaded?.get(path) ?? ABSENT_VERSION]
  }

  isAtVersion(path: string, version: string): boolean {
    return this.possible(path).every((each) => each === version)
  }

  /** Records a version before it is sent, since its confirmation may be lost. */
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
    this.#edited.set(path, { possible, earlier: [...others, ...possible].slice(-MAX_PAST_VERSIONS) })
  }
}
