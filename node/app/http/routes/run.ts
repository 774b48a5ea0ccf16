/** Routes that run what people describe with the fields of job files. */
import { Hono } from 'hono'
import type { ApiContext } from '../context.ts'
import { beginWorkload, submitDescribed } from '../left-out.ts'
import { MapSubmitSchema } from '../../schema/maps.ts'
import { RunJobSchema, RunMapSchema, RunServiceSchema, RunStudySchema } from '../../schema/run.ts'
import { ServiceSubmitSchema } from '../../schema/services.ts'
import { StudySubmitSchema } from '../../schema/studies.ts'
import { accept, check } from '../validate.ts'

export function runRoutes({ node, maker, maps, studies, services }: ApiContext) {
  return new Hono()
    .post('/job', accept('json', RunJobSchema), async (c) => {
      const described = await maker.job(c.req.valid('json'))
      return c.json(await submitDescribed(node, described, c.req.raw.signal), 201)
    })
    .post('/map', accept('json', RunMapSchema), async (c) => {
      const { body, notes, warnings } = await maker.map(c.req.valid('json'))
      const view = await beginWorkload(node, maps, check(MapSubmitSchema, body), notes)
      return c.json({ ...view, warnings: [...warnings, ...(view.warnings ?? [])] }, 201)
    })
    .post('/study', accept('json', RunStudySchema), async (c) => {
      const { body, notes, warnings } = await maker.study(c.req.valid('json'))
      return c.json({ ...(await beginWorkload(node, studies, check(StudySubmitSchema, body), notes)), warnings }, 201)
    })
    .post('/service', accept('json', RunServiceSchema), async (c) => {
      const { body, notes, warnings } = await maker.service(c.req.valid('json'))
      return c.json(
        { ...(await beginWorkload(node, services, check(ServiceSubmitSchema, body), notes)), warnings },
        201
      )
    })
}
