import test from 'ava'
import { listedModel } from './_hub.ts'

const MODEL = { commit: 'a'.repeat(40), files: { 'config.json': Buffer.from('{}') } }
const GATED = { ...MODEL, isGated: true, token: 'hf_good' }

test('a dead token does not hide a public model, and is deleted', async (t) => {
  const { hub, models, manifest } = await listedModel(t, MODEL)
  hub.deadToken = 'hf_dead'
  models.useToken('hf_dead')
  t.deepEqual((await models.list('hf:a/b')).manifest, manifest)
  t.deepEqual(models.tokens.servers(), [])
})

test('a gated model names a dead token as the cause, and works with a new one', async (t) => {
  const { hub, models } = await listedModel(t, MODEL)
  hub.models.set('a/gated', GATED)
  hub.deadToken = 'hf_dead'
  models.useToken('hf_dead')
  await t.throwsAsync(models.list('hf:a/gated'), { message: /token has expired or was revoked: run `hf auth login`/ })
  models.useToken('hf_good')
  await t.notThrowsAsync(models.list('hf:a/gated'))
})

test('a good token stays after a request for a model that it cannot read', async (t) => {
  const { hub, models } = await listedModel(t, MODEL)
  hub.models.set('a/gated', { ...GATED, token: 'hf_other' })
  models.useToken('hf_good')
  for (const name of ['hf:a/gated', 'hf:a/missing'])
    await t.throwsAsync(models.list(name), { message: /your token has no access to it/ })
  t.is(models.tokens.get(hub.url), 'hf_good')
})
