/** Routes under `/v1/run`: start a job or a workload from the fields of a job file. */
import { Hono } from 'hono'
import { requestEnv, withCallerPython } from '../../../core/caller-env.ts'
import type { ApiContext } from '../context.ts'
import { beginWorkload, submitDescribed } from '../left-out.ts'
import { MapSubmitSchema } from '../../schema/maps.ts'
import { RunJobSchema, RunMapSchema, RunServiceSchema, RunStudySchema } from '../../schema/run.ts'
import { ServiceSubmitSchema } from '../../schema/services.ts'
import { StudySubmitSchema } from '../../schema/studies.ts'
import { accept, check } from '../validate.ts'

/** These routes are rarely used, so the code that builds submissions is loaded on demand. */
export function runRoutes({ node, modelHub, strict = true, maps, studies, services }: ApiContext) {
  return new Hono()
    .post('/job', accept('json', RunJobSchema), async (c) => {
      const { requestedJob } = await import('../../submit/requests.ts')
      const submission = await requestedJob(c.req.valid('json'), requestEnv(), { strict })
      return c.json(await submitDescribed(node, submission, c.req.raw.signal).catch(submission.onRefused), 201)
    })
    .post('/map', accept('json', RunMapSchema), async (c) => {
      const { requestedMap } = await import('../../submit/requests.ts')
      const { body, notes, warnings, onRefused } = await requestedMap(c.req.valid('json'), requestEnv(), { strict })
      const begin = async () => await beginWorkload(node, maps, check(MapSubmitSchema, body), notes)
      const view = await begin().catch(onRefused)
      return c.json({ ...view, warnings: [...warnings, ...(view.warnings ?? [])] }, 201)
    })
    .post('/study', accept('json', RunStudySchema), async (c) => {
      const { requestedStudy } = await import('../../submit/requests.ts')
      const { body, notes, warnings, onRefused } = await requestedStudy(c.req.valid('json'), requestEnv(), { strict })
      const begin = async () => await beginWorkload(node, studies, check(StudySubmitSchema, body), notes)
      return c.json({ ...(await begin().catch(onRefused)), warnings }, 201)
    })
    .post('/service', accept('json', RunServiceSchema), async (c) => {
      const { requestedService } = await import('../../engines/service/describe.ts')
      // The node's `modelHub` setting takes precedence over the model hub in the caller's environment.
      const env = modelHub === undefined ? requestEnv() : withCallerPython()
      const { body, notes, warnings } = await requestedService(c.req.valid('json'), { modelHub, strict }, env)
      return c.json(
        { ...(await beginWorkload(node, services, check(ServiceSubmitSchema, body), notes)), warnings },
        201
      )
    })
}
