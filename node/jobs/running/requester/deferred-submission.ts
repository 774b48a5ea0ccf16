/** Stores a snapshot of a job that waits for other jobs, taken when the user submitted it. */
import { mkdtemp, readFile, rm } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { makeFolder } from '../../../core/disk/folder.ts'
import { linkOrCopy } from '../../../core/disk/hard-link.ts'
import { replaceFile } from '../../../core/disk/replace-file.ts'
import { syncToDisk } from '../../../core/disk/sync.ts'
import { jobInAddress } from '../../../files/data/address.ts'
import type { RequestedData } from '../../../files/data/own-sets.ts'
import { takeSendLines } from '../../../lease/environment/packages/supplied.ts'
import type { JobSubmission, PackedSource } from '../../job.ts'
import { type PinningNode, pinJob, withRequirementsText } from '../../snapshot.ts'
import { originOf } from './lineage.ts'
import { packSource } from './source.ts'
import type { SubmitOptions } from './submit.ts'

const ARCHIVE_FILE = 'source.tar.zst'
/** Contains the program's environment variables, so only the owner can read it. */
const SUBMISSION_FILE = 'submission.json'

export type Snapshot = JobSubmission & { source: { archive: string } }

/** Packs a submission's code and pins its inputs. The archive is deleted when `use` resolves. */
export async function withSnapshot<T>(
  requested: JobSubmission,
  node: PinningNode,
  options: SubmitOptions & { copiesDir: string },
  use: (snapshot: Snapshot, source: Omit<PackedSource, 'sha256' | 'sizeBytes'>) => Promise<T>
): Promise<T> {
  const tempDir = await mkdtemp(join(options.blobs.dir, '.packing-'))
  try {
    // Pack the code first: hashing a dataset or building an image can take minutes, and the user may keep editing
    // meanwhile.
    const submission = await withRequirementsText(requested)
    const { file, blob: _, count, secrets, ...notes } = await packSource(submission, tempDir, options)
    const { packages } = submission
    const pinned = await pinJob(node, submission, options.copiesDir, isWrittenLater)
    const snapshot = {
      ...(await options.secrets.check({ ...pinned, origin: await originOf(submission, []) }, secrets)),
      source: { archive: file },
      // Lines in the package list name the packages that the requester fetched for upload. The archive already contains
      // those, so drop the lines.
      packages: packages && { ...packages, text: takeSendLines(packages.text).text }
    }
    return await use(snapshot, { files: count, ...notes })
  } finally {
    await rm(tempDir, { recursive: true, force: true })
  }
}

/** A pending `job:NAME` does not count, because it is pinned when it arrives. */
function isWrittenLater({ isPending, path = '' }: RequestedData): boolean {
  return isPending === true && jobInAddress(path) === undefined
}

export async function saveDeferred(dir: string, snapshot: Snapshot): Promise<void> {
  await makeFolder(dir, 0o700)
  await linkOrCopy(snapshot.source.archive, join(dir, ARCHIVE_FILE))
  await syncToDisk(join(dir, ARCHIVE_FILE))
  await replaceFile(join(dir, SUBMISSION_FILE), JSON.stringify(snapshot))
  await syncToDisk(dirname(dir))
}

/** Call this after the awaited jobs have ended. It clears the datasets' pending flags. */
export async function readDeferred(dir: string): Promise<Snapshot> {
  const { data = [], ...stored } = JSON.parse(await readFile(join(dir, SUBMISSION_FILE), 'utf8')) as Snapshot
  return { ...stored, source: { archive: join(dir, ARCHIVE_FILE) }, data: data.map(({ isPending: _, ...set }) => set) }
}
