/**
 * Opens the data folders of three nodes of release 0.4.0 in the private network `lab`. On Olga's machine, Ann has run a map,
 * a pipeline, a study, a service, a job with a volume and scalars, and two jobs with the restricted dataset `patients`. Olga
 * has deleted one of these two, and was offline when Ann asked her to delete the other. `pod` has joined with Ann's token.
 */
import { globSync, mkdirSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { type Membership, readMembership, saveMembership } from '../../../core/config/membership.ts'
import { isNodeFileName } from '../../../core/state/node-files.ts'
import { unpackOld } from '../../../jobs/_released.ts'
import { readToken } from '../../../jobs/tokens/token.ts'
import { answered, eventually, openOld, printed } from '../_released.ts'
import { responseJson, callOperation } from '../client.ts'

const TRAINING = 'j-332033be42027e08'

async function open(t: ExecutionContext, dir: string, name: string, bootstrap?: string) {
  const opened = await openOld(t, '0.4.0', join(dir, name), bootstrap)
  /** Asserts that a route answers as the release did, apart from fields that a restart resets. */
  async function answersAsBefore(path: string, ...except: string[]): Promise<void> {
    const text = printed(dir, `${name}-${path.replaceAll('/', '-')}.json`)
    const before = JSON.parse(text, (field, value) => (except.includes(field) ? undefined : value))
    t.like(await callOperation(opened.socket, `GET /v1/${path}`, {}), before, path)
  }
  return { ...opened, answersAsBefore }
}

test('a requester of 0.4.0 keeps its jobs with their scalars and receipts, and its workloads', async (t) => {
  const dir = await unpackOld(t, '0.4.0')
  const ann = await open(t, dir, 'ann')
  await ann.answersAsBefore('jobs', 'progress')
  for (const path of [`jobs/${TRAINING}`, `jobs/${TRAINING}/reports`, 'receipts', 'sharing/keys'])
    await ann.answersAsBefore(path)
  for (const path of ['maps/squares', 'steps/steps', 'studies/rates'])
    await ann.answersAsBefore(path, 'version', 'slots')
  await ann.answersAsBefore('services/chat', 'version', 'url', 'figures')
  const unknown = ['ann', 'olga', 'pod']
    .flatMap((name) => readdirSync(join(dir, name)))
    .filter((name) => !isNodeFileName(name))
  t.deepEqual(unknown, [], 'store/node-files.ts has to list these, so that they are never uploaded')
})

test('a requester of 0.4.0 keeps its restrictions and its audit trail', async (t) => {
  const dir = await unpackOld(t, '0.4.0')
  const ann = await open(t, dir, 'ann')
  for (const path of ['people', 'people/own', 'privacy', 'audit/names']) await ann.answersAsBefore(path)
  // Why a deletion is open depends on whether the node has tried to reach Olga since its start.
  await ann.answersAsBefore('audit/data/patients', 'reason')
  const [{ name, path, addedAt, only }] = answered(dir, 'ann-data').sets
  t.like(await responseJson(ann.client.data.$get()), { sets: [{ name, path, addedAt, only }] })
})

test('a provider of 0.4.0 keeps its history and its volumes, and carries out a deletion that was open', async (t) => {
  const dir = await unpackOld(t, '0.4.0')
  const olga = await open(t, dir, 'olga')
  for (const path of ['people', 'receipts', 'provider/history']) await olga.answersAsBefore(path)

  const ann = await open(t, dir, 'ann', olga.address)
  await eventually(async () => {
    const { holders } = await responseJson(ann.client.audit.data[':name'].$get({ param: { name: 'patients' } }))
    return holders.filter(({ deletion }) => deletion === 'confirmed').length === 2 || undefined
  })
  await ann.answersAsBefore('volumes')
  const files = globSync(join(dir, 'olga', 'volumes', '*', 'files', 'words.txt'))
  t.deepEqual(
    files.map((file) => readFileSync(file, 'utf8')),
    ['hello world\n']
  )
})

test('a join token of 0.4.0 still admits the machine that has used it, and a new one', async (t) => {
  const dir = await unpackOld(t, '0.4.0')
  const ann = await open(t, dir, 'ann')
  const bootstrap = [ann.address ?? '']
  const [{ machines: before, ...token }] = answered(dir, 'ann-people-tokens').tokens
  const memberships = { pod: readMembership(join(dir, 'pod')), fresh: readToken(answered(dir, 'token').token) }
  mkdirSync(join(dir, 'fresh'), { mode: 0o700 })
  const peers: string[] = []
  for (const [name, membership] of Object.entries(memberships)) {
    // Ann's node listens on another port now.
    saveMembership(join(dir, name), { ...(membership as Membership), bootstrap })
    peers.push((await open(t, dir, name, ann.address)).node.peer)
  }
  t.is(peers[0], before[0].peer)
  const listed = await eventually(async () =>
    (await responseJson(ann.client.people.tokens.$get())).tokens.find(({ machines }) => machines.length === 2)
  )
  t.like(listed, token)
  t.deepEqual(listed.machines.map(({ peer }) => peer).sort(), peers.sort())
})
