import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import { layerCapacity, modelMib } from '../../../../protocol/fit/split.ts'
import { RefusalCode } from '../../../../protocol/messages/messages.ts'
import { knownModel } from '../_models.ts'
import { readSubmission } from '../../submit/job/submission.ts'
import type { FinetuneFlags } from './flags.ts'
import { placeTraining, type Probe } from './placement.ts'
import { readExport, readTraining } from './request.ts'
import { Scratch } from './scratch.ts'

const dir = mkdtempSync(join(tmpdir(), 'swarm-finetune-'))
test.after.always(() => rmSync(dir, { recursive: true, force: true }))

const CHAT = '{"messages": [{"role": "user", "content": "Grüß dich"}, {"role": "assistant", "content": "Arr"}]}'
const LLAMA_8B = {
  model_type: 'llama',
  num_hidden_layers: 32,
  hidden_size: 4096,
  intermediate_size: 14_336,
  vocab_size: 128_256,
  num_attention_heads: 32,
  num_key_value_heads: 8,
  tie_word_embeddings: false
}
const modelWith = (config: object = {}, gb = 16.06, template = '{{ messages }}') =>
  knownModel(
    { 'model.safetensors': gb },
    { 'config.json': { ...LLAMA_8B, ...config }, 'chat_template.jinja': template }
  )

let files = 0
function saved(content: string | Buffer): string {
  const file = join(dir, `${files++}.jsonl`)
  writeFileSync(file, content)
  return file
}
const read = async (flags: FinetuneFlags = {}, model = modelWith(), content: string | Buffer = CHAT) =>
  await readTraining('hf:a/b', saved(content), flags, { scratch: new Scratch(dir) }, model)

async function placed(
  largestGb: number,
  typed: FinetuneFlags = {},
  model = modelWith(),
  code: string = RefusalCode.gpuMemory
) {
  const { flags, variables, memory } = await read({ gpus: '1', ...typed }, model)
  if (memory === undefined) throw new Error('no estimate')
  const probe = async ({ needs }: Parameters<Probe>[0]) => ({
    outcome: { cause: Number(needs.gpus?.minMemoryGb) <= largestGb ? 'succeeded' : 'no-provider' },
    funnel: { refusals: [{ code }] }
  })
  const job = readSubmission(flags, ['python', 'finetune.py'], {}, false, { variables })
  const { needs, env, split } = await placeTraining(job, memory, probe as Probe)
  return { gb: Number(needs.gpus?.minMemoryGb), bits: env['BASE_BITS'], split }
}

test('an 8 B model takes a 24 GB GPU in 16 bits, and a 12 GB GPU in 4 bits', async (t) => {
  const large = await placed(24)
  const small = await placed(12)
  t.true(large.bits === '16' && large.gb > 16 && large.gb <= 24, JSON.stringify(large))
  t.true(small.bits === undefined && small.gb > 6 && small.gb <= 12, JSON.stringify(small))
  t.like(small.split, { layers: 32, data: 'model', firstHasData: false })
  t.is((await placed(24, { baseBits: '4' })).gb, small.gb)
  t.true((await placed(12, { maxTokens: '4096' })).gb > small.gb)
})

test('a 70 B model in 4 bits needs about the 48 GB that QLoRA is known for', async (t) => {
  const config = { num_hidden_layers: 80, hidden_size: 8192, intermediate_size: 28_672, num_attention_heads: 64 }
  const { split } = await placed(24, { maxTokens: '512' }, modelWith(config, 141.1))
  const gib = split === undefined ? 0 : modelMib(split) / 1024
  t.true(gib > 40 && gib < 48, String(gib))
  const { memory } = await read({}, modelWith(config, 141.1), CHAT.replace('Arr', 'r'.repeat(800)))
  const stages = { ...split, ...memory?.stages[4] } as NonNullable<typeof split>
  const room = [24, 16, 12].reduce((sum, gb, rank) => sum + layerCapacity(stages, gb * 1024, rank, 3), 0)
  t.true(room >= 80, `24, 16 and 12 GB hold ${room} layers`)
})

test('a higher rank needs more memory', async (t) => {
  // Rank 128 has 336 million weights in this model, rank 16 an eighth of that, and each takes 16 bytes.
  const more = (await placed(80, { rank: '128' })).gb - (await placed(80)).gb
  t.true(more >= 4 && more <= 6, String(more))
})

test('experts keep their 16 bits', async (t) => {
  t.true((await placed(200, { baseBits: '4' }, modelWith({ num_local_experts: 8 }, 93.4))).gb > 85)
})

test('an explicit GPU size is kept and never split, with a warning if it is too small', async (t) => {
  t.deepEqual(await placed(24, { gpus: '4GB..' }), { gb: 4, bits: undefined, split: undefined })
  t.regex((await read({ gpus: '4GB..' })).warnings.join(), /needs about \d+ GB/)
})

test('an untested architecture is not split, and refused only if memory is what lacks', async (t) => {
  const falcon = modelWith({ model_type: 'falcon' })
  t.is((await placed(12, {}, falcon)).split, undefined)
  await t.notThrowsAsync(placed(4, {}, falcon, RefusalCode.busy))
  await t.throwsAsync(placed(4, {}, falcon), { message: /untested for the architecture falcon/ })
})

