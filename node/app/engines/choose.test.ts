import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import { cudaNeed } from '../../lease/environment/packages/cuda.ts'
import { parseRequirements } from '../../lease/environment/packages/requirements.ts'
import type { KnownModel } from '../../files/models/known-model.ts'
import type { ServeFlags } from './flags.ts'
import { modelService } from './service/model.ts'
import { knownModel } from './_models.ts'

const serve = (known: KnownModel | undefined, flags: ServeFlags = {}, ...words: string[]) =>
  modelService('hf:a/b', flags, words, known)
const programOf = (address: string, known?: KnownModel, flags = {}): string =>
  modelService(address, flags, [], known).command.slice(0, 2).join(' ')

test("the engine follows from the model's files, and from its name only if no hub answers", (t) => {
  const weights = knownModel({ 'model.safetensors': 1 })
  const gguf = knownModel({ 'b.gguf': 1 })
  t.is(programOf('hf:a/b', gguf), 'python llama_server.py')
  t.is(programOf('hf:a/b-GGUF', weights), 'python vllm_cpu.py')
  t.is(programOf('hf:a/b', weights, { gpus: '1' }), 'vllm serve')
  t.is(programOf('hf:a/b', gguf, { nodes: '2' }), 'python llama_nodes.py')
  t.is(programOf('hf:a/b-GGUF'), 'python llama_server.py')
  t.is(programOf('hf:a/b/*.gguf'), 'python llama_server.py')
  t.is(programOf('hf:a/b'), 'python vllm_cpu.py')
})

test('small models of common kinds run with llama.cpp on CPUs, unless the user names something of vLLM', (t) => {
  const chat = (config: object, tokenizer_class: string | undefined, gb = 0.3) =>
    knownModel(
      { 'model.safetensors': gb, 'tokenizer.json': 0 },
      { 'config.json': config, 'tokenizer_config.json': { tokenizer_class } }
    )
  const llama = 'python llama_server.py'
  const vllm = 'python vllm_cpu.py'
  const ofLlama = { architectures: ['LlamaForCausalLM'] }
  const smol = chat(ofLlama, 'GPT2Tokenizer')
  t.is(programOf('hf:a/b', smol), llama)
  t.regex(readFileSync(serve(smol).flags.requirements as string, 'utf8'), /^xllamacpp==.*\ngguf==/)
  t.is(programOf('hf:a/b', chat({ architectures: ['Qwen3ForCausalLM'] }, 'Qwen2Tokenizer')), llama)
  t.is(programOf('hf:a/b', chat({ architectures: ['GPT2LMHeadModel'] }, undefined)), llama)
  const llama3 = { ...ofLlama, vocab_size: 128_256, rope_scaling: { rope_type: 'llama3' } }
  t.is(programOf('hf:a/b', chat(llama3, 'PreTrainedTokenizerFast')), llama)

  t.is(programOf('hf:a/b', chat(ofLlama, 'LlamaTokenizer')), vllm, 'words that the converter does not know')
  t.is(programOf('hf:a/b', chat({ ...ofLlama, quantization_config: {} }, 'GPT2Tokenizer')), vllm)
  t.is(programOf('hf:a/b', chat({ ...ofLlama, rope_scaling: { type: 'yarn' } }, 'GPT2Tokenizer')), vllm)
  t.is(programOf('hf:a/b', chat(ofLlama, 'GPT2Tokenizer', 9)), vllm, 'too large to be written again')
  t.is(programOf('hf:a/b', smol, { gpus: '1' }), 'vllm serve')
  t.is(programOf('hf:a/b', smol, { requirements: 'vllm.txt' }), vllm)
  t.is(serve(smol, {}, '--max-model-len', '512').command[1], 'vllm_cpu.py')
  t.is(serve(smol, {}, '--n_ctx=512').command[1], 'llama_server.py')
  t.is(serve(smol, {}, '--chat_template=Chat:\n{{ messages }}').command[1], 'llama_server.py')
  t.is(serve(smol, {}, '--chat_template=chat.jinja').command[1], 'vllm_cpu.py')
})

