/** Routes below `/v1/volumes`: this node's volumes at providers. */
import { Hono } from 'hono'
import type { ApiContext } from '../context.ts'
import { VolumeParam, VolumeQuery } from '../../schema/volumes.ts'
import { accept } from '../validate.ts'

export function volumeRoutes({ node }: ApiContext) {
  return new Hono()
    .get('/', async (c) => c.json(await node.volumes.list()))
    .delete('/:name', accept('param', VolumeParam), accept('query', VolumeQuery), async (c) =>
      c.json(await node.volumes.remove(c.req.valid('param').name, c.req.valid('query').provider))
    )
}
