import test from 'ava'
import { LocalSource } from '../../files/blob/source.ts'
import { cacheOf, scratch } from '../../files/data/_sets.ts'
import { layerOf, miniImage } from '../../files/images/_mini-image.ts'
import { testRegistry } from '../../files/images/_registry.ts'
import { Images } from '../../files/images/images.ts'
import { LayerStore } from '../image/layer-store.ts'
import { testWork } from './_fakes.ts'

test('a lease that is stopped while its registry stalls ends at once, and so does its download', async (t) => {
  t.timeout(20_000)
  const registry = await testRegistry()
  const registries = new Images({ dir: await scratch(t), registries: [registry.host] })
  t.teardown(() => (registry.close(), registries.close()))
  const { list, holding } = await registries.resolve(registry.push('a', miniImage([layerOf({ a: 'a' })])))
  const [asked, closed] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()]
  registry.trouble = (request, response) => {
    if (request.url?.startsWith('/store/') !== true) return false
    response.on('close', closed.resolve).flushHeaders()
    asked.resolve()
    return true
  }
  const layers = new LayerStore({ dir: await scratch(t), maxBytes: 1e9, privileged: { destroy: async () => {} } })
  await layers.open()
  const { prepare, join, stop, reported, reports } = await testWork(t, {
    image: {
      dataset: {
        name: 'a',
        manifest: { sha256: list.digest, sizeBytes: list.bytes.length },
        sizeBytes: list.sizeBytes
      },
      bulk: { cache: await cacheOf(t), dataSource: () => new LocalSource('asker', async () => holding, true) } as never,
      images: { layers, registries, packages: { source: () => undefined } } as never
    }
  })
  prepare()
  join()
  await asked.promise
  stop(false)
  await Promise.all([reported('stopped'), closed.promise])
  t.false(reports.some(({ type }) => type === 'workFailed'))
})
