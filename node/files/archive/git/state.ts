/**
 * What a job's `.git` is made of. The client reads it from the repository, which a confined or remote node cannot do.
 * It is too large for a request, so the request names a file that has it.
 */
import * as z from 'zod'
import { pathProblem } from '../names.ts'

const Id = z.string().regex(/^([0-9a-f]{40}|[0-9a-f]{64})$/)
const Path = z.string().refine((path) => pathProblem(path) === undefined)

/** An entry of the index. */
const TrackedFileSchema = z.object({
  path: Path,
  mode: z.int(),
  id: Id,
  /** Above 0 for the sides of a merge conflict. */
  stage: z.int().min(0).max(3),
  /** How the file compares with the index. Git does not look at an `unchecked` one, and `intended` is `git add -N`. */
  status: z.enum(['clean', 'modified', 'deleted', 'unchecked', 'intended']),
  /** Of a clean file, from before git compared it. */
  seen: z.object({ sizeBytes: z.number(), mtimeMs: z.number() }).optional()
})

const GitObjectSchema = z.object({
  id: Id,
  type: z.enum(['commit', 'tag', 'tree', 'blob']),
  /** In base64. */
  content: z.string(),
  /** The file of which a blob is an old version. */
  path: z.string().optional()
})

export const GitStateSchema = z.object({
  /** Empty if HEAD is detached. */
  branch: Path.or(z.literal('')),
  files: z.array(TrackedFileSchema),
  /** The untracked files and directories that git ignores, also by rules that are not in the repository's files. */
  ignored: z.array(z.string()).optional(),
  objects: z.array(GitObjectSchema),
  settings: z.record(z.string().regex(/^\w+\.\w+$/), z.string().regex(/^\w+$/)),
  /** `user.name` and `user.email`, without which a job cannot commit or stash. They are sent only with the history. */
  user: z.record(z.enum(['name', 'email']), z.string().regex(/^\P{Cc}+$/u)).optional(),
  warnings: z.array(z.string())
})

/** It changes only with a commit, so it is kept apart from the state. */
export const GitHistorySchema = z.object({
  refs: z.array(z.object({ name: z.string().regex(/^refs\/(heads|tags)\/[^\n]+$/), id: Id })),
  /** The commits at which a shallow clone ends. */
  shallow: z.array(Id),
  /** A pack of all commits and tags, and its index, in base64. */
  pack: z.string(),
  index: z.string()
})

export type GitHistory = z.infer<typeof GitHistorySchema>
export type TrackedFile = z.infer<typeof TrackedFileSchema>
export type GitObject = z.infer<typeof GitObjectSchema>
export type GitState = z.infer<typeof GitStateSchema>
