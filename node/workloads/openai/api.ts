/** The routes of OpenAI's API that this node serves itself. Each API key sees only its own files and batches. */
import { createReadStream } from 'node:fs'
import { Readable } from 'node:stream'
import { Hono } from 'hono'
import type * as z from 'zod'
import { parseExactly, RoundedNumberError } from '../../core/text/exact-json.ts'
import type { Batches } from '../batches/batches.ts'
import { CreateSchema as NewBatch } from '../batches/create-request.ts'
import type { ClientFiles, FileObject } from '../client-files/client-files.ts'
import { errorBody, RefusedError } from '../base/api-errors.ts'
import { receiveUpload, textOf } from '../client-files/upload.ts'
import { CreateSchema as NewTuning } from '../fine-tuning/create-request.ts'
import { checkUpload } from '../fine-tuning/examples.ts'
import type { FineTuning } from '../fine-tuning/fine-tuning.ts'
import type { RouteCaller } from '../serving/gateway/gateway.ts'
import { MAX_PAGE, Pages } from './pages.ts'

const MAX_JSON_BYTES = 1024 * 1024

/**
 * A router with OpenAI-style errors. The gateway has already authenticated each request, and passes its `owner` in the
 * bindings: the digest of its API key, or '' for local clients.
 */
function apiRoutes(): Hono<{ Bindings: RouteCaller }> {
  const jsonHeaders = { 'content-type': 'application/json' }
  const notFoundError = { status: 404, code: 'unknown_path', message: 'there is no such path in this API' }
  return new Hono<{ Bindings: RouteCaller }>()
    .notFound(() => new Response(errorBody(notFoundError), { status: notFoundError.status, headers: jsonHeaders }))
    .onError((error) => {
      if (!(error instanceof RefusedError)) throw error
      return new Response(errorBody(error.refusal), { status: error.refusal.status, headers: jsonHeaders })
    })
}

/** The routes for every API key. */
export function sharedRoutes(files: ClientFiles, batches: Batches): Hono<{ Bindings: RouteCaller }> {
  const pages = new Pages()
  return apiRoutes()
    .post('/v1/files', async (c) => c.json(await receiveUpload(files, c.req.raw, c.env.owner, checkUpload)))
    .get('/v1/files', async (c) => {
      const { purpose, order, ...query } = c.req.query()
      const isShown = (file: FileObject): boolean => purpose === undefined || file.purpose === purpose
      const options = { fallback: MAX_PAGE, isReversed: order === 'asc', isShown }
      return c.json(pages.page(`files ${c.env.owner}`, await files.list(c.env.owner), query, options))
    })
    .get('/v1/files/:id', async (c) => c.json(await files.get(c.req.param('id'), 'id', c.env.owner)))
    .delete('/v1/files/:id', async (c) => {
      const id = c.req.param('id')
      await files.remove(id, c.env.owner)
      return c.json({ id, object: 'file', deleted: true })
    })
    .get('/v1/files/:id/content', async (c) => {
      const { id, bytes } = await files.get(c.req.param('id'), 'id', c.env.owner)
      const headers = { 'content-type': 'application/octet-stream', 'content-length': String(bytes) }
      return new Response(Readable.toWeb(createReadStream(files.path(id))) as unknown as BodyInit, { headers })
    })
    .post('/v1/batches', async (c) => c.json(await batches.create(await bodyOf(c.req.raw, NewBatch), c.env)))
    .get('/v1/batches', async (c) =>
      c.json(pages.page(`batches ${c.env.owner}`, await batches.list(c.env), c.req.query()))
    )
    .get('/v1/batches/:id', async (c) => c.json(await batches.view(c.req.param('id'), c.env)))
    .post('/v1/batches/:id/cancel', async (c) => c.json(await batches.cancel(c.req.param('id'), c.env)))
}

/**
 * The routes for the user who runs this node. They have a separate router, because otherwise a guest (a client with an
 * API key) could reach them with a path like `/v1/files/../models`.
 */
export function ownerRoutes(tuning: FineTuning): Hono<{ Bindings: RouteCaller }> {
  const pages = new Pages()
  return apiRoutes()
    .post('/v1/fine_tuning/jobs', async (c) => c.json(await tuning.create(await bodyOf(c.req.raw, NewTuning))))
    .get('/v1/fine_tuning/jobs', async (c) => c.json(pages.page('jobs', await tuning.list(), c.req.query())))
    .get('/v1/fine_tuning/jobs/:id', async (c) => c.json((await tuning.find(c.req.param('id'))).job))
    .post('/v1/fine_tuning/jobs/:id/cancel', async (c) => c.json(await tuning.cancel(c.req.param('id'))))
    .get('/v1/fine_tuning/jobs/:id/events', async (c) => {
      const { job, folder } = await tuning.find(c.req.param('id'))
      return c.json(pages.page(`events ${job.id}`, folder.events(), c.req.query()))
    })
    .get('/v1/fine_tuning/jobs/:id/checkpoints', async (c) => {
      const { job, record } = await tuning.find(c.req.param('id'))
      return c.json(pages.page(`checkpoints ${job.id}`, record.checkpoints, c.req.query(), { fallback: 10 }))
    })
    .delete('/v1/models/:id', async (c) => {
      const id = c.req.param('id')
      await tuning.removeModel(id)
      return c.json({ id, object: 'model', deleted: true })
    })
}

/** Parses and validates a request's JSON body. @throws RefusedError */
async function bodyOf<T>(request: Request, schema: z.ZodType<T>): Promise<T> {
  const { success, data, error } = schema.safeParse(await jsonOf(request))
  if (success) return data
  const [issue] = error.issues
  const field = issue?.path.join('.') ?? ''
  throw new RefusedError(400, 'invalid_value', `${field === '' ? 'the body' : field}: ${issue?.message}`, field)
}

async function jsonOf(request: Request): Promise<unknown> {
  const text = await textOf(request.body ?? [], MAX_JSON_BYTES)
  if (text === undefined) throw new RefusedError(413, 'request_too_large', 'the request body is limited to 1 MiB')
  try {
    return parseExactly(text)
  } catch (error) {
    if (error instanceof RoundedNumberError) throw new RefusedError(400, 'invalid_value', error.message)
    throw new RefusedError(400, 'invalid_json', `the body is not valid JSON: ${(error as Error).message}`)
  }
}
