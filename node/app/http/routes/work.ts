/** Routes for studies, maps and pipelines (`steps` in the API), which share one interface. */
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
import { damagedField, type DamageList } from '../../../workloads/base/damage.ts'

interface WorkloadManager<Asked, View> {
  damage: DamageList
  begin: (request: Asked) => Promise<View>
  list: () => Promise<View[]>
  view: (name: string) => Promise<View>
  wait: (name: string, since: number, signal: AbortSignal) => Promise<View>
  stop: (name: string) => Promise<View>
  remove: (name: string) => Promise<void>
}

/** Validates a workload's name in the path parameter `paramName`. */
function nameParam<const One extends string>(paramName: One) {
  type Param = Record<One, string>
  return accept('param', z.object({ [paramName]: ProgramName }) as unknown as z.ZodType<Param, Param>)
}

/**
 * @param paramName the name of the path parameter, such as `study`
 * @param listField the name of the list response's field, such as `studies`
 */
function workRoutes<
  const One extends string,
  const All extends string,
  Schema extends z.ZodType<Workload>,
  View extends { leftOut?: string[] | undefined }
>(
  node: ApiContext['node'],
  paramName: One,
  listField: All,
  schema: Schema,
  manager: WorkloadManager<z.output<Schema>, View>
) {
  const param = nameParam(paramName)
  return new Hono()
    .get('/', async (c) => {
      const list = { [listField]: await manager.list() } as Record<All, View[]>
      return c.json({ ...list, ...damagedField(manager.damage.all) })
    })
    .post('/', accept('json', schema), async (c) =>
      c.json(await beginWorkload(node, manager, c.req.valid('json')), 201)
    )
    .get(`/:${paramName}`, param, async (c) => c.json(await manager.view(c.req.valid('param')[paramName])))
    .get(`/:${paramName}/wait`, param, accept('query', SinceQuery), async (c) => {
      const signal = AbortSignal.any([c.req.raw.signal, AbortSignal.timeout(MAX_WAIT_MS)])
      return c.json(await manager.wait(c.req.valid('param')[paramName], c.req.valid('query').since, signal))
    })
    .post(`/:${paramName}/stop`, param, async (c) => c.json(await manager.stop(c.req.valid('param')[paramName])))
    .delete(`/:${paramName}`, param, async (c) => {
      await manager.remove(c.req.valid('param')[paramName])
      return c.json({ removed: true })
    })
}

export const studyRoutes = ({ node, studies }: ApiContext) =>
  workRoutes(node, 'study', 'studies', StudySubmitSchema, studies).post(
    '/:study/resume',
    nameParam('study'),
    async (c) => c.json(await studies.resume(c.req.valid('param').study))
  )

export const mapRoutes = ({ node, maps }: ApiContext) =>
  workRoutes(node, 'map', 'maps', MapSubmitSchema, maps).post('/:map/resume', nameParam('map'), async (c) =>
    c.json(await maps.resume(c.req.valid('param').map))
  )

export const stepsRoutes = ({ node, steps }: ApiContext) => workRoutes(node, 'steps', 'steps', StepsSubmitSchema, steps)
