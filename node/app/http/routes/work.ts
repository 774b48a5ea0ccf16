/** Routes of what consists of many jobs: studies, maps and steps. */
import { Hono } from 'hono'
import * as z from 'zod'
import type { ApiContext } from '../context.ts'
import { beginWorkload, type Workload } from '../left-out.ts'
import { MAX_WAIT_MS, SinceQuery } from '../../schema/common.ts'
import { ProgramName } from '../../schema/jobs.ts'
import { MapSubmitSchema } from '../../schema/maps.ts'
import { StepsSubmitSchema } from '../../schema/steps.ts'
import { StudySubmitSchema } from '../../schema/studies.ts'
import { accept } from '../validate.ts'

interface Works<Asked, View> {
  begin: (asked: Asked) => Promise<View>
  list: () => Promise<View[]>
  view: (name: string) => Promise<View>
  wait: (name: string, since: number, signal: AbortSignal) => Promise<View>
  stop: (name: string) => Promise<View>
  remove: (name: string) => Promise<void>
}

/** Accepts the name of one in the path, where the parameter is called `one`. */
function named<const One extends string>(one: One) {
  type Param = Record<One, string>
  return accept('param', z.object({ [one]: ProgramName }) as unknown as z.ZodType<Param, Param>)
}

/** @param one the parameter with its name @param all the field with all of them */
function workRoutes<
  const One extends string,
  const All extends string,
  Schema extends z.ZodType<Workload>,
  View extends { leftOut?: string[] | undefined }
>(node: ApiContext['node'], one: One, all: All, schema: Schema, works: Works<z.output<Schema>, View>) {
  const param = named(one)
  return new Hono()
    .get('/', async (c) => c.json({ [all]: await works.list() } as Record<All, View[]>))
    .post('/', accept('json', schema), async (c) => c.json(await beginWorkload(node, works, c.req.valid('json')), 201))
    .get(`/:${one}`, param, async (c) => c.json(await works.view(c.req.valid('param')[one])))
    .get(`/:${one}/wait`, param, accept('query', SinceQuery), async (c) => {
      const signal = AbortSignal.any([c.req.raw.signal, AbortSignal.timeout(MAX_WAIT_MS)])
      return c.json(await works.wait(c.req.valid('param')[one], c.req.valid('query').since, signal))
    })
    .post(`/:${one}/stop`, param, async (c) => c.json(await works.stop(c.req.valid('param')[one])))
    .delete(`/:${one}`, param, async (c) => {
      await works.remove(c.req.valid('param')[one])
      return c.json({ removed: true })
    })
}

export const studyRoutes = ({ node, studies }: ApiContext) =>
  workRoutes(node, 'study', 'studies', StudySubmitSchema, studies).post('/:study/resume', named('study'), async (c) =>
    c.json(await studies.resume(c.req.valid('param').study))
  )

export const mapRoutes = ({ node, maps }: ApiContext) =>
  workRoutes(node, 'map', 'maps', MapSubmitSchema, maps).post('/:map/resume', named('map'), async (c) =>
    c.json(await maps.resume(c.req.valid('param').map))
  )

export const stepsRoutes = ({ node, steps }: ApiContext) => workRoutes(node, 'steps', 'steps', StepsSubmitSchema, steps)
