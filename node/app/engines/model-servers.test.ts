import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import type { KnownModel } from '../../files/models/known-model.ts'
import type { ServeFlags } from './flags.ts'
import { modelService } from './service/model.ts'
import { knownModel } from './_models.ts'

const serve = (known: KnownModel, flags: ServeFlags = {}, address = 'hf:a/b') => modelService(address, flags, [], known)
const weights = { 'model.safetensors': 0.1 }

const MINILM = knownModel(weights, { 'modules.json': '[]', 'config.json': { architectures: ['BertModel'] } })
const RERANKER = knownModel(weights, {
  'config.json': { architectures: ['BertForSequenceClassification'], id2label: { 0: 'LABEL_0' } }
})
const WHISPER = knownModel(
  { ...weights, 'model.fp32-00001-of-00002.safetensors': 3 },
  { 'config.json': { model_type: 'whisper' } }
)
const FASTER = knownModel({ 'model.bin': 0.1 }, { 'config.json': { suppress_ids_begin: [220] } })
const PIPER = knownModel({ 'en/x/x.onnx': 0.1, 'en/x/x.onnx.json': 0 })
const KOKORO = knownModel(
  { 'onnx/model.onnx': 0.3, 'onnx/model_fp16.onnx': 0.2, 'voices/af_sky.bin': 0 },
  { 'config.json': { model_type: 'style_text_to_speech_2' } }
)
const PAINTER = knownModel({
  'model_index.json': 0,
  'all.safetensors': 5,
  'unet/x.safetensors': 4,
  'unet/x.fp16.safetensors': 2,
  'vae/x.safetensors': 0.2,
  'vae/x.fp16.safetensors': 0.1
})

test('models that do not chat get a server of their kind, by what their files say', (t) => {
  const servers = { embeddings: MINILM, reranking: RERANKER, transcription: WHISPER, speech: PIPER, pictures: PAINTER }
  for (const [kind, model] of Object.entries(servers)) {
    const { command, flags } = serve(model)
    t.deepEqual(command, ['python', '-m', `model_servers.${kind}`, 'a/b'])
    t.true(existsSync(join(flags.workingDir!, 'model_servers', `${kind}.py`)), kind)
    t.true(existsSync(flags.requirements as string), kind)
  }
  t.is(serve(FASTER).command[2], 'model_servers.transcription')
  t.is(serve(KOKORO).command[2], 'model_servers.speech')
  const classifier = knownModel(weights, {
    'config.json': { architectures: ['BertForSequenceClassification'], id2label: { 0: 'good', 1: 'bad' } }
  })
  t.is(serve(classifier).command[1], 'vllm_cpu.py', 'classes are no ranking')
})

test('on GPUs vLLM compares texts and hears speech, and models that would not use them are refused', (t) => {
  for (const model of [MINILM, RERANKER, WHISPER]) t.is(serve(model, { gpus: '1' }).command[0], 'vllm')
  const hearing = readFileSync(serve(WHISPER, { gpus: '1' }).flags.requirements as string, 'utf8')
  const usual = readFileSync(serve(MINILM, { gpus: '1' }).flags.requirements as string, 'utf8')
  t.is(hearing.replace('[audio]', ''), usual, 'the same versions, with what reads sound')
  t.not(hearing, usual)
  t.regex(serve(PAINTER, { gpus: '1' }).flags.requirements as string, /pictures\.txt$/)
  t.regex(serve(PAINTER).flags.requirements as string, /pictures-cpu\.txt$/)
  for (const model of [FASTER, PIPER, KOKORO])
    t.throws(() => serve(model, { gpus: '1' }), { code: 'ERR_USAGE', message: /would leave the GPUs idle/ })
  t.throws(() => serve(MINILM, { nodes: '2' }), { code: 'ERR_USAGE', message: /runs on one provider/ })
})

test('of a model that is there several times, only the files for its server are fetched', (t) => {
  const data = (model: KnownModel, address?: string) => serve(model, {}, address).flags.data
  t.deepEqual(data(WHISPER), ['model=hf:a/b@main/*.json,model.safetensors'])
  t.deepEqual(data(KOKORO), ['model=hf:a/b@main/onnx/model.onnx,voices/,tokenizer.json,config.json'])
  t.deepEqual(data(PAINTER), ['model=hf:a/b@main/*.json,*.txt,*.model,*/*.fp16*.safetensors'])
  t.deepEqual(data(WHISPER, 'hf:a/b/x*'), ['model=hf:a/b/x*'], 'what the user chose stays')
  t.deepEqual(data(MINILM), ['model=hf:a/b'])
})

test('memory follows from the size of the model', (t) => {
  t.is(serve(MINILM).flags.memory, '2GB')
  t.is(serve(MINILM, { memory: '1GB' }).flags.memory, '1GB')
  t.is(serve(knownModel({ 'model.safetensors': 2.2 }, { 'modules.json': '[]' })).flags.memory, '4GB')
  t.throws(() => serve(knownModel({ 'model.safetensors': 2.2 }, { 'modules.json': '[]' }), { memory: '2GB' }), {
    code: 'ERR_USAGE'
  })
})

test('a whole collection of voices has to be narrowed down', (t) => {
  const names = Array.from({ length: 30 }, (_, index) => `en/v${index}/v.onnx`)
  const all = knownModel(
    Object.fromEntries(
      names.flatMap((name) => [
        [name, 0.1],
        [`${name}.json`, 0]
      ])
    )
  )
  t.throws(() => serve(all), { message: /has 30 voices/, code: 'ERR_USAGE' })
})