test('GPUs get the memory that the weights need, if the user has not said how much', (t) => {
  const model = knownModel({ 'model.safetensors': 16.4 })
  const gpusOf = (gpus: string, nodes = '1'): unknown => serve(model, { gpus, nodes }).flags.gpus
  t.is(gpusOf('1'), '20GB..')
  t.is(gpusOf('2'), '11GB..:2')
  t.is(gpusOf('1', '2'), '11GB..')
  t.is(gpusOf('A100'), 'A100:20GB..')
  t.is(gpusOf('24GB..'), '24GB..')
  t.is(
    serve(knownModel({ 'model.safetensors': 16 }, { 'config.json': { dtype: 'float32' } }), { gpus: '1' }).flags.gpus,
    '10GB..'
  )
})

test('too little memory for the weights is said with numbers before anything starts', (t) => {
  const refused = (gb: number, flags: ServeFlags, ...words: string[]) =>
    t.throws(() => serve(knownModel({ 'model.safetensors': gb }), flags, ...words), { code: 'ERR_USAGE' })
  t.like(refused(65.5, { gpus: '24GB..:2' }), {
    message: 'a/b has 65.5 GB of weights, which do not fit in --gpus 24GB..:2',
    hint: 'each GPU needs 38 GB: --gpus 38GB..:2'
  })
  t.regex(refused(65.5, { gpus: 'RTX4090' })?.message ?? '', /do not fit in --gpus RTX4090/)
  t.like(refused(8, { memory: '8GB' }), { hint: 'request more: --memory 13GB' })
  t.notThrows(() => serve(knownModel({ 'model.safetensors': 30 }), { gpus: '24GB..' }, '--quantization', 'fp8'))
  t.is(serve(knownModel({ 'model.safetensors': 8 })).flags.memory, '13GB')
  t.is(serve(knownModel({ 'model.safetensors': 0.3 })).flags.memory, '8GB')
  t.is(serve(knownModel({ 'b.gguf': 0.1 })).flags.memory, '1GB')
  t.is(serve(knownModel({ 'b.gguf': 5 })).flags.memory, '9GB')
  t.is(serve(knownModel({ 'b.gguf': 5 }), { memory: '4GB' }).flags.memory, '4GB', 'llama.cpp reads the rest again')
  t.throws(() => serve(knownModel({ 'b.gguf': 5 }), { memory: '2GB' }), { message: /do not fit/ })
})

test('the versions of vLLM and torch say which drivers and GPUs they need, before a provider is asked', (t) => {
  const { requirements = '' } = serve(undefined, { gpus: '1' }).flags
  t.like(cudaNeed(parseRequirements(readFileSync(String(requirements), 'utf8'))), { driver: '580', codeFrom: '7.5' })
})

test('vLLM chooses a context that fits, unless it is a version of the user that may not know how', (t) => {
  const dir = mkdtempSync(join(tmpdir(), 'swarm-own-vllm-'))
  t.teardown(() => rmSync(dir, { recursive: true, force: true }))
  const requirements = join(dir, 'vllm.txt')
  const isSet = (): boolean => serve(undefined, { gpus: '1', requirements }).command.includes('--max-model-len')
  t.true(serve(undefined, { gpus: '1' }).command.join(' ').includes('--max-model-len auto'))
  writeFileSync(requirements, 'peft\nvllm==0.33.0\n')
  t.true(isSet())
  writeFileSync(requirements, 'vllm==0.11.2\n')
  t.false(isSet())
})

test('of several GGUF files the service names the usual one, which the job then gets', (t) => {
  const model = { ...knownModel({ 'b.gguf': 1 }), patterns: 'b-Q4_K_M*' }
  t.deepEqual(serve(model).flags.data, ['model=hf:a/b@main/b-Q4_K_M*'])
})
