/** Packages that are uploaded with a job instead of coming from the provider's index. */
import * as z from 'zod'
import { tryParseJson } from '../../../core/text/json.ts'

/** The folder of a job's archive with the packages that the requester has fetched. */
export const SENT_FOLDER = '.swarm-sources'

const Line = z.string().regex(/^[^\n\r\0]*$/)

export const Supplied = z.object({
  /** Absent if only building the package reveals it. */
  name: z
    .string()
    .regex(/^[a-z0-9][a-z0-9-]*$/)
    .optional(),
  /**
   * `project`: the working directory, of which only the dependencies are installed. `editable`: a directory in it.
   * `sent`: a directory or file in `SENT_FOLDER`. `choice`: a directory there with files for several platforms.
   */
  kind: z.enum(['project', 'editable', 'sent', 'choice']),
  path: Line,
  extras: z.array(Line).optional(),
  marker: Line.optional(),
  /** The acceptable versions of a `choice`, such as `>=2`. */
  range: Line.optional(),
  /** If true, it is installed only if another line or package requires it. */
  isConstraint: z.boolean().optional(),
  /** If true, the job fails without it. Otherwise it is skipped if it cannot be built. */
  isNeeded: z.boolean().optional(),
  /**
   * Whether it was detected in the project's files. A package that the user specified is installed as written, with all
   * of its dependencies.
   */
  isDetected: z.boolean().optional()
})
export type Supplied = z.infer<typeof Supplied>

const SEND_PREFIX = '# swarm: send '

/**
 * `folder` is added to the job's archive. `copyOf` is the path that it was copied from. If that path belongs to a
 * dataset with provider restrictions, they apply to the job.
 */
const Sent = z.object({ folder: z.string(), copyOf: z.string().optional() })
export type Sent = z.infer<typeof Sent>

/** Formats a comment line that tells the requester's node to upload a folder. Providers never receive it. */
export function sendLine(sent: Sent): string {
  return `${SEND_PREFIX}${JSON.stringify(sent)}`
}

/** Extracts the lines of `sendLine`. Returns the text without them, and the folders to upload. */
export function takeSendLines(text = ''): { text: string; sent: Sent[] } {
  const rows = text.split('\n')
  const sent = rows.flatMap(
    (row) => (row.startsWith(SEND_PREFIX) && Sent.safeParse(tryParseJson(row.slice(SEND_PREFIX.length))).data) || []
  )
  return { text: rows.filter((row) => !row.startsWith(SEND_PREFIX)).join('\n'), sent }
}
