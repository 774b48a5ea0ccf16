/** Routes for directories uploaded from a browser, the jobs that run in them, and notebooks. */
import { Hono } from 'hono'
import { withCallerPython } from '../../../core/caller-env.ts'
import * as z from 'zod'
import { omitUndefined } from '../../../core/given.ts'
import { ENTRY_TYPES, type Uploads } from '../../../files/uploads.ts'
import type { ApiContext } from '../context.ts'
import { submitDescribed } from '../left-out.ts'
import { AgainSchema } from '../../schema/jobs.ts'
import { ShownPricesSchema } from '../../schema/models.ts'
import { accept, acceptBytes } from '../validate.ts'

export const UploadParam = z.object({ upload: z.string().regex(/^[0-9a-f]{32}$/, 'must be the id of an upload') })
const UploadFileQuery = z.object({ path: z.string().min(1).max(4096), type: z.enum(ENTRY_TYPES).optional() })
/**
 * These fields choose the providers that may see a job, and whether they delete it afterwards. They are not among
 * `AgainSchema`'s flags, because the dashboard must not be able to send a resubmitted job's files and variables to
 * other providers.
 */
const PRIVACY_FIELDS = { only: z.string().max(4096).optional(), forget: z.boolean().optional() }
/** `gpus` has the syntax of `swarm run --gpus`. */
const NotebookSchema = z.object({
  gpus: z.string().max(256).default(''),
  acceptClaimed: z.literal(true).optional(),
  maxTime: z.string().max(256).optional(),
  prices: ShownPricesSchema,
  ...PRIVACY_FIELDS
})
const UploadRunSchema = z.object({
  command: z.array(z.string()).min(1).max(1024),
  flags: AgainSchema.shape.flags,
  prices: ShownPricesSchema,
  keep: z.boolean().optional().describe('keep the files, so that the job can run again'),
  ...PRIVACY_FIELDS
})

/** Matches the file upload route, which is exempt from the body size limit because it streams to disk. */
export const FILE_UPLOAD_PATH = /^\/v1\/uploads\/[0-9a-f]{32}\/file$/

export function uploadRoutes({ node, uploads }: ApiContext) {
  const upload = accept('param', UploadParam)
  return new Hono()
    .post('/uploads', async (c) => c.json({ upload: await uploads.begin() }, 201))
    .put('/uploads/:upload/file', upload, accept('query', UploadFileQuery), acceptBytes, async (c) => {
      const content = c.req.raw.body as Parameters<Uploads['add']>[2]
      const { path, type } = c.req.valid('query')
      await uploads.add(c.req.valid('param').upload, path, content, type)
      return c.json({ added: true }, 201)
    })
    .post('/uploads/:upload/run', upload, accept('json', UploadRunSchema), async (c) => {
      const { upload: id } = c.req.valid('param')
      const { command, flags, prices, keep = false, ...privacy } = c.req.valid('json')
      const { uploadedJob } = await import('../../submit/requests.ts')
      const request = { command, env: withCallerPython(), isKept: keep }
      const submission = await uploadedJob(uploads.folder(id), { ...flags, ...omitUndefined(privacy) }, request)
      const submitted = await submitDescribed(node, submission, c.req.raw.signal, prices)
      await (keep ? uploads.keep(id) : uploads.remove(id))
      return c.json(submitted, 201)
    })
    .delete('/uploads/:upload', upload, async (c) => {
      await uploads.remove(c.req.valid('param').upload)
      return c.json({ removed: true })
    })
    .post('/notebooks', accept('json', NotebookSchema), async (c) => {
      const { gpus, prices, ...others } = c.req.valid('json')
      const { buildNotebookJob } = await import('../../submit/notebook.ts')
      const id = await uploads.begin()
      try {
        const flags = omitUndefined({ gpus: gpus || undefined, ...others })
        const submission = await buildNotebookJob(uploads.folder(id), flags, withCallerPython())
        return c.json(await submitDescribed(node, submission, c.req.raw.signal, prices), 201)
      } finally {
        await uploads.remove(id)
      }
    })
}
