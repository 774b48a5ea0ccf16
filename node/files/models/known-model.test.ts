import test from 'ava'
import { noise } from '../data/_sets.ts'
import { testHub } from './_hub.ts'
import { modelConfigIn, sizeOfModel } from './known-model.ts'
import { Models } from './models.ts'

const FILES = {
  'README.md': Buffer.from('# A model'),
  'config.json': Buffer.from('{"model_type": "qwen3"}'),
  'tokenizer_config.json': noise(3000, 1),
  '1_Pooling/config.json': Buffer.from('{"pooling_mode_mean_tokens": true}'),
  'model.safetensors': noise(5000, 2),
  'pytorch_model.bin': noise(7000, 3)
}

// Serial, because other tests can block this thread until the request for metadata times out.
test.serial(
  'a model is known by its small files, with the sizes of those that a program gets, whatever the hub tells',
  async (t) => {
    const hub = await testHub({ 'a/b': { commit: 'c0'.repeat(20), files: FILES } })
    const models = new Models(undefined, { HF_ENDPOINT: hub.url })
    t.teardown(() => {
      models.close()
      hub.close()
    })
    for (const telling of ['revision', 'tree', 'headers'] as const) {
      hub.telling = telling
      const model = await models.describe('hf:a/b')
      t.deepEqual(modelConfigIn(model!, 'config.json'), { model_type: 'qwen3' }, telling)
      t.deepEqual(modelConfigIn(model!, 'tokenizer_config.json'), {}, 'a file that is no JSON says nothing')
      t.is(model!.texts.get('1_Pooling/config.json'), FILES['1_Pooling/config.json'].toString())
      t.is(sizeOfModel(model!), 5000 + 3000 + 23 + 34, telling)
    }
    t.is(await models.commitOf('a/b', 'main'), 'c0'.repeat(20))
    t.is(await models.commitOf('a/unknown', 'main'), undefined)
    t.true((await models.describe('hf:a/b'))?.paths.includes('pytorch_model.bin'))
    t.false(hub.asked.some((path) => path.includes('/store/') && path.includes('safetensors')))
  }
)

test('a hub that does not know the model, or does not answer, tells nothing and ends nothing', async (t) => {
  const hub = await testHub({})
  const models = new Models(hub.url)
  t.teardown(() => models.close())
  t.is(await models.describe('hf:a/b'), undefined)
  hub.close()
  t.is(await models.describe('hf:a/b'), undefined)
  t.is(await new Models('none').describe('hf:a/b'), undefined)
  await t.throwsAsync(async () => await models.describe('hf:b'), { message: /use hf:OWNER\/MODEL/ })
})
