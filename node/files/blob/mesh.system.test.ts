import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import test from 'ava'
import { JobApiServer } from '../job-api/server.ts'
import { jobName, ownerName, tempFolder, unavailableReason } from '../../machine/privileged/_lab.ts'
import { leftovers } from '../../machine/privileged/_leftovers.ts'
import { createPrivileged } from '../../machine/privileged/privileged.ts'
import { generateWireguardKeys } from '../../network/wireguard/keys.ts'
import { MeshPorts } from '../../network/wireguard/ports.ts'
import { memoryBlob, memorySource } from './_sources.ts'
import { BlobCache } from './cache.ts'
import { fetchBlob } from './fetch.ts'
import { blobRoute } from './http-route.ts'
import { HttpSource } from './http-source.ts'
import type { BlobSource, ReceivedChunk } from './source.ts'

const reason = await unavailableReason()
const real = reason === '' ? test.serial : test.serial.skip
const NEEDS = `[needs root, wireguard${reason === '' ? '' : `: ${reason}`}]`
const PORT = 20081

const folder = tempFolder()
const owner = ownerName('b')
const privileged = createPrivileged({ owner, stateDir: join(folder.path, 'host') })
const names: string[] = []
test.after.always(async () => {
  for (const name of names) await privileged.destroy(name)
  folder.remove()
})

/** The same source, whose chunks pass through `by`. */
function readBy(source: BlobSource, by: (chunks: AsyncIterable<ReceivedChunk>) => AsyncIterable<ReceivedChunk>) {
  return {
    id: source.id,
    manifest: async (...args) => await source.manifest(...args),
    have: async (...args) => await source.have(...args),
    read: (...args) => by(source.read(...args))
  } satisfies BlobSource
}

real(
  `${NEEDS} a member fetches a blob through the tunnel from two others, one of which is lost, and nothing is left behind`,
  async (t) => {
    // The helper processes in the namespaces do not keep the event loop alive, but the test has to wait for their end.
    const open = setInterval(() => {}, 1000)
    t.teardown(() => clearInterval(open))
    const ports = new MeshPorts()
    const members = await Promise.all(
      [1, 2, 3].map(async (index) => {
        const name = jobName()
        names.push(name)
        const { privateKey, publicKey } = generateWireguardKeys()
        const listenPort = await ports.take()
        await privileged.createNetwork({ name, privateKey, listenPort })
        await privileged.assignAddresses(name, [`100.64.0.${index}/16`])
        const endpoint = { address: '127.0.0.1', port: listenPort }
        return {
          name,
          address: `100.64.0.${index}`,
          peer: { publicKey, endpoint, allowedIps: [`100.64.0.${index}/32`] }
        }
      })
    )
    const [taker, ...givers] = members
    if (taker === undefined) return t.fail()
    await privileged.setPeers(
      taker.name,
      givers.map(({ peer }) => peer)
    )
    for (const { name } of givers) await privileged.setPeers(name, [taker.peer])

    const blob = memoryBlob({ a: Array.from({ length: 48 }, () => 256 * 1024) })
    const opened = async (which: string): Promise<BlobCache> => {
      const cache = new BlobCache({ dir: join(folder.path, which), maxBytes: 64 << 20 })
      await cache.open()
      return cache
    }
    const cache = await opened('giver')
    const given = await cache.hold(blob.manifest, 'job')
    await fetchBlob({ manifest: blob.manifest, sources: [memorySource('made', blob)], into: given }).done

    const jobApis: JobApiServer[] = []
    const sources = await Promise.all(
      givers.map(async ({ name, address }) => {
        const jobApi = new JobApiServer()
        jobApis.push(jobApi.add({ prefix: '/blob', handle: blobRoute(async () => given) }))
        jobApi.serve(await privileged.listen(name, address, PORT))
        return new HttpSource({ id: address, connect: async () => await privileged.connect(taker.name, PORT, address) })
      })
    )
    const taken = await opened('taker')
    const into = await taken.hold(blob.manifest, 'job')
    const lostGiver = Promise.withResolvers<void>()
    const [first, second] = sources
    if (first === undefined || second === undefined) return t.fail()
    const signal = AbortSignal.timeout(60_000)
    // The first one is lost after a chunk, and the second one begins then. Otherwise either could give everything.
    const loses = readBy(first, async function* (chunks) {
      for await (const chunk of chunks) {
        yield chunk
        await privileged.destroy(givers[0]!.name)
        lostGiver.resolve()
      }
    })
    const waits = readBy(second, async function* (chunks) {
      await lostGiver.promise
      yield* chunks
    })
    const fetch = fetchBlob({ manifest: blob.manifest, sources: [loses, waits], into, signal })
    await fetch.done
    t.true((await readFile(into.filePath(0))).equals(Buffer.concat(blob.chunks)))
    const [lost, other] = fetch.progress().sources
    t.true((lost?.bytes ?? 0) > 0 && (other?.bytes ?? 0) > (lost?.bytes ?? 0), JSON.stringify(fetch.progress().sources))

    for (const source of sources) source.close()
    for (const jobApi of jobApis) jobApi.close()
    await Promise.all([cache.close(), taken.close()])
    for (const name of names) await privileged.destroy(name)
    t.deepEqual(await leftovers({ owner, names, stateDir: join(folder.path, 'host') }), [])
  }
)
