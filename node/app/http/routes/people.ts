/** Routes under `/v1/people`: friends, bans, the user's own machines, project keys and join tokens. */
import { Hono } from 'hono'
import { configFileOf, loadConfig, patchConfigFile } from '../../../core/config/index.ts'
import { shownValue } from '../../../core/config/options.ts'
import { isBannedKey } from '../../../jobs/people/banned-key.ts'
import { resolveName } from '../../../jobs/people/names.ts'
import { isSameName } from '../../../jobs/people/people.ts'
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

export function peopleRoutes(context: ApiContext) {
  const { node, services } = context
  const who = accept('param', WhoParam)
  return new Hono()
    .get('/', (c) => {
      const { view, yourMachines } = node.people
      return c.json({ ...view, ...(yourMachines.length > 0 && { yourMachines }) })
    })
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
    .delete('/friends/:who', who, async (c) => {
      const name = c.req.valid('param').who
      // First, so that the request can be repeated if config.json cannot be written.
      if (node.people.view.friends.some((friend) => isSameName(friend.name, name)))
        await disallow(context, node.people.findVerified(name).allow)
      return c.json(node.people.removeFriend(name))
    })
    .post('/bans', accept('json', BanSchema), async (c) => {
      const request = c.req.valid('json')
      const ban = request.wholePerson === true ? node.people.banUserOf(request.who) : node.people.ban(request.who)
      const isOfMember = (name: string): boolean => resolveName(name, node.people.known)?.member === ban.name
      const keys = (await services.sharing.keys()).filter((key) => isBannedKey(ban, key) || isOfMember(key.name))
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

/** Removes entries from the running node's allowlist and from the saved one, which may differ. */
async function disallow({ node, settings }: ApiContext, entries: readonly string[]): Promise<void> {
  const isKept = (entry: string): boolean => !entries.includes(entry)
  const { dataDir } = await node.status()
  const saved = loadConfig({ dataDir }, {}).config.allow
  if (!saved.every(isKept)) patchConfigFile(configFileOf(dataDir), { allow: saved.filter(isKept) })
  const running = node.provider.view().settings.allow
  if (running.every(isKept)) return
  const allow = running.filter(isKept)
  await node.provider.set({ allow })
  for (const row of settings) if (row.key === 'allow') row.value = shownValue('allow', allow)
}
