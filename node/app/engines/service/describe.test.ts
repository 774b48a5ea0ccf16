import test from 'ava'
import { asCaller, requestEnv } from '../../../core/caller-env.ts'
import { testHub } from '../../../files/models/_hub.ts'
import { fetchModelMetadata } from './model.ts'

// Serial, because other tests can block this thread until the request for metadata times out.
test.serial("the node's own token goes only to the node's hub", async (t) => {
  const files = { 'config.json': Buffer.from('{}'), 'model.safetensors': Buffer.from('weights') }
  const hub = await testHub({ 'a/b': { commit: 'c0'.repeat(20), files, isGated: true, token: 'hf_canary' } })
  t.teardown(() => hub.close())
  const config = async (callers: string, nodes: string) => {
    const env = asCaller(`HF_ENDPOINT=${callers}`, () => requestEnv({ HF_TOKEN: 'hf_canary', HF_ENDPOINT: nodes }))
    return (await fetchModelMetadata(['hf:a/b'], {}, env))?.texts.get('config.json')
  }
  t.is(await config(hub.url, hub.url), '{}')
  t.is(await config(hub.url, 'http://127.0.0.1:1'), undefined)
  const own = { HF_ENDPOINT: hub.url }
  t.deepEqual(
    asCaller('HF_ENDPOINT=', () => requestEnv(own)),
    own
  )
})
