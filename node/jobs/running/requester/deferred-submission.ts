/** The submission of a job that waits for other jobs, as it was when the user made it. */
import { mkdtemp, readFile, rm } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { makeFolder } from '../../../core/disk/folder.ts'
import { linkOrCopy } from '../../../core/disk/hard-link.ts'
import { replaceFile } from '../../../core/disk/replace-file.ts'
import { syncToDisk } from '../../../core/disk/sync.ts'
import { takeSendLines } from '../../../lease/environment/packages/supplied.ts'
import type { JobSubmission, PackedSource } from '../../job.ts'
import { type PinningNode, pinJob, withRequirementsText } from '../../snapshot.ts'
import { originOf } from './lineage.ts'
import { packSource } from './source.ts'
import type { SubmitOptions } from './submit.ts'

const ARCHIVE = 'source.tar.zst'
/** It has the program's variables, so only the owner can read it. */
const SUBMISSION = 'submission.json'

type Snapshot = JobSubmission & { source: { archive: string } }

/** Packs and pins a submission. Its archive exists until `use` is done. */
export async function withSnapshot<T>(
  asked: JobSubmission,
  node: PinningNode,
  options: SubmitOptions,
  use: (snapshot: Snapshot, source: Omit<PackedSource, 'sha256' | 'sizeBytes'>) => Promise<T>
): Promise<T> {
  const into = await mkdtemp(join(options.blobs.dir, '.packing-'))
  try {
    // Code comes first: hashing a dataset or building an image can take minutes, in which the user goes on editing.
    const submission = await withRequirementsText(asked)
    const { file, blob: _, count, ...notes } = await packSource(submission, into, options)
    const { packages } = submission
    const snapshot = {
      ...(await pinJob(node, submission, ({ isPending }) => isPending === true)),
      source: { archive: file },
      origin: await originOf(submission, []),
      // The archive has the packages that were fetched.
      packages: packages && { ...packages, text: takeSendLines(packages.text).text }
    }
    return await use(snapshot, { files: count, ...notes })
  } finally {
    await rm(into, { recursive: true, force: true })
  }
}

export async function saveDeferred(dir: string, snapshot: Snapshot): Promise<void> {
  await makeFolder(dir, 0o700)
  await linkOrCopy(snapshot.source.archive, join(dir, ARCHIVE))
  await syncToDisk(join(dir, ARCHIVE))
  await replaceFile(join(dir, SUBMISSION), JSON.stringify(snapshot))
  await syncToDisk(dirname(dir))
}

/** For when the wait is over, so no dataset is pending any more. */
export async function readDeferred(dir: string): Promise<JobSubmission> {
  const { data = [], ...stored } = JSON.parse(await readFile(join(dir, SUBMISSION), 'utf8')) as Snapshot
  return { ...stored, source: { archive: join(dir, ARCHIVE) }, data: data.map(({ isPending: _, ...set }) => set) }
}
