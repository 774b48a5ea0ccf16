/** Routes under `/v1/people`: friends, bans, the user's own machines, project keys and join tokens. */
import { Hono } from 'hono'
import { resolveName } from '../../../jobs/people/names.ts'
import { isSameName } from '../../../jobs/people/people.ts'
import type { KeyView } from '../../../workloads/serving/keys.ts'
import type { ApiContext } from '../context.ts'
import {
  BanSchema,
  FriendInviteSchema,
  FriendJoinSchema,
  ProjectAddSchema,
  TokenCreateSchema,
  WhoParam
} from '../../schema/people.ts'
import { accept } from '../validate.ts'

export function peopleRoutes({ node, services }: ApiContext) {
  const who = accept('param', WhoParam)
  return new Hono()
    .get('/', (c) => c.json(node.people.view))
    .get('/names/:who', who, (c) => c.json(node.people.findVerified(c.req.valid('param').who)))
    .post('/invitations', accept('json', FriendInviteSchema), (c) => {
      const { name, expiresAt } = c.req.valid('json')
      return c.json({ invitation: node.people.invite(name, expiresAt) }, 201)
    })
    .delete('/invitations/:who', who, (c) => c.json({ invitations: node.people.withdraw(c.req.valid('param').who) }))
    .post('/friends', accept('json', FriendJoinSchema), async (c) => {
      const { invitation, name } = c.req.valid('json')
      return c.json(await node.people.join(invitation, name), 201)
    })
    .delete('/friends/:who', who, (c) => c.json(node.people.removeFriend(c.req.valid('param').who)))
    .post('/bans', accept('json', BanSchema), async (c) => {
      const request = c.req.valid('json')
      const ban = node.people.ban(request.who)
      const isOfMember = (name: string): boolean => resolveName(name, node.people.known)?.member === ban.name
      const isBannedKey = ({ name, node: peer = '' }: KeyView): boolean =>
        isSameName(name, ban.name) || isOfMember(name) || ban.peers.includes(peer)
      const keys = (await services.sharing.keys()).filter(isBannedKey)
      for (const { name } of keys) await services.sharing.removeKey(name)
      const isBannedLease = ({ requester }: { requester: string }): boolean => ban.peers.includes(requester)
      const running = node.provider.view().leases.filter(isBannedLease)
      if (request.endJobs) node.provider.endJobs({ requesters: ban.peers })
      return c.json({ ban, running: running.map(({ job }) => job), withdrawn: keys.map(({ name }) => name) }, 201)
    })
    .get('/own', (c) => c.json({ machines: node.people.own }))
    .put('/own/:who', who, (c) => {
      node.people.setOwn(c.req.valid('param').who, true)
      return c.json({ machines: node.people.own })
    })
    .delete('/own/:who', who, (c) => {
      node.people.setOwn(c.req.valid('param').who, false)
      return c.json({ machines: node.people.own })
    })
    .get('/projects', (c) => c.json({ projects: node.projects.view }))
    .post('/projects', accept('json', ProjectAddSchema), (c) =>
      c.json({ key: node.projects.add(c.req.valid('json')) }, 201)
    )
    .delete('/projects/:who', who, async (c) => c.json(await node.projects.remove(c.req.valid('param').who)))
    .get('/tokens', (c) => c.json({ tokens: node.tokens.view }))
    .post('/tokens', accept('json', TokenCreateSchema), (c) => c.json(node.tokens.create(c.req.valid('json')), 201))
    .delete('/tokens/:who', who, async (c) => c.json(await node.tokens.revoke(c.req.valid('param').who)))
    .delete('/bans/:who', who, (c) => c.json(node.people.unban(c.req.valid('param').who)))
}