test('hyperparameters reach the program, and wrong ones are refused', async (t) => {
  const { variables } = await read({ epochs: '2', batchSize: '4', learningRate: '1e-3', seed: '0' })
  t.like(variables, { N_EPOCHS: '2', BATCH_SIZE: '4', LEARNING_RATE_MULTIPLIER: '5', SEED: '0', BASE_MODEL: 'a/b' })
  for (const flags of [
    { epochs: '0' },
    { learningRate: '2e4' },
    { learningRate: '0' },
    { baseBits: '8' },
    { rank: '0' },
    { alpha: '0' },
    { validation: '0%' },
    { validation: '100%' },
    { export: ['onnx'] },
    { gpus: '2' }
  ])
    await t.throwsAsync(read(flags as FinetuneFlags), { code: 'ERR_USAGE' })
})

test('examples may have byte-order marks, CRLF and UTF-16', async (t) => {
  const text = `\uFEFF${CHAT}\r\n\r\n\uFEFF${CHAT}`
  for (const content of [text, Buffer.from(text, 'utf16le')]) await t.notThrowsAsync(read({}, modelWith(), content))
})

test('examples that cannot be trained are refused with their line', async (t) => {
  for (const [content, message] of [
    ['', /no examples/],
    [`${CHAT}\n{"question": "a"}`, /line 2 has no known layout/],
    [Buffer.from(CHAT, 'latin1'), /line 1 is not UTF-8/],
    [CHAT.replace('Arr', '\\ud83d'), /line 1 has half of a surrogate pair/],
    [
      CHAT.replace('"assistant"', '"assistant", "tool_calls": [{"function": {"name": "f", "arguments": {}}}]'),
      /line 1 has tool calls/
    ],
    [CHAT.replace('assistant', 'user'), /no example has anything to learn/]
  ] as const) {
    await t.throwsAsync(read({}, modelWith(), content), { message })
    await t.throwsAsync(read({ validation: saved(content) }), { message })
  }
  await t.throwsAsync(read({ validation: dir }), { message: /not a regular file/ })
  await t.throwsAsync(read({}, modelWith({}, 16, '')), { message: /no chat template/ })
})

test('quantized models and other kinds of models are refused', async (t) => {
  for (const model of [knownModel({ 'a.gguf': 1 }), modelWith({ quantization_config: { bits: 4 } })])
    await t.throwsAsync(read({}, model), { message: /cannot be fine-tuned/ })
  await t.throwsAsync(read({}, modelWith({ architectures: ['BertModel'] })), { message: /not a causal language model/ })
})

test('a multimodal model is refused if it cannot be loaded, and gets a warning if its adapter cannot be served', async (t) => {
  const readType = async (model_type: string) =>
    await read({ gpus: '1' }, modelWith({ model_type, architectures: ['XForConditionalGeneration'] }))
  await t.throwsAsync(readType('mistral3'), { message: /not a causal language model/ })
  t.regex((await readType('mllama')).warnings.join(), /cannot serve it/)
  t.deepEqual((await readType('qwen3_5')).warnings, [])
  t.deepEqual((await readType('gemma3')).warnings, [])
})

const PAIR = '{"prompt": "Hi", "completion": "Arr"}'
const CHAT_MODEL = modelWith({}, 1, '<|im_start|>{{ messages }}')

test('plain prompts on a chat model get a warning, and an export without the template if all are plain', async (t) => {
  for (const [content, chat, warnings, plain] of [
    [PAIR, false, 1, '1'],
    [PAIR, true, 0, undefined],
    [`${PAIR}\n${CHAT}`, false, 1, undefined],
    [PAIR.replace('Hi', '<|im_start|>Hi'), false, 0, undefined],
    ['{"text": "Arr"}', false, 0, undefined],
    ['{"text": "Arr"}', true, 1, undefined]
  ] as const) {
    const training = await read({ chat }, CHAT_MODEL, content)
    t.is(training.warnings.filter((text) => text.includes('--chat')).length, warnings, content)
    t.is(training.variables['PLAIN_PROMPTS'], plain, content)
  }
  const base = modelWith({}, 1, '')
  t.deepEqual((await read({ gpus: '1' }, base, PAIR)).warnings, [])
  await t.throwsAsync(read({ chat: true }, base, PAIR), { message: /--chat needs a model with a chat template/ })
})

test('a later export sends no examples, and reads them only if the job did not record their format', async (t) => {
  const exported = async (file: string, hasPlainPrompts?: boolean) =>
    await readExport(
      { job: 'j-1', adapter: '/a', hasPlainPrompts },
      'hf:a/b',
      file,
      { export: ['gguf'] },
      { scratch: new Scratch(dir) },
      CHAT_MODEL
    )
  const { flags, variables } = await exported(saved(PAIR))
  t.deepEqual(flags.data, ['model=hf:a/b', 'resume=/a'])
  t.like(variables, { PLAIN_PROMPTS: '1', EXPORT: 'gguf' })
  t.like((await exported(saved(CHAT))).variables, { PLAIN_PROMPTS: undefined })
  t.like((await exported(join(dir, 'gone'), true)).variables, { PLAIN_PROMPTS: '1' })
  await t.throwsAsync(exported(join(dir, 'gone')), { message: /only the examples of j-1 show/ })
})
