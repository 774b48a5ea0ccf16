/** For tests and benchmarks: brings a listed URL into a folder, as a lease does. */
import { mkdtemp } from 'node:fs/promises'
import { join } from 'node:path'
import { BlobCache } from '../blob/cache.ts'
import { type BlobSource, type ServedBlob, LocalSource } from '../blob/source.ts'
import { ArrivingSet } from '../data/arriving-set.ts'
import { directSource } from './direct-source.ts'

export interface Arrived {
  folder: string
  fetchedBytes: number
  /** How many chunks passed through the requester. */
  relayed: number
}

/** @param dir has the provider's cache @param hosts its setting `dataHosts` */
export async function arrive(
  holding: ServedBlob,
  dir: string,
  hosts: string[],
  members: BlobSource[] = []
): Promise<Arrived> {
  const manifest = await holding.manifest()
  const lease = await mkdtemp(join(dir, 'lease-'))
  const folder = join(lease, 'data')
  let relayed = 0
  const counting: ServedBlob = {
    manifest: async () => manifest,
    bitfield: async () => await holding.bitfield(),
    read: async (index) => ((relayed += 1), await holding.read(index))
  }
  const cache = new BlobCache({ dir: join(dir, 'cache'), maxBytes: 2 ** 32 })
  await cache.open()
  const set = new ArrivingSet({
    dataset: {
      name: 'd',
      manifest: { sha256: manifest.digest, sizeBytes: manifest.bytes.length },
      sizeBytes: manifest.sizeBytes
    },
    folder,
    staging: join(lease, 'staging'),
    gate: async () => undefined,
    cache,
    holder: 'lease',
    sources: [new LocalSource('requester', async () => counting, true), ...members],
    requester: 'requester',
    store: () => directSource(manifest, { links: async (_, files) => await holding.links!(files) }, hosts, dir),
    signal: AbortSignal.timeout(600_000)
  })
  try {
    await set.run()
  } finally {
    await cache.close()
  }
  return { folder, fetchedBytes: set.progress().fetchedBytes, relayed }
}
