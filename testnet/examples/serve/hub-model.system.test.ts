/**
 * A small model of the public hub, served by its name alone on CPUs. A provider is lost under load, and the answers are those of
 * the same weights in plain transformers. Skipped where no hub answers.
 */
import { type ChildProcess, execFile } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import test from 'ava'
import { ENGINE_SCRIPTS_DIR } from '../../../node/app/engines/engine.ts'
import { hubUnavailableReason } from '../../../node/files/models/_public-hub.ts'
import type { ServiceView } from '../../../node/workloads/serving/setup.ts'
import { TIMEOUT_MS } from '../../local/_running.ts'
import { NEEDS, Stage, test as it } from '../../local/_stage.ts'
import { inNamespace, until } from '../../local/process.ts'
import { buildEnvironment } from '../runner/environment.ts'
import { fetchModel, HUB_ENV, pythonWithModels, startHubs } from './hub.ts'

const run = promisify(execFile)
/** 353 MB. It has no chat template, so it only completes texts. */
const MODEL = 'distilbert/distilgpt2'
/** Requests at one time, and how many are answered before and after the loss. */
const CLIENTS = 4
const ANSWERS = 8

const away = NEEDS.includes(':') ? '' : await hubUnavailableReason(MODEL)
const real = away === '' ? it : test.skip

let folder = ''
let stage: Stage
let hubs: ChildProcess[] = []
test.before(async () => {
  if (NEEDS.includes(':') || away !== '') return
  folder = mkdtempSync(join(tmpdir(), 'swarm-hub-model-test-'))
  // The nodes reach neither a hub nor an index, and find all of it ready.
  await buildEnvironment(join(ENGINE_SCRIPTS_DIR, 'llama-safetensors.txt'), undefined, undefined, true)
  const model = join(folder, 'model')
  await fetchModel(MODEL, model)
  stage = await Stage.up({ providers: 2, requesters: 1, seed: 71, env: () => HUB_ENV })
  hubs = await startHubs(stage.testnet.nodes, MODEL, model)
})
test.after.always(async () => {
  for (const hub of hubs) hub.kill()
  await (stage as Stage | undefined)?.down()
  if (folder !== '') rmSync(folder, { recursive: true, force: true })
})

real(`${NEEDS}${away} a model of the hub answers as in transformers, also when a provider is lost`, async (t) => {
  t.timeout(5 * TIMEOUT_MS)
  const { requester, testnet } = stage
  const startedAt = performance.now()
  const served = await stage.swarm(requester, 'serve', `hf:${MODEL}`, '--replicas', '2', '--json')
  t.is(served.code, 0, served.stderr)
  const { address, key, ...view } = JSON.parse(served.stdout) as ServiceView & { address: string; key: string }
  t.deepEqual(view.models, [MODEL])

  /** Asks from the requester's machine. */
  const ask = async (path: string, question: object): Promise<string> => {
    const headers = ['-H', 'content-type: application/json', '-H', `authorization: Bearer ${key}`]
    const body = JSON.stringify({ model: MODEL, max_tokens: 60, ignore_eos: true, ...question })
    const curl = ['curl', '--silent', ...headers, '-d', body, `${address}${path}`]
    const [file = '', ...args] = inNamespace(requester.namespace, curl)
    return (await run(file, args).catch(({ stdout }: { stdout: string }) => ({ stdout }))).stdout
  }
  const isWhole = (answer: string): boolean => answer.endsWith('data: [DONE]\n\n')
  const complete = async (): Promise<string> => await ask('/completions', { prompt: 'The sea is', stream: true })
  t.true(isWhole(await complete()))
  t.log(`the first answer came ${((performance.now() - startedAt) / 1000).toFixed(1)} s after the command`)
  t.regex(
    await ask('/chat/completions', { messages: [{ role: 'user', content: 'Hello' }] }),
    /only completes text: use/
  )

  const answers: string[] = []
  let wanted = ANSWERS
  const clients = Array.from({ length: CLIENTS }, async () => {
    while (answers.filter(isWhole).length < wanted) answers.push(await complete())
  })
  await until('answers of both replicas', async () => answers.length >= CLIENTS || undefined, TIMEOUT_MS)
  const [lost = ''] = view.replicas[0]?.providers ?? []
  await testnet.kill(testnet.node(lost))
  wanted = answers.filter(isWhole).length + ANSWERS
  await Promise.all(clients)
  const cut = answers.filter((answer) => !isWhole(answer))
  t.deepEqual(
    cut.filter((answer) => !answer.includes('"error"')),
    [],
    'what broke off says so'
  )
  t.log(`${answers.length - cut.length} answers, and ${cut.length} that broke off with their provider`)

  const { executable, env: packages } = await pythonWithModels()
  const env = { ...process.env, ...packages, OPENAI_BASE_URL: address, OPENAI_API_KEY: key }
  const compare = [executable, join(import.meta.dirname, 'compare.py'), join(folder, 'model')]
  const [file = '', ...args] = inNamespace(requester.namespace, compare)
  const { stdout } = await run(file, args, { env })
  t.log(stdout)
  t.is(stdout.match(/the same choice for 8 of 8/g)?.length, 3)
  t.is((await stage.swarm(requester, 'serve', 'stop', view.name)).code, 0)
})
