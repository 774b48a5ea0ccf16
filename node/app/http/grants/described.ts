/**
 * With a confined node, the client handles `/v1/run/` requests itself, building the full submission as the CLI always
 * does. Building it reads env files, virtual environments, credentials and project files from anywhere. A confined node
 * may not see those files, which would silently change the job.
 */
import type { Config } from '../../../core/config/index.ts'
import { loadConfig } from '../../../core/config/load.ts'
import { requestedJob, requestedMap, requestedStudy } from '../../submit/requests.ts'
import type { Described } from '../../submit/describe.ts'
import { RunJobSchema, RunMapSchema, RunServiceSchema, RunStudySchema } from '../../schema/run.ts'
import { check } from '../validate.ts'

type Describe = (body: unknown, dataDir: string) => Promise<Described<object>>

/** Maps each `/v1/run/` path to the route that accepts the full submission, and the function that builds it. */
export const CLIENT_SIDE_RUN_ROUTES: Readonly<Record<string, [path: string, describe: Describe]>> = {
  '/v1/run/job': [
    '/v1/jobs',
    async (body, dataDir) => await requestedJob(check(RunJobSchema, body), process.env, configIn(dataDir))
  ],
  '/v1/run/map': [
    '/v1/maps',
    async (body, dataDir) => await requestedMap(check(RunMapSchema, body), process.env, configIn(dataDir))
  ],
  '/v1/run/study': [
    '/v1/studies',
    async (body, dataDir) => await requestedStudy(check(RunStudySchema, body), process.env, configIn(dataDir))
  ],
  '/v1/run/service': [
    '/v1/services',
    async (body, dataDir) => {
      const { requestedService } = await import('../../engines/service/describe.ts')
      return await requestedService(check(RunServiceSchema, body), configIn(dataDir), process.env)
    }
  ]
}

function configIn(dataDir: string): Config {
  return loadConfig({ dataDir }, process.env).config
}

/** Adds the notes and warnings that the node would have returned if it had built the submission itself. */
export async function withNotes(response: Response, { notes, warnings }: Described<object>): Promise<Response> {
  if (!response.ok) return response
  const view = (await response.json()) as { archive?: { leftOut?: string[] }; leftOut?: string[]; warnings?: string[] }
  const upload = view.archive ?? view
  if (notes.length > 0) upload.leftOut = [...(upload.leftOut ?? []), ...notes]
  return Response.json({ ...view, warnings: [...warnings, ...(view.warnings ?? [])] }, { status: response.status })
}
