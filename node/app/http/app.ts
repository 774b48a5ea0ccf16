/**
 * The local API, as a function from Request to Response. The CLI's client (`client.ts`) takes its types from here;
 * other programs use `/openapi.json`. It is served on a Unix socket that only the node's owner can open.
 */
import { Hono, type MiddlewareHandler } from 'hono'
import { bodyLimit } from 'hono/body-limit'
import { getPath } from 'hono/utils/url'
import { COPY } from '../../core/installation.ts'
import { withSingleSlashes } from '../../core/text/single-slashes.ts'
import type { ApiContext } from './context.ts'
import { ApiError, describeError } from '../schema/errors.ts'
import { memberRoutes } from './routes/members.ts'
import { trustRoutes } from './routes/trust.ts'
import { auditRoutes } from './routes/audit.ts'
import { billRoutes, MAX_STATEMENT_BYTES } from './routes/bills.ts'
import { dataRoutes } from './routes/data.ts'
import { deputyRoutes } from './routes/deputy.ts'
import { jobFileRoutes } from './routes/job-files.ts'
import { jobRoutes } from './routes/jobs.ts'
import { modelRoutes } from './routes/models.ts'
import { nodeRoutes } from './routes/node.ts'
import { volumeRoutes } from './routes/volumes.ts'
import { peopleRoutes } from './routes/people.ts'
import { privacyRoutes } from './routes/privacy.ts'
import { providerRoutes } from './routes/provider.ts'
import { receiptRoutes } from './routes/receipts.ts'
import { runRoutes } from './routes/run.ts'
import { serviceRoutes } from './routes/services.ts'
import { sharingRoutes } from './routes/sharing.ts'
import { FILE_UPLOAD_PATH, uploadRoutes } from './routes/uploads.ts'
import { mapRoutes, stepsRoutes, studyRoutes } from './routes/work.ts'
import { FILES_HEADER, refuseOtherFiles } from './grants/same-files.ts'
import { VERSION_HEADER } from './version.ts'
import { asCaller, CALLER_HEADER } from '../../core/caller-env.ts'
import { attestationRoutes } from './routes/attestation.ts'
import { limitRoutes } from './routes/limit.ts'
import { walletRoutes } from './routes/wallet.ts'

/** Enough for a command and its environment. The node reads archives from the disk itself. */
const MAX_BODY_BYTES = 4 * 1024 * 1024

function bodyLimitFor(path: string): MiddlewareHandler {
  const maxSize = path.startsWith('/v1/statement/') ? MAX_STATEMENT_BYTES : MAX_BODY_BYTES
  const onError = (): never => {
    throw new ApiError(413, 'ERR_BODY_TOO_LARGE', `the request is larger than ${maxSize} bytes`)
  }
  return bodyLimit({ maxSize, onError })
}

/** Creates the API. Tests call `app.request('/v1/status')` on it without a socket. */
export function createApi(context: ApiContext, version: string) {
  const app = new Hono({ getPath: (request) => withSingleSlashes(getPath(request)) })
    .use(async (c, next) => {
      c.header(VERSION_HEADER, COPY?.version ?? version)
      context.hold?.check(c.req.method, c.req.path)
      refuseOtherFiles(c.req.header(FILES_HEADER))
      await asCaller(c.req.header(CALLER_HEADER), next)
    })
    .use(async (c, next) =>
      FILE_UPLOAD_PATH.test(c.req.path) ? await next() : await bodyLimitFor(c.req.path)(c, next)
    )
    .route('/v1', nodeRoutes(context))
    .route('/v1', providerRoutes(context))
    .route('/v1/people', peopleRoutes(context))
    .route('/v1/network', memberRoutes(context))
    .route('/v1/deputy', deputyRoutes(context))
    .route('/v1/attestation', attestationRoutes(context))
    .route('/v1/privacy', privacyRoutes(context))
    .route('/v1/limit', limitRoutes(context))
    .route('/v1/run', runRoutes(context))
    .route('/v1/jobs', jobRoutes(context))
    .route('/v1/jobs', jobFileRoutes(context))
    .route('/v1/receipts', receiptRoutes(context))
    .route('/v1', billRoutes(context))
    .route('/v1/studies', studyRoutes(context))
    .route('/v1/maps', mapRoutes(context))
    .route('/v1/steps', stepsRoutes(context))
    .route('/v1/services', serviceRoutes(context))
    .route('/v1/sharing', sharingRoutes(context))
    .route('/v1/volumes', volumeRoutes(context))
    .route('/v1/trust', trustRoutes(context))
    .route('/v1/wallet', walletRoutes(context))
    .route('/v1/audit', auditRoutes(context))
    .route('/v1/data', dataRoutes(context))
    .route('/v1', uploadRoutes(context))
    .route('/v1', modelRoutes(context))
  // Loaded lazily: this is rarely requested, and the table of all operations takes memory.
  app.get('/openapi.json', async (c) => c.json((await import('./openapi.ts')).openApi(version, app.routes)))
  app.notFound((c) => {
    const body = {
      name: 'ApiError',
      code: 'ERR_NO_ROUTE',
      message: `no such operation: ${c.req.method} ${c.req.path}`,
      hint: 'see /openapi.json'
    }
    return c.json(body, 404)
  })
  app.onError((error, c) => {
    const { status, body } = describeError(error)
    if (status >= 500 && !c.req.raw.signal.aborted) context.onFault(error)
    return c.json(body, status)
  })
  return app
}

/** The routes with their types, for hono's typed client. */
export type Api = ReturnType<typeof createApi>
