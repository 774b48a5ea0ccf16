/** A repository at one commit: its file list, and the content of its small files. */
import { createHash, hash } from 'node:crypto'
import * as z from 'zod'
import { DIGEST_PATTERN } from '../../../protocol/messages/shape.ts'
import { describeFiles, filesOf, type HubFile, treeOf } from '../models/file-list.ts'
import type { Repository } from '../models/hub-client.ts'
import { contentOf } from '../web/web-client.ts'

/** Hugging Face keeps larger files in LFS, and lists their SHA-256. */
export const MAX_SMALL_BYTES = 10 * 2 ** 20
/** A `siblings` list (the files in a revision response) of at least this length may be truncated. */
const MAX_SIBLINGS = 50_000

export interface Snapshot {
  commit: string
  /** The hub's other fields, such as `pipeline_tag` and `cardData`. */
  info: Record<string, unknown>
  files: readonly HubFile[]
  /** Whether it is from an earlier job, because the hub is unreachable. */
  isCached?: boolean
}

export const GIT_DIGEST = z.string().regex(/^[0-9a-f]{40}$/)
const FILE = z.object({
  path: z.string(),
  sizeBytes: z.int().min(0).optional(),
  sha256: z.string().regex(DIGEST_PATTERN).optional(),
  git: GIT_DIGEST.optional()
})
const SNAPSHOT = z.object({ commit: GIT_DIGEST, info: z.record(z.string(), z.unknown()), files: z.array(FILE) })

/** Validates a snapshot from another node. */
export function parseSnapshot(value: unknown): Snapshot {
  return SNAPSHOT.parse(value) as Snapshot
}

/** @throws ModelError */
export async function readSnapshot(repository: Repository, revision: string): Promise<Snapshot> {
  const { commit, files, info } = await filesOf(repository, revision)
  const allFiles = files.length < MAX_SIBLINGS ? files : await treeOf(repository, commit)
  if (allFiles === undefined) throw repository.hubError(`does not list all files of ${repository.wanted}`)
  return { commit, info, files: await describeFiles(repository, commit, allFiles) }
}

/** @throws ModelError */
export async function readSmallFile(repository: Repository, commit: string, path: string): Promise<Buffer> {
  const url = repository.fileUrl(commit, path)
  return (await repository.read(url, async (response) => await contentOf(response, MAX_SMALL_BYTES))).bytes
}

/** Returns the bytes if they match the listed size and digest, and throws otherwise. */
export function verifyHubFile(bytes: Buffer, { sizeBytes, sha256, git }: HubFile): Buffer {
  const digest =
    sha256 === undefined
      ? createHash('sha1').update(`blob ${bytes.length}\0`).update(bytes).digest('hex')
      : hash('sha256', bytes)
  if (bytes.length !== sizeBytes || digest !== (sha256 ?? git)) throw new Error('it does not match its digest')
  return bytes
}
