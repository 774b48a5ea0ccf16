import test, { type ExecutionContext } from 'ava'
import { readyCount } from '../_engines.ts'
import { setUp, until } from '../_set-up.ts'
import type { Services } from '../services.ts'

/** Starts one replica for each list of models. */
async function serve(t: ExecutionContext, ...lists: object[][]) {
  const replicas = lists.length
  const owner = await setUp(t, () => {
    const data = lists.shift()
    return (_, res) => void res.end(JSON.stringify({ data }))
  })
  await owner.services.open()
  await owner.begin({ replicas })
  await until(owner.services, (view) => readyCount(view) === replicas)
  return owner
}

async function entryOf(services: Services, model: string): Promise<unknown> {
  const { address, key } = await services.list()
  return await (await fetch(`${address}/models/${model}`, { headers: { authorization: `Bearer ${key}` } })).json()
}

test('a model has the shortest context length of its replicas, whatever the engine calls it', async (t) => {
  const { services } = await serve(
    t,
    [{ id: 'base', meta: { n_ctx: 2048, n_ctx_train: 32_768 } }],
    [
      { id: 'base', max_model_len: 4096 },
      { id: 'lora', parent: 'base', max_model_len: null },
      { id: 'constructor', context_length: 'long' }
    ]
  )
  const fields = { max_model_len: 2048, context_length: 2048, max_input_tokens: 2048, meta: { n_ctx: 2048 } }
  for (const model of ['chat', 'base']) t.like(await entryOf(services, model), fields)
  t.like(await entryOf(services, 'lora'), { max_model_len: 4096 })
  t.like(await entryOf(services, 'constructor'), { id: 'constructor', max_model_len: undefined, meta: undefined })
})

test('the context length reaches invited nodes, and outlasts scaling to zero and a restart', async (t) => {
  const { services, node, open } = await serve(t, [{ id: 'base', max_model_len: 4096 }])
  const anna = await setUp(t, () => () => {})
  await anna.services.open()
  const { key } = await services.address.keys.add({ name: 'anna', services: ['chat'] }, 'invitation')
  await anna.services.joined.join(node.invited.invite({ key, service: 'chat' }), 'far', () => false)
  t.like(await entryOf(anna.services, 'far'), { max_model_len: 4096 })
  await services.change('chat', { replicas: 0 })
  await until(services, (view) => readyCount(view) === 0)
  await services.close()
  const restarted = open()
  await restarted.open()
  t.like(await entryOf(restarted, 'chat'), { max_model_len: 4096 })
})
