/** Routes that run what people describe with the fields of job files. */
import { Hono } from 'hono'
import { callerEnv } from '../../../core/caller-env.ts'
import type { ApiContext } from '../context.ts'
import { beginWorkload, submitDescribed } from '../left-out.ts'
import { MapSubmitSchema } from '../../schema/maps.ts'
import { RunJobSchema, RunMapSchema, RunServiceSchema, RunStudySchema } from '../../schema/run.ts'
import { ServiceSubmitSchema } from '../../schema/services.ts'
import { StudySubmitSchema } from '../../schema/studies.ts'
import { accept, check } from '../validate.ts'

/** Models are listed at the caller's hub, to which the caller's token belongs. */
function requestEnv(): NodeJS.ProcessEnv {
  return { ...process.env, HF_ENDPOINT: callerEnv()['HF_ENDPOINT'] ?? process.env['HF_ENDPOINT'] }
}

/** Few nodes are ever asked to describe a job, so that code is loaded on demand. */
export function runRoutes({ node, modelHub, maps, studies, services }: ApiContext) {
  return new Hono()
    .post('/job', accept('json', RunJobSchema), async (c) => {
      const { requestedJob } = await import('../../submit/requests.ts')
      const described = await requestedJob(c.req.valid('json'), requestEnv())
      return c.json(await submitDescribed(node, described, c.req.raw.signal), 201)
    })
    .post('/map', accept('json', RunMapSchema), async (c) => {
      const { requestedMap } = await import('../../submit/requests.ts')
      const { body, notes, warnings } = await requestedMap(c.req.valid('json'), requestEnv())
      const view = await beginWorkload(node, maps, check(MapSubmitSchema, body), notes)
      return c.json({ ...view, warnings: [...warnings, ...(view.warnings ?? [])] }, 201)
    })
    .post('/study', accept('json', RunStudySchema), async (c) => {
      const { requestedStudy } = await import('../../submit/requests.ts')
      const { body, notes, warnings } = await requestedStudy(c.req.valid('json'), requestEnv())
      return c.json({ ...(await beginWorkload(node, studies, check(StudySubmitSchema, body), notes)), warnings }, 201)
    })
    .post('/service', accept('json', RunServiceSchema), async (c) => {
      const { requestedService } = await import('../../engines/service/describe.ts')
      const { body, notes, warnings } = await requestedService(c.req.valid('json'), { modelHub }, requestEnv())
      return c.json(
        { ...(await beginWorkload(node, services, check(ServiceSubmitSchema, body), notes)), warnings },
        201
      )
    })
}
