/** Routes that run what people describe with the fields of job files. */
import { dirname, join } from 'node:path'
import { Hono } from 'hono'
import type * as z from 'zod'
import { NO_RAY } from '../../../../protocol/fit/versions.ts'
import { plainName } from '../../../jobs/fields/kinds.ts'
import { preferringPython } from '../../../jobs/preferred-python.ts'
import type { ApiContext } from '../context.ts'
import { beginWorkload, submitJob } from '../left-out.ts'
import { SubmitSchema } from '../schema/jobs.ts'
import { MapSubmitSchema } from '../schema/maps.ts'
import { RunJobSchema, RunMapSchema, RunServiceSchema, RunStudySchema } from '../schema/run.ts'
import { ServiceSubmitSchema } from '../schema/services.ts'
import { StudySubmitSchema } from '../schema/studies.ts'
import { accept, check } from '../validate.ts'
import { refused } from '../../../files/buckets/errors.ts'
import { withOwnFolder } from '../../../core/disk/own-folder.ts'

export function runRoutes({ node, maker, maps, studies, services }: ApiContext) {
  const describe = async ({ job, folder, alsoFrom, imports, callerPython }: z.output<typeof RunJobSchema>) => {
    const { body, notes } = await maker.described(job, folder, imports)
    const made = check(SubmitSchema, preferringPython(body, callerPython))
    if (alsoFrom.length === 0 || !('dir' in made.source)) return { made, notes }
    // The same fields could not run it again, once these folders are gone.
    const { recipe: _, ...once } = made
    return { made: { ...once, source: { ...made.source, alsoFrom } }, notes }
  }
  return new Hono()
    .post('/job', accept('json', RunJobSchema), async (c) => {
      const asked = c.req.valid('json')
      const { made, notes } = await describe(asked)
      const submit = async (output: string) => ({
        ...(await submitJob(node, { ...made, output }, c.req.raw.signal, notes)),
        output
      })
      const isDefault = asked.job.output === undefined || made.uploadTo !== undefined
      return c.json(await (isDefault ? withOwnFolder(made.output, submit) : submit(made.output)), 201)
    })
    .post('/map', accept('json', RunMapSchema), async (c) => {
      const { inputs, chunk, header, ...asked } = c.req.valid('json')
      const { made, notes } = await describe({ ...asked, job: { ray: NO_RAY, ...asked.job } })
      if (made.uploadTo !== undefined) throw refused('output: a map cannot write to a bucket; name a directory')
      const { doneBy, env, source, ...job } = made
      const name = plainName.read?.(made.name) ?? 'map'
      // As with `swarm map`, the same map again goes on where it was.
      const output = asked.job.output === undefined ? join(dirname(made.output), name) : made.output
      const { dir, ...more } = 'dir' in source ? source : { dir: '' }
      const places = { ...more, dir: dir || asked.folder, from: asked.folder, output }
      const map = { name, job, inputs, chunk, header, env, doneBy, ...places }
      return c.json(await beginWorkload(node, maps, check(MapSubmitSchema, map), notes), 201)
    })
    .post('/study', accept('json', RunStudySchema), async (c) => {
      const { folder, ...study } = c.req.valid('json')
      const { body, notes } = await maker.study(study, folder)
      return c.json(await beginWorkload(node, studies, check(StudySubmitSchema, body), notes), 201)
    })
    .post('/service', accept('json', RunServiceSchema), async (c) => {
      const { body, notes } = await maker.service(c.req.valid('json'))
      return c.json(await beginWorkload(node, services, check(ServiceSubmitSchema, body), notes), 201)
    })
}
