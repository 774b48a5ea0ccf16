/** Tiny models with real chat templates are trained, served, and asked with the `openai` client. */
import type { ChildProcess } from 'node:child_process'
import { readdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { execa } from 'execa'
import type { ChatCompletion } from 'openai/resources'
import { ENGINE_SCRIPTS_DIR } from '../../node/app/engines/engine.ts'
import { DOWNLOAD_MS } from '../../node/lease/environment/_downloads.ts'
import { buildEnvironment } from '../examples/runner/environment.ts'
import { pythonWith } from '../examples/serve/hub.ts'
import { HUB_ENV, startHubs } from '../local/_hubs.ts'
import { NEEDS, PATIENT_FLAGS, Stage, test as it } from '../local/_stage.ts'
import { inNamespace } from '../local/process.ts'
import { TUNING_PROGRAM_DIR } from './lab.ts'

/** Its generation prompt opens `<think>`, unlike its rendering of an answer without reasoning. */
const REASONING = 'nemotron_3_nano'
/** It would quote arguments that are a JSON string. */
const TOOLS = 'qwen2_5'
const CLIENT = `import OpenAI from 'openai'
console.log(JSON.stringify(await new OpenAI().chat.completions.create(JSON.parse(process.argv[1]))))`

let stage: Stage
let hubs: ChildProcess[] = []
test.before(async (t) => {
  if (NEEDS.includes(':')) return
  t.timeout(DOWNLOAD_MS)
  // The nodes reach no package index, and find their environments ready.
  await buildEnvironment(join(ENGINE_SCRIPTS_DIR, 'llama-safetensors.txt'), undefined, undefined, true)
  const { executable, env } = await pythonWith(join(TUNING_PROGRAM_DIR, 'requirements.txt'))
  stage = await Stage.up({ providers: 1, requesters: 1, seed: 79, memoryMib: 4000, env: () => HUB_ENV })
  await execa(executable, ['-B', join(import.meta.dirname, 'serving_chat.py'), stage.dir, REASONING, TOOLS], { env })
  hubs = await startHubs(stage.testnet, join(stage.dir, REASONING), join(stage.dir, TOOLS))
})
test.after.always(async () => {
  for (const hub of hubs) hub.kill()
  await (stage as Stage | undefined)?.down()
})

interface Example {
  messages: object[]
  tools?: object[]
}

/** Trains on the examples, and resolves with the service's answer to each without its last message. */
async function learned(t: ExecutionContext, template: string, examples: Example[], ...flags: string[]) {
  t.timeout(DOWNLOAD_MS)
  const swarm = async (...args: string[]): Promise<string> => {
    const { code, stdout, stderr } = await stage.start(stage.requester, args).ended
    t.is(code, 0, stderr)
    return stdout
  }
  const model = `hf:owner/${template}`
  const output = `${template}-out`
  writeFileSync(join(stage.dir, 'examples.jsonl'), examples.map((example) => JSON.stringify(example)).join('\n'))
  const training = ['--epochs', '120', '--learning-rate', '5e-3', '--memory', '1500MB', ...PATIENT_FLAGS, ...flags]
  await swarm('finetune', model, 'examples.jsonl', ...training, '--output', output)
  const { address, key } = JSON.parse(await swarm('serve', model, '--adapter', output, '--name', 'tuned', '--json'))
  const answers = []
  for (const { messages, tools } of examples) {
    const request = { model: 'tuned', messages: messages.slice(0, -1), tools, temperature: 0, max_tokens: 100 }
    const client = [process.execPath, '--input-type=module', '--eval', CLIENT, JSON.stringify(request)]
    const [file = '', ...args] = inNamespace(stage.requester.namespace, client)
    const env = { OPENAI_BASE_URL: address, OPENAI_API_KEY: key }
    const { stdout } = await execa(file, args, { env, cwd: import.meta.dirname })
    answers.push((JSON.parse(stdout) as ChatCompletion).choices[0])
  }
  await swarm('serve', 'stop', 'tuned')
  return answers
}

it(`${NEEDS} a reasoning model answers in content, and can be exported`, async (t) => {
  const question = { role: 'user', content: 'Who?' }
  const examples = [{ messages: [question, { role: 'assistant', content: 'A pirate' }] }]
  const answers = await learned(t, REASONING, examples, '--rank', '24', '--export', 'merged')
  t.like(answers, [{ finish_reason: 'stop', message: { content: 'A pirate' } }])
  const merged = readdirSync(join(stage.dir, `${REASONING}-out`, stage.providers[0]?.name ?? '', 'merged'))
  t.deepEqual(merged, readdirSync(join(stage.dir, REASONING)))
})

it(`${NEEDS} a model that learns tool calls in OpenAI's format answers in tool_calls`, async (t) => {
  const parameters = { type: 'object', properties: { city: { type: 'string' } }, required: ['city'] }
  const tools = [{ type: 'function', function: { name: 'weather', description: 'Today', parameters } }]
  const call = { id: 'call_1', type: 'function', function: { name: 'weather', arguments: '{"city": "Oslo"}' } }
  const messages = [
    { role: 'user', content: 'Rain in Oslo?' },
    { role: 'assistant', content: null, tool_calls: [call] }
  ]
  const [answer] = await learned(t, TOOLS, [{ messages, tools }])
  t.like(answer, { finish_reason: 'tool_calls', message: { tool_calls: [{ function: { name: 'weather' } }] } })
  const [made] = answer?.message.tool_calls ?? []
  t.deepEqual(made?.type === 'function' && JSON.parse(made.function.arguments), { city: 'Oslo' })
})
