/**
 * `blob_over_tcp`: the disk-to-disk throughput of a blob between two members through a WireGuard tunnel, divided by the
 * throughput of plain TCP through the same tunnel. Blobs are verified and written, while the plain TCP data is
 * discarded. The two are measured alternately, for a second or two each.
 */
import { join } from 'node:path'
import { tempFolder, Underlay, unavailableReason } from '../../../node/machine/privileged/_lab.ts'
import { hasKernelWireguard } from '../../../node/machine/privileged/network/device.ts'
import { type Bench, type Cleanup, runCleanup } from '../bench.ts'
import { Endpoint, makeTestFile } from './blob-fixture.ts'
import { makeBaselinePair, removeBaselinePair } from '../baseline-wireguard.ts'

const PAIRS = 11
const SIZE_MIB = 128
const MTU = 1420
const PORT = 51822

export const bench: Bench = {
  measurements: [{ name: 'blob_over_tcp', unit: 'ratio', goal: 0.8, better: 'more' }],
  missing: async () => (await unavailableReason()) || undefined,
  run: async (report) => {
    const cleanup: Cleanup = []
    try {
      const testFile = await makeTestFile(SIZE_MIB)
      cleanup.push(testFile.remove)
      const keys = tempFolder()
      cleanup.push(keys.remove)
      const underlay = await Underlay.create(2)
      cleanup.push(() => underlay.remove())
      const hosts = [0, 1].map((at) => ({ namespace: underlay.hosts[at] ?? '', address: underlay.address(at) }))
      const device = (await hasKernelWireguard()) ? 'kernel' : 'wireguard-go'
      const pair = await makeBaselinePair({ hosts, device, mtu: MTU, listenPort: PORT, folder: keys.path })
      cleanup.push(() => removeBaselinePair(pair))
      const [source, sink] = pair.map(({ namespace }) => {
        const endpoint = new Endpoint(namespace)
        cleanup.push(() => endpoint.end())
        return endpoint
      }) as [Endpoint, Endpoint]
      const address = pair[0]?.address ?? ''
      const { manifest, file, folder, bytes } = testFile
      const blob = await source.request({ do: 'serve', address, manifest, file, folder: join(folder, 'source') })
      const raw = await source.request({ do: 'serveRaw', address, bytes })
      report(`tunnel ready (${device}); ${SIZE_MIB} MiB per transfer`)

      const transfers = {
        blob: async () =>
          await sink.request({ do: 'fetch', manifest, folder, from: [{ address, port: blob.port ?? 0 }] }),
        raw: async () => await sink.request({ do: 'fetchRaw', address, port: raw.port ?? 0 })
      }
      const ratios: number[] = []
      for (let run = 0; run <= PAIRS; run++) {
        const elapsedMs = { blob: 0, raw: 0 }
        const order = run % 2 === 0 ? (['blob', 'raw'] as const) : (['raw', 'blob'] as const)
        for (const kind of order) elapsedMs[kind] = (await transfers[kind]()).ms ?? 0
        const rate = (ms: number): string => ((bytes / 1e6 / ms) * 1000).toFixed(0)
        report(
          `${run === 0 ? 'warm-up' : `pair ${run} of ${PAIRS}`}: ${rate(elapsedMs.blob)} vs. ${rate(elapsedMs.raw)} MB/s`
        )
        if (run > 0) ratios.push(elapsedMs.raw / elapsedMs.blob)
      }
      return { blob_over_tcp: ratios }
    } finally {
      await runCleanup(cleanup)
    }
  }
}
