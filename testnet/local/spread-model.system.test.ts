/** llama.cpp with a real model that is spread over two providers. */
import type { ChildProcess } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import { execa } from 'execa'
import { ENGINE_SCRIPTS_DIR } from '../../node/app/engines/engine.ts'
import { cached, DOWNLOAD_MS, downloadWheels, pythonOfJobs } from '../../node/lease/environment/_downloads.ts'
import { keptEnvironments } from '../../node/lease/environment/_kept.ts'
import type { ServiceView } from '../../node/workloads/serving/setup.ts'
import { HUB_ENV, startHubs } from './_hubs.ts'
import { TIMEOUT_MS } from './_running.ts'
import { NEEDS, Stage, test as it } from './_stage.ts'
import { command } from './command.ts'
import { inNamespace } from './process.ts'

/** The ending makes Swarm look for GGUF files. */
const NAME = 'smollm2-GGUF'
const GET_MODEL = join(import.meta.dirname, '../examples/serve/get_model.py')

let stage: Stage
let hubs: ChildProcess[] = []
test.before(async (t) => {
  if (NEEDS.includes(':')) return
  t.timeout(DOWNLOAD_MS)
  const wheels = await downloadWheels(readFileSync(join(ENGINE_SCRIPTS_DIR, 'llama-nodes.txt'), 'utf8'))
  const model = await cached(NAME, readFileSync(GET_MODEL, 'utf8'), async (into, cancelSignal) => {
    await execa(await pythonOfJobs(), [GET_MODEL, into], { cancelSignal })
  })
  const packages = await keptEnvironments('spread-model', wheels)
  const env = (): Record<string, string> => ({ ...packages, ...HUB_ENV })
  stage = await Stage.up({ providers: 2, requesters: 1, seed: 59, memoryMib: 4000, env })
  hubs = await startHubs(stage.testnet, model)
})
test.after.always(async () => {
  for (const hub of hubs) hub.kill()
  await (stage as Stage | undefined)?.down()
})

it(`${NEEDS} a model answers from two providers, each of which has a part of its layers`, async (t) => {
  t.timeout(5 * TIMEOUT_MS)
  const { requester } = stage
  const needs = ['--nodes', '2', '--cpus', '1', '--memory', '3GB']
  const flags = ['--', '--log-verbosity', '4']
  const served = await stage.swarm(requester, 'serve', `hf:owner/${NAME}`, ...needs, '--json', ...flags)
  t.is(served.code, 0, served.stderr)
  const { address, key, ...view } = JSON.parse(served.stdout) as ServiceView & { address: string; key: string }
  t.is(view.replicas[0]?.providers.length, 2)

  const question = JSON.stringify({ model: NAME, prompt: 'The sea is', max_tokens: 16 })
  const headers = ['-H', 'content-type: application/json', '-H', `authorization: Bearer ${key}`]
  const curl = ['curl', '--silent', '--fail-with-body', ...headers, '-d', question, `${address}/completions`]
  const [file = '', ...args] = inNamespace(requester.namespace, curl)
  const answer = JSON.parse(await command(file, args)) as { choices: Array<{ text: string }> }
  t.log(`The sea is${answer.choices[0]?.text}`)
  t.not(answer.choices[0]?.text, '')
  const { stdout: log } = await stage.swarm(requester, 'serve', 'logs', view.name)
  const parts = [...log.matchAll(/RPC0\[([\d.]+):\d+\] model buffer size = +([\d.]+) MiB/g)]
  t.log(parts.map(([, at, mib]) => `${at} has ${mib} MiB of the model`).join(', '))
  t.is(new Set(parts.map(([, at]) => at)).size, 2, log)

  t.is((await stage.swarm(requester, 'serve', 'stop', view.name)).code, 0)
  for (const hub of hubs.splice(0)) hub.kill()
  await stage.expectNothingLeft(t)
  await stage.checkHistory(t)
})
