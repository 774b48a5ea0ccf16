/** Services of release 0.2.0, and what others were given for them, go on in this version. */
import { readdir, readFile } from 'node:fs/promises'
import type { IncomingMessage, ServerResponse } from 'node:http'
import { basename, join } from 'node:path'
import { text } from 'node:stream/consumers'
import test, { type ExecutionContext } from 'ava'
import OpenAI from 'openai'
import { startOld, unpackOld } from '../jobs/_released.ts'
import { TuningNode } from './fine-tuning/_tuning-node.ts'
import { openAiRoutes } from './openai/routes.ts'
import { Services, type ServicesOptions } from './serving/services.ts'

const MODEL = 'ft:chat:pirate:dd5064f8'
/** What the release has printed for people. These nodes were made for this test, so it opens nothing else. */
const ANNAS_KEY = 'swarm-nsVxXf9t0xQXmUsJT_RpuJ061Eqcb155'
const CARLAS_INVITATION =
  'swarm-invitation-eyJrZXkiOiJzd2FybS1PNEZybThUeHZod2c3bVdiTTVZM3JOUVc1Uy1tSldQSSIsInNlcnZpY2UiOiJjaGF0IiwibmV0d29yayI6InRlc3RuZXQtYWU5ZTYyIiwicGVlciI6IjEyRDNLb29XQVhnUWNkdGVCRzJXbVZDblM5ZGJad1B3NGhiUEVCQWFoTEhmSEF3aUNieDIiLCJhZGRycyI6WyIvaXA0LzEyNy4wLjAuMS90Y3AvNDEwMS9wMnAvMTJEM0tvb1dBWGdRY2R0ZUJHMldtVkNuUzlkYlp3UHc0aGJQRUJBYWhMSGZIQXdpQ2J4MiJdfQ.Wds8e24JJ7ral7uEZrMf2W8HDyYrV87KfsjnpjgqaNIZ5ozVRDGq5jtQNPU-GG7VQu8Ajz9xRg_3PEvzP9cWDw'

const messages = [{ role: 'user' as const, content: 'Hello' }]

/** Loads adapters as vLLM does, and answers with the weights of the one that a question asks for. */
const engine =
  (dataDir: string): ConstructorParameters<typeof TuningNode>[0] =>
  () => {
    const weights = new Map([['chat', 'those of the base model']])
    const respond = async (req: IncomingMessage, res: ServerResponse): Promise<void> => {
      if (req.method === 'GET') return void res.end(JSON.stringify({ data: [...weights.keys()].map((id) => ({ id })) }))
      const { model = '', lora_name: name = '', lora_path: path = '' } = JSON.parse(await text(req))
      if (req.url === '/v1/load_lora_adapter') {
        const [job] = await readdir(join(dataDir, 'fine-tuning', 'jobs'))
        const folder = join(dataDir, 'fine-tuning', 'jobs', job ?? '', 'adapters', basename(path))
        weights.set(name, await readFile(join(folder, 'adapter_model.safetensors'), 'utf8'))
        return void res.end('ok')
      }
      res.setHeader('content-type', 'application/json')
      res.end(JSON.stringify({ choices: [{ message: { role: 'assistant', content: weights.get(model) } }] }))
    }
    return (req, res) => void respond(req, res).catch(() => res.destroy())
  }

async function openServices(t: ExecutionContext, node: ServicesOptions['node'], dataDir: string): Promise<Services> {
  const services = new Services({ node, dataDir, maxArchiveBytes: () => 2 ** 20 })
  t.teardown(async () => await services.close())
  await services.open()
  return services
}

test('a service of 0.2.0 answers with its fine-tuned model, and lets in who had a key', async (t) => {
  const dataDir = join(await unpackOld(t, '0.2.0'), 'requester')
  const node = new TuningNode(engine(dataDir))
  t.teardown(() => node.close())
  const services = await openServices(t, node, dataDir)
  const tuning = openAiRoutes({ node, services, dataDir })
  t.teardown(async () => await tuning.close())
  await tuning.open()
  let view = await services.view('chat')
  while (!view.models.includes(MODEL) || view.state !== 'ready')
    view = await services.wait('chat', view.version, AbortSignal.timeout(60_000))

  const { address, key } = await services.list()
  t.is(key, 'swarm-5etpaBrsyR_VTkTrbkRw7yhQGe-bDvbh')
  const [owner, anna] = [key, ANNAS_KEY].map((apiKey) => new OpenAI({ baseURL: address, apiKey }))
  const answer = await anna?.chat.completions.create({ model: MODEL, messages })
  t.is(answer?.choices[0]?.message.content, 'weights of a tiny adapter')
  t.like((await services.sharing.keys()).at(-1), { name: 'anna', requests: 2, requestsPerMinute: 60 })

  const jobs = await owner?.fineTuning.jobs.list()
  t.like(jobs?.data[0], { status: 'succeeded', fine_tuned_model: MODEL })
  const file = await owner?.files.content(jobs?.data[0]?.training_file ?? '')
  t.regex((await file?.text()) ?? '', /Arr!/)
})

test('invitations of 0.2.0 are valid, for the node that has used one and for one that has not', async (t) => {
  const dir = await unpackOld(t, '0.2.0')
  const start = async (name: string, bootstrap?: string) => {
    const { node, config } = await startOld(t, '0.2.0', join(dir, name), bootstrap)
    return { node, services: await openServices(t, node, config.dataDir) }
  }
  const inviting = await start('requester')
  const [address = ''] = inviting.node.provider.view().settings.addrs

  const ben = await start('kelp-dingo', address)
  const { joined, address: own, key } = await ben.services.list()
  t.like(joined[0], { name: 'chat', peer: inviting.node.peer })
  const models = await new OpenAI({ baseURL: own, apiKey: key }).models.list()
  t.true(models.data.some(({ id }) => id === 'chat'))

  const carla = await start('carla', address)
  t.like(await carla.services.sharing.join(CARLAS_INVITATION), { name: 'chat', models: ['chat', MODEL] })
})
