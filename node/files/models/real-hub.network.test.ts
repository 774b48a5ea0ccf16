/** A real model by its name, from the public hub or the cache that answers for it. Skipped where neither can be reached. */
import test from 'ava'
import { fetchBlob } from '../blob/fetch.ts'
import { cacheOf } from '../data/_sets.ts'
import { Models } from './models.ts'
import { hubUnavailableReason } from './_public-hub.ts'

/** 47 MB, all of them weights. */
const MODEL = 'timm/resnet18.a1_in1k'

const reason = await hubUnavailableReason(MODEL)
const real = reason === '' ? test : test.skip

real(`a model comes from the public hub by its name alone${reason}`, async (t) => {
  t.timeout(300_000)
  const models = new Models(undefined)
  t.teardown(() => models.close())
  const { address, manifest } = await models.list(`hf:${MODEL}`)
  t.regex(address, /^hf:timm\/resnet18\.a1_in1k@[0-9a-f]{40}$/)
  const blob = await (await cacheOf(t)).hold(manifest, 'me')
  await fetchBlob({ manifest, into: blob, sources: [models.source(manifest)!] }).done
  const { firstChunk } = manifest.files.find(({ path }) => path === 'model.safetensors')!
  const start = Buffer.from((await blob.read(firstChunk))!)
  const header = JSON.parse(start.toString('utf8', 8, 8 + Number(start.readBigUInt64LE())))
  t.deepEqual(header['fc.weight'].shape, [1000, 512])
})
