import test, { type ExecutionContext } from 'ava'
import { systemClock } from '../../../core/clock.ts'
import { LocalSource } from '../../../files/blob/source.ts'
import { cacheOf, scratch } from '../../../files/data/_sets.ts'
import { layerOf, miniImage } from '../../../files/images/_mini-image.ts'
import { testRegistry } from '../../../files/images/_registry.ts'
import { Images } from '../../../files/images/images.ts'
import { LeaseData } from './data.ts'

const IMAGE = miniImage([layerOf({ 'opt/run': '#!/bin/sh\n' })])

/** A lease at a provider whose owner chose these registries. @param isListed whether the list says where its files are */
async function lease(t: ExecutionContext, registries: string, isInRegistry = true, needsLogin = false) {
  const registry = await testRegistry()
  const own = new Images({ dir: await scratch(t) })
  const images = new Images({
    dir: await scratch(t),
    registries: registries.replace('REGISTRY', registry.host).split(',')
  })
  t.teardown(() => {
    for (const each of [registry, own, images]) each.close()
  })
  const { list, holding } = await own.resolve(registry.push('a', IMAGE))
  const requester = new LocalSource('requester', async () => holding, true)
  // The requester has the layers by now, which its registry never had.
  const copy = await cacheOf(t)
  const kept = await copy.hold(list, 'me')
  for (const { index } of list.chunks) await kept.write(index, (await holding.read(index))!)
  if (!isInRegistry) registry.repositories.clear()
  if (needsLogin) registry.login = { username: 'anna', password: 'secret' }
  const cache = await cacheOf(t)
  const failed = Promise.withResolvers<Error>()
  const contacted = new Set<string>()
  const data = new LeaseData({
    hostPolicy: {
      hostsFor: () => [],
      meterFor:
        () =>
        ({ host }) =>
          contacted.add(host)
    },
    lease: 'j-0123456789abcdef/1',
    job: 'j-0123456789abcdef',
    attempt: 1,
    name: '0123456789',
    folder: await scratch(t),
    requester: 'requester',
    clock: systemClock,
    emit: () => {},
    images: { registries: images, packages: { source: () => undefined } },
    privileged: { level: 'userns', connect: async () => await Promise.reject(new Error('nobody is there')) },
    bulk: {
      cache,
      dataSource: () => (isInRegistry ? requester : new LocalSource('requester', async () => kept, true)),
      keptSource: () => requester
    },
    sandbox: async () => {},
    onFailed: failed.resolve
  })
  await data.make()
  t.teardown(async () => await data.stop())
  const manifest = { sha256: list.digest, sizeBytes: list.bytes.length }
  const set = data.beginImage({ name: 'a', manifest, sizeBytes: list.sizeBytes })!
  const outcome = await Promise.race([
    set.whenComplete().then(() => 'complete'),
    failed.promise.then(({ message }) => message)
  ])
  const relayed = [[], ['on']].map((hosts) => images.isRelayed(list, hosts))
  return {
    outcome,
    contacted,
    relayed,
    privateTo: set.privateTo,
    chunksOfOthers: (await cache.hold(list, 'other', 'ben')).have
  }
}

const fetched = async (...args: Parameters<typeof lease>): Promise<string> => (await lease(...args)).outcome

test('a provider takes layers of its requester, unless its owner named the registries', async (t) => {
  t.is(await fetched(t, 'on,REGISTRY'), 'complete')
  t.is(await fetched(t, 'REGISTRY'), 'complete')
  t.is(await fetched(t, 'on,REGISTRY', false), 'complete')
  t.not(await fetched(t, 'REGISTRY', false), 'complete')
  t.regex(await fetched(t, 'ghcr.io'), /owner of this provider does not allow downloads from that source/)
})

test("an image of a stranger's registry comes through the requester, and a listed registry is metered", async (t) => {
  t.like(await lease(t, 'on'), { outcome: 'complete', relayed: [true, false], privateTo: 'requester' })
  const { relayed, contacted } = await lease(t, 'on,REGISTRY')
  t.deepEqual(relayed, [false, false])
  t.regex([...contacted].join(), /^127\.0\.0\.1:/)
})

test('other requesters reuse cached layers only if the registry serves the image without a login', async (t) => {
  const open = await lease(t, 'on,REGISTRY')
  t.deepEqual([open.outcome, open.privateTo, open.chunksOfOthers.isFull], ['complete', undefined, true])
  const closed = await lease(t, 'on,REGISTRY', true, true)
  t.deepEqual([closed.outcome, closed.privateTo, closed.chunksOfOthers.count], ['complete', 'requester', 0])
})
