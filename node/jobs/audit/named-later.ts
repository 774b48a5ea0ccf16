/** Finds the jobs that had a dataset before it got its name. Only paths are compared: the files may have changed since. */
import { isAbsolute } from 'node:path'
import type { JobId } from '../../../protocol/messages/messages.ts'
import { jobInAddress } from '../../files/data/address.ts'
import type { NamedData } from '../../files/data/library.ts'
import type { JobRecord } from '../../files/transfer/job-files.ts'

export class NamedLater {
  readonly #named: readonly NamedData[]
  readonly #direct: Array<[JobId, name: string]> = []
  /** For each job, those that read its result. */
  readonly #readers = new Map<JobId, JobId[]>()

  constructor(named: readonly NamedData[]) {
    this.#named = named
  }

  add({ job, data = [], origin }: JobRecord): void {
    const roots = [...data.map(({ root }) => root), ...(origin?.paths ?? [])]
    for (const { name, path } of this.#named)
      if (roots.some((root) => isAbsolute(root) && (isWithin(root, path) || isWithin(path, root))))
        this.#direct.push([job, name])
    for (const source of [...(origin?.jobs ?? []), ...roots.flatMap((root) => jobInAddress(root) ?? [])])
      this.#readers.set(source, [...(this.#readers.get(source) ?? []), job])
  }

  namesByJob(): Map<JobId, string[]> {
    const found = new Map<JobId, string[]>()
    const queue = [...this.#direct]
    for (const [job, name] of queue) {
      const names = found.get(job) ?? []
      if (names.includes(name)) continue
      found.set(job, [...names, name])
      for (const reader of this.#readers.get(job) ?? []) queue.push([reader, name])
    }
    return found
  }
}

function isWithin(path: string, root: string): boolean {
  return `${path}/`.startsWith(root.endsWith('/') ? root : `${root}/`)
}
