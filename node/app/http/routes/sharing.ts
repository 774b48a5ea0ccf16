/** Routes under `/v1/sharing`: sharing this node's services with other users, and using theirs. */
import { Hono } from 'hono'
import type { ApiContext } from '../context.ts'
import { InviteSchema, JoinSchema, KeyAddSchema, KeyParam, LeaveQuery, ListenSchema } from '../../schema/sharing.ts'
import { accept } from '../validate.ts'

export function sharingRoutes({ services }: ApiContext) {
  const name = accept('param', KeyParam)
  return new Hono()
    .get('/keys', async (c) => c.json({ keys: await services.sharing.keys() }))
    .post('/keys', accept('json', KeyAddSchema), async (c) =>
      c.json(await services.sharing.addKey(c.req.valid('json')), 201)
    )
    .post('/invitations', accept('json', InviteSchema), async (c) => {
      const { service, ...keyOptions } = c.req.valid('json')
      return c.json(await services.sharing.invite(service, keyOptions), 201)
    })
    .delete('/keys/:name', name, async (c) => {
      await services.sharing.removeKey(c.req.valid('param').name)
      return c.json({ removed: true })
    })
    .post('/joined', accept('json', JoinSchema), async (c) => {
      const { invitation, name: localName, ...place } = c.req.valid('json')
      return c.json(await services.sharing.join(invitation, localName, place), 201)
    })
    .delete('/joined/:name', name, accept('query', LeaveQuery), async (c) => {
      await services.sharing.leave(c.req.valid('param').name, c.req.valid('query').on)
      return c.json({ left: true })
    })
    .get('/joined/:name', name, accept('query', LeaveQuery), async (c) =>
      c.json({ isAdmitted: await services.sharing.isAdmitted(c.req.valid('param').name, c.req.valid('query').on) })
    )
    .put('/network', accept('json', ListenSchema), async (c) =>
      c.json(await services.sharing.listen(c.req.valid('json')))
    )
    .delete('/network', async (c) => c.json(await services.sharing.listen(undefined)))
}
