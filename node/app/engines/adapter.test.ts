import { cpSync, mkdirSync, mkdtempSync, rmSync, truncateSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import { chooseFiles, patternsFor } from '../../files/models/choice.ts'
import { knownModel } from './_models.ts'
import { readService } from './service/submission.ts'

const root = mkdtempSync(join(tmpdir(), 'swarm-adapter-'))
test.after.always(() => rmSync(root, { recursive: true, force: true }))

const SHAPE = {
  model_type: 'llama',
  architectures: ['LlamaForCausalLM'],
  num_hidden_layers: 2,
  hidden_size: 8,
  intermediate_size: 16
}
const MODULE = 'base_model.model.model.layers.1.mlp.down_proj'

/** Returns the results of a job, with the adapter in `anna/adapter`. */
function results(config: object = {}, more: Record<string, number[]> = {}): string {
  const out = mkdtempSync(join(root, 'out-'))
  const dir = join(out, 'anna', 'adapter')
  mkdirSync(dir, { recursive: true })
  const plain = {
    peft_type: 'LORA',
    r: 20,
    lora_alpha: 8,
    base_model_name_or_path: 'a/b',
    use_dora: false,
    rank_pattern: {}
  }
  writeFileSync(join(dir, 'adapter_config.json'), JSON.stringify({ ...plain, ...config }))
  const shapes = { [`${MODULE}.lora_A.weight`]: [20, 16], [`${MODULE}.lora_B.weight`]: [8, 20], ...more }
  const tensors = Object.entries(shapes).map(([name, shape]) => [name, { shape, data_offsets: [0, 4] }])
  const header = JSON.stringify(Object.fromEntries(tensors))
  const length = Buffer.from(BigUint64Array.of(BigInt(header.length)).buffer)
  writeFileSync(join(dir, 'adapter_model.safetensors'), Buffer.concat([length, Buffer.from(`${header}data`)]))
  return out
}

function serve(adapter: string, config: object = {}, args = ['hf:a/b'], warn?: (text: string) => void) {
  const model = knownModel({ 'model.safetensors': 1 }, { 'config.json': { ...SHAPE, ...config } })
  return readService({ adapter, gpus: '1' }, args, {}, model, warn)
}

test('vLLM gets the adapter, and room for its rank', (t) => {
  const out = results()
  const { job, env } = serve(out)
  t.like(env, { MODEL_ADAPTER: 'a/b:adapter', PYTHONPATH: '/work' })
  t.regex(
    job.command.join(' '),
    /--served-model-name base --.* --lora-modules a\/b:adapter=\/data\/adapter --max-lora-rank 32 /
  )
  t.deepEqual(job.data?.at(-1), { name: 'adapter', path: join(out, 'anna', 'adapter') })
})

/** An adapter of this rank. */
function ranked(r: number): string {
  return results({ r }, { [`${MODULE}.lora_A.weight`]: [r, 16], [`${MODULE}.lora_B.weight`]: [8, r] })
}

test('vLLM gets a rank that it accepts', (t) => {
  for (const [rank, most] of Object.entries({ 1: 8, 16: 16, 17: 32, 257: 320, 512: 512 }))
    t.regex(serve(ranked(Number(rank))).job.command.join(' '), new RegExp(` --max-lora-rank ${most} `))
})

test('what vLLM would not apply is merged', (t) => {
  const outside = 'base_model.model.model.projection'
  const cases = {
    family: serve(results(), { model_type: 'falcon' }),
    'text part': serve(results(), { model_type: 'gemma3', text_config: SHAPE }),
    experts: serve(results({ target_parameters: ['down_proj'] })),
    rank: serve(ranked(513)),
    'no layer': serve(results({}, { [`${outside}.lora_A.weight`]: [20, 8], [`${outside}.lora_B.weight`]: [8, 20] }))
  }
  for (const [name, { job }] of Object.entries(cases)) {
    const command = job.command.join(' ')
    t.regex(command, /python vllm_merged\.py vllm serve \/data\/model --served-model-name a\/b:adapter /, name)
    t.notRegex(command, /lora/, name)
  }
  t.regex(cases.family.job.command.join(' '), /^python vllm_split\.py \w+ python vllm_merged/)
})

test('common dense families need no merged copy', (t) => {
  for (const model_type of ['granite', 'olmo2', 'cohere2', 'ministral'])
    t.true(serve(results(), { model_type }).job.command.includes('--enable-lora'), model_type)
})

test("a replica gets the weights that it needs of a repository that has Mistral's format too", (t) => {
  const files = { 'model.safetensors': 1, 'consolidated.safetensors': 1 }
  const model = knownModel(files, { 'config.json': { ...SHAPE, model_type: 'mixtral' }, 'params.json': {} })
  for (const [adapter, word, weights] of [
    [results(), '--enable-lora', 'consolidated.safetensors'],
    [ranked(513), 'vllm_merged.py', 'model.safetensors']
  ] as const) {
    const { command } = readService({ adapter, gpus: '1' }, ['hf:a/b'], {}, model).job
    t.true(command.includes(word))
    const sent = chooseFiles(model.paths, patternsFor(command, model.paths), 'a/b')
    t.deepEqual(
      sent.filter((path) => path in files),
      [weights]
    )
  }
})

test('a quantized model keeps the adapter separate, and llama.cpp refuses what must be merged', (t) => {
  t.true(serve(results(), { model_type: 'falcon', quantization_config: {} }).job.command.includes('--enable-lora'))
  const adapter = results({ alpha_pattern: { down_proj: 4 } })
  t.throws(() => readService({ adapter }, ['hf:a/b'], {}, knownModel({ 'b.gguf': 1 }, {})), {
    message: /llama\.cpp cannot apply an adapter with alpha_pattern/
  })
})

test('an adapter of other dimensions is refused, and one of another name gets a warning', (t) => {
  for (const config of [{ hidden_size: 4 }, { num_hidden_layers: 1 }, { intermediate_size: 32 }])
    t.throws(() => serve(results(), config), { message: /the adapter does not match a\/b/ })
  const warnings: string[] = []
  for (const address of ['hf:a/b', 'hf:c/B-AWQ', 'hf:a/b-Instruct'])
    serve(results(), {}, [address], (text) => warnings.push(text))
  t.deepEqual(warnings, ['the adapter was trained on a/b; it answers well only if a/b-Instruct has the same weights'])
})

test('an unfinished adapter is served with a warning', (t) => {
  const out = results()
  writeFileSync(join(out, 'anna/adapter/unfinished.json'), '{"step": 3, "total_steps": 8}')
  const warnings: string[] = []
  serve(out, {}, ['hf:a/b'], (text) => warnings.push(text))
  t.deepEqual(warnings, ['the adapter is unfinished: training stopped after step 3 of 8'])
})

test('what would let the base model answer is refused', (t) => {
  for (const args of [['service.yaml'], ['vllm', 'serve'], ['hf:a/b', 'vllm', 'serve', '--served-model-name', 'x']])
    t.throws(() => serve(results(), {}, args), { message: /--adapter works only with a language model/ })
  t.throws(() => serve(results(), {}, ['hf:a/b', '--served-model-name', 'x']), { message: /cannot be combined/ })
  t.throws(() => serve(results(), { text_config: SHAPE, quantization_config: {} }), {
    message: /would ignore model\.layers.* cannot be merged/
  })
  const embedder = knownModel(
    { 'model.safetensors': 1 },
    { 'config.json': { architectures: ['BertModel'] }, 'modules.json': [] }
  )
  t.throws(() => readService({ adapter: results() }, ['hf:a/b'], {}, embedder), {
    message: /only with a language model/
  })
})

test('variants of LoRA that engines would apply in part are refused', (t) => {
  for (const config of [{ use_dora: true }, { init_lora_weights: 'pissa' }])
    t.throws(() => serve(results(config)), { message: /only plain LoRA/ })
  t.throws(() => serve(results({}, { 'base_model.model.lm_head.weight': [9, 8] })), { message: /has .*lm_head/ })
})

test('a missing, truncated or ambiguous adapter is refused', (t) => {
  const out = results()
  t.throws(() => serve(join(out, 'ben')), { message: /is not a directory/ })
  const file = join(out, 'anna/adapter/adapter_model.safetensors')
  truncateSync(file, statSync(file).size - 1)
  t.throws(() => serve(out), { message: /truncated/ })
  cpSync(join(out, 'anna'), join(out, 'ben'), { recursive: true })
  t.throws(() => serve(out), { message: /several adapters/ })
})
