/** Packages that come with a job instead of from the provider's index. */
import * as z from 'zod'
import { valueIn } from '../../../core/text/json.ts'

/** The folder of a job's archive with the packages that the requester has fetched. */
export const SENT_FOLDER = '.swarm-sources'

const Line = z.string().regex(/^[^\n\r\0]*$/)

export const Supplied = z.object({
  /** Absent if only its build can tell. */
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
  /** The versions of a `choice` that will do, such as `>=2`. */
  range: Line.optional(),
  /** It is installed only if another line or package asks for it. */
  isConstraint: z.boolean().optional(),
  /** The job fails without it. Others are skipped if they cannot be built. */
  isNeeded: z.boolean().optional(),
  /** It was found in the project's files. One that the user has named is installed as written, with all it depends on. */
  isDetected: z.boolean().optional()
})
export type Supplied = z.infer<typeof Supplied>

const SEND = '# swarm: send '

/** `folder` is added to the job's archive. `copyOf` is the path of its original, to which the rules of datasets apply. */
const Sent = z.object({ folder: z.string(), copyOf: z.string().optional() })
export type Sent = z.infer<typeof Sent>

/** A line for the requester's own node. Providers never get it. */
export function sendLine(sent: Sent): string {
  return `${SEND}${JSON.stringify(sent)}`
}

export function takeSendLines(text = ''): { text: string; sent: Sent[] } {
  const rows = text.split('\n')
  const sent = rows.flatMap(
    (row) => (row.startsWith(SEND) && Sent.safeParse(valueIn(row.slice(SEND.length))).data) || []
  )
  return { text: rows.filter((row) => !row.startsWith(SEND)).join('\n'), sent }
}
