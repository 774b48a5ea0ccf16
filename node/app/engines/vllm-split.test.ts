import test from 'ava'
import { canHold, layerCapacity } from '../../../protocol/fit/split.ts'
import { knownModel } from './_models.ts'
import type { ServeFlags } from './flags.ts'
import { modelService } from './service/model.ts'

/** Llama 3 70B, which has 39.8 GB as AWQ. */
const LLAMA = {
  architectures: ['LlamaForCausalLM'],
  model_type: 'llama',
  num_hidden_layers: 80,
  hidden_size: 8192,
  num_attention_heads: 64,
  num_key_value_heads: 8,
  vocab_size: 128_256,
  tie_word_embeddings: false
}
const serve = (flags: ServeFlags = {}, words: string[] = [], config: object = {}) => {
  const model = knownModel({ 'model.safetensors': 39.8 }, { 'config.json': { ...LLAMA, ...config } })
  return modelService('hf:a/b', { gpus: '1', ...flags }, words, model)
}
const fits = ({ split }: ReturnType<typeof serve>, ...gbs: number[]): boolean =>
  canHold(
    80,
    gbs.map((gb, rank) => layerCapacity(split!, gb * 1024, rank, gbs.length))
  )

test('70 B in 4 bits needs one GPU of 46 GB, or those of 24, 16 and 12 GB', (t) => {
  t.is(serve().flags.gpus, '46GB..')
  t.true(fits(serve(), 24, 16, 12))
  t.false(fits(serve(), 24, 16))
})

test('a longer context needs room for its KV cache, which is 10 GiB at 32K tokens', (t) => {
  for (const words of [['--max-model-len', '32768'], ['--max-model-len=32K']]) {
    t.false(fits(serve({}, words), 24, 16, 12))
    t.true(fits(serve({}, words), 24, 24, 12))
  }
})

test('embeddings count on every stage if vLLM allocates them there', (t) => {
  const service = serve({}, [], { model_type: 'mixtral' })
  t.is(service.command[2], 'everywhere')
  t.false(fits(service, 24, 16, 12))
})

test("the user's own layout is never split further", (t) => {
  const own = [serve({ nodes: '3' }), serve({ gpus: '2' }), serve({ gpus: '80GB..' }), serve({}, ['-pp', '2'])]
  for (const { split, command } of [...own, serve({}, [], { text_config: {} })]) {
    t.is(split, undefined)
    t.false(command.includes('vllm_split.py'))
  }
})
