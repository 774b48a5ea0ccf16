/** API schema of a node's installation. */
import * as z from 'zod'

export const InstalledSchema = z.object({
  folder: z.string().describe('the clone or package from which the node was started'),
  running: z.string().describe('the running version, with its commit'),
  newer: z.string().optional().describe('the version now in `folder`, if it differs')
})
