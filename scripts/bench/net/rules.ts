/**
 * `path_rules_over_plain`: the TCP throughput of a tunnel whose datagrams nftables redirects to the selected path,
 * divided by that of a plain WireGuard tunnel. Both use the same 50 Mbit/s link, and are measured alternately.
 */
import { tempFolder, unavailableReason } from '../../../node/machine/privileged/_lab.ts'
import { createHomes } from '../../../testnet/local/homes.ts'
import { type Bench, type Cleanup, runCleanup } from '../bench.ts'
import { comparePaths, type Hosts, openJobPath } from '../job/mesh.ts'

const RUNS = 10
const RATE_MBITS = 50

export const bench: Bench = {
  measurements: [{ name: 'path_rules_over_plain', unit: 'ratio', goal: 0.97, better: 'more' }],
  missing: async () => (await unavailableReason()) || undefined,
  run: async (report) => {
    const cleanup: Cleanup = []
    try {
      const { path: folder, remove } = tempFolder()
      cleanup.push(remove)
      const network = await createHomes({ homes: [], publicNodes: 2, rateMbits: RATE_MBITS })
      cleanup.push(() => network.remove())
      const hosts: Hosts = {
        path: (index) => `/run/netns/${network.publicNodes[index]?.namespace}`,
        address: (index) => network.publicNodes[index]?.address ?? ''
      }
      const withRules = await openJobPath(hosts, { folder, listenPort: 51820, hasPathRules: true }, cleanup)
      const withoutRules = await openJobPath(hosts, { folder, listenPort: 51821 }, cleanup)
      return { path_rules_over_plain: await comparePaths(withRules, withoutRules, RUNS, report) }
    } finally {
      await runCleanup(cleanup)
    }
  }
}
