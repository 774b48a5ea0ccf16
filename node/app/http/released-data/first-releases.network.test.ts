/**
 * Opens the data folders of two nodes of release 0.3.0. Ann and Olga are friends in the closed network `lab`. Ann has run a
 * map, a pipeline and a batch on Olga's machine and has a project key; Olga has banned somebody. The folder `printed` has
 * what those nodes answered before they were stopped.
 */
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import OpenAI from 'openai'
import { decodeNetworkInvitation } from '../../../core/networks/invitation.ts'
import { networkFingerprintOf } from '../../../core/networks/networks.ts'
import { isNodeFileName } from '../../../core/state/node-files.ts'
import { startOld, unpackOld } from '../../../jobs/_released.ts'
import { answered, eventually, openOld, printed } from '../_released.ts'
import { responseJson } from '../client.ts'

const open = async (t: ExecutionContext, dir: string, name: string, bootstrap?: string) =>
  await openOld(t, '0.3.0', join(dir, name), bootstrap)

test('a requester of 0.3.0 keeps its map and its pipeline, with their results', async (t) => {
  const dir = await unpackOld(t, '0.3.0')
  const { client } = await open(t, dir, 'ann')
  const { version: _map, ...map } = answered(dir, 'ann-maps-count')
  t.like(await responseJson(client.maps[':map'].$get({ param: { map: 'count' } })), map)
  const { version: _steps, ...steps } = answered(dir, 'ann-steps-steps')
  t.like(await responseJson(client.steps[':steps'].$get({ param: { steps: 'steps' } })), steps)
  const results = join(dir, 'project', 'swarm-results')
  t.is(readFileSync(join(results, 'count', 'results.txt'), 'utf8'), '1\n2\n3\n')
  t.is(readFileSync(join(results, 'steps', 'double', 'olga', 'twice.txt'), 'utf8'), '42')
  const unknown = readdirSync(join(dir, 'ann')).filter((name) => !isNodeFileName(name))
  t.deepEqual(unknown, [], 'store/node-files.ts has to list these, so that they are never uploaded')
})

test('a requester of 0.3.0 keeps its batch, with the answers', async (t) => {
  const dir = await unpackOld(t, '0.3.0')
  const { client } = await open(t, dir, 'ann')
  const { address, key } = await responseJson(client.services.$get())
  const openAi = new OpenAI({ baseURL: address, apiKey: key })
  const batch = answered(dir, 'batch')
  // The address answers before the batches are opened.
  t.like(await eventually(async () => (await openAi.batches.list()).data[0]), batch)
  const lines = (await (await openAi.files.content(batch.output_file_id)).text()).trim().split('\n')
  const answers = lines.map((line) => JSON.parse(line).response.body.choices[0].message.content)
  t.deepEqual(answers.sort(), ['HELLO', 'WORLD'])
})

test('nodes of 0.3.0 keep their friends, bans and projects, and meet again in their closed network', async (t) => {
  const dir = await unpackOld(t, '0.3.0')
  const olga = await open(t, dir, 'olga')
  t.like(await responseJson(olga.client.people.$get()), answered(dir, 'olga-people'))
  const ann = await open(t, dir, 'ann', olga.address)
  t.like(await responseJson(ann.client.people.$get()), answered(dir, 'ann-people'))
  t.like(await responseJson(ann.client.people.projects.$get()), answered(dir, 'ann-people-projects'))

  const { secret } = decodeNetworkInvitation(printed(dir, 'network.txt').split('\n').at(-1) ?? '')
  for (const { node } of [olga, ann])
    t.like(await node.status(), { network: 'lab', networkMark: networkFingerprintOf({ secret }) })
  await eventually(async () =>
    (await responseJson(ann.client.peers.$get())).peers.find(({ peer }) => peer === olga.node.peer)
  )
})

test('a project key of 0.3.0 lets a fresh node into the closed network and onto the machine of a friend', async (t) => {
  const dir = await unpackOld(t, '0.3.0')
  const olga = await open(t, dir, 'olga')
  const { node } = await startOld(t, '0.3.0', join(dir, 'ci'), olga.address, {
    projectKey: printed(dir, 'project.txt')
  })
  await eventually(async () => !/no machine takes jobs/.test((await node.status()).warnings.join()) || undefined)
  t.true(readFileSync(join(dir, 'olga', 'guests.json'), 'utf8').includes(node.peer))
})
