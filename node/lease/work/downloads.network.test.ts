import test from 'ava'
import { LocalSource } from '../../files/blob/source.ts'
import { cacheOf, scratch } from '../../files/data/_sets.ts'
import { layerOf, miniImage } from '../../files/images/_mini-image.ts'
import { testRegistry } from '../../files/images/_registry.ts'
import { Images } from '../../files/images/images.ts'
import { LayerStore } from '../image/layer-store.ts'
import { testWork } from './_fakes.ts'
import { downloadProgressText } from './parts/data.ts'

test('the reason why nothing arrives fits into a heartbeat, however long the name of the image is', (t) => {
  const lineOf = (name: string): string =>
    downloadProgressText({
      progress: () => ({ name: `${name}@sha256:${'0'.repeat(64)}`, haveBytes: 1e9, sizeBytes: 4e9 }),
      waitsFor: 'ghcr.io does not answer'
    } as never)
  t.is(lineOf('ghcr.io/a/b:1'), 'fetching ghcr.io/a/b:1: 25 % of 4.0 GB (ghcr.io does not answer)')
  t.regex(lineOf('a'.repeat(200)).slice(0, 120), /a: 25 % of 4\.0 GB \(ghcr\.io does not answer\)$/)
})

test('a lease that is stopped while its registry stalls ends at once, and so does its download', async (t) => {
  t.timeout(20_000)
  const registry = await testRegistry()
  const registries = new Images({ dir: await scratch(t), registries: [registry.host] })
  t.teardown(() => (registry.close(), registries.close()))
  const { list, holding } = await registries.resolve(registry.push('a', miniImage([layerOf({ a: 'a' })])))
  const asked = Promise.withResolvers<void>()
  const closed = Promise.withResolvers<void>()
  registry.trouble = (request, response) => {
    if (request.url?.startsWith('/store/') !== true) return false
    response.on('close', closed.resolve).flushHeaders()
    asked.resolve()
    return true
  }
  const privileged = {
    build: () => Promise.reject(new Error('no layer arrives')),
    adopt: async () => {},
    destroy: async () => {}
  }
  const layers = new LayerStore({ dir: await scratch(t), maxBytes: 1e9, privileged })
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
