import test from 'ava'
import { openAiEngine, WORDS } from './_engine.ts'
import { ServiceMetrics } from './metrics.ts'
import { setUp, until } from './_set-up.ts'

test('requests, tokens and times are counted by model, key and replica, under the names of vLLM, for the owner alone', async (t) => {
  const { services, begin, ask, askAs } = await setUp(t, openAiEngine())
  await begin()
  await until(services, ({ state }) => state === 'ready')
  const { key } = await services.address.keys.add({ name: 'anna', services: [] }, 'key')
  await (await askAs(key, { model: 'chat', messages: [], stream: true })).text()
  await (await ask({ model: 'tiny-llm', messages: [] })).text()
  const get = { method: 'GET', path: '/v1/metrics' }
  t.is((await askAs(key, {}, get.path, { method: 'GET', body: null })).status, 403)
  const text = await (await ask('', { ...get, body: null })).text()
  const labels = 'model_name="tiny-llm",service="chat",replica="j-1",key="anna"'
  for (const line of [
    `vllm:request_success_total{${labels},finished_reason="stop"} 1`,
    `vllm:prompt_tokens_total{${labels}} 7`,
    `vllm:generation_tokens_total{${labels}} ${WORDS.length}`,
    `vllm:time_to_first_token_seconds_count{${labels}} 1`,
    `vllm:request_time_per_output_token_seconds_count{${labels}} 1`,
    `vllm:e2e_request_latency_seconds_count{${labels}} 1`,
    `vllm:num_requests_running{${labels}} 0`
  ])
    t.true(text.includes(`${line}\n`), `${line}\n${text}`)
  const { figures: metrics = [] } = await services.view('chat')
  t.like(
    metrics.find((row) => row.key === 'anna' && row.replica === 'j-1'),
    { model: 'tiny-llm', requests: 1, running: 0, promptTokens: 7, completionTokens: WORDS.length }
  )
  t.like(
    metrics.find((row) => row.key === undefined && row.replica === 'j-1'),
    { requests: 1, promptTokens: 7, completionTokens: WORDS.length }
  )
})

test('metrics of replicas that ended long ago are forgotten, but not while they still answer', async (t) => {
  const metrics = new ServiceMetrics()
  const ask = (replica: number) => {
    const request = metrics.begin('chat', 'tiny-llm', '')
    request.sentTo(`j-${replica}`)
    return request
  }
  const long = ask(0)
  for (let replica = 1; replica <= 2100; replica++) ask(replica).end('stop', { prompt: 1, completion: 1 })
  const replicas = (await metrics.of('chat')).flatMap(({ replica, running }) =>
    replica === undefined ? [] : [{ replica, running }]
  )
  t.is(replicas.length, 2000)
  t.deepEqual(
    replicas.find(({ running }) => running > 0),
    { replica: 'j-0', running: 1 }
  )
  t.false(replicas.some(({ replica }) => replica === 'j-1'))
  long.end('stop', { prompt: 1, completion: 1 })
})
