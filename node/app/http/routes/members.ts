/** Routes under `/v1/network`: the members, admins and limits of a managed network, and the upgrade to one. */
import { Hono } from 'hono'
import {
  AdminChangeSchema,
  FollowSchema,
  FoundingSchema,
  LimitChangeSchema,
  MemberInviteSchema
} from '../../schema/members.ts'
import { WhoParam } from '../../schema/people.ts'
import { HostedQuery } from '../../schema/status.ts'
import type { ApiContext } from '../context.ts'
import { accept } from '../validate.ts'

export function memberRoutes({ node }: ApiContext) {
  const who = accept('param', WhoParam)
  return new Hono()
    .get('/members', async (c) => c.json(await node.memberAdmin.view()))
    .delete('/members/:who', who, async (c) => c.json(await node.memberAdmin.remove(c.req.valid('param').who)))
    .put('/members/:who', who, async (c) => c.json(await node.memberAdmin.restore(c.req.valid('param').who)))
    .post('/invitations', accept('json', MemberInviteSchema), (c) => {
      const { name, expiresAt } = c.req.valid('json')
      return c.json({ invitation: node.memberAdmin.invite(name, expiresAt) }, 201)
    })
    .post('/admins', accept('json', AdminChangeSchema), async (c) =>
      c.json(await node.memberAdmin.changeAdmins(c.req.valid('json')))
    )
    .get('/limits', async (c) => c.json(await node.memberAdmin.limits()))
    .patch('/limits', accept('json', LimitChangeSchema), async (c) =>
      c.json(await node.memberAdmin.setLimits(c.req.valid('json')))
    )
    .get('/usage', accept('query', HostedQuery), async (c) =>
      c.json(await node.networkUsage.report(c.req.valid('query'), c.req.raw.signal))
    )
    .get('/upgrade', async (c) => c.json(await node.upgrade.plan()))
    .post('/charter', accept('json', FoundingSchema), async (c) =>
      c.json({ id: await node.upgrade.found(c.req.valid('json')) }, 201)
    )
    .post('/upgrade', accept('json', FollowSchema), async (c) => {
      const { id } = c.req.valid('json')
      await node.upgrade.follow(id)
      return c.json({ id })
    })
}
