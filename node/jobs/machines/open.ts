/** Creates both sides of the machine list: the client that requests reports, and the reporter that serves them. */
import { join } from 'node:path'
import type { Config } from '../../core/config/index.ts'
import { networkFingerprintOf } from '../../core/networks/networks.ts'
import { KnownMachines } from './known-machines.ts'
import { Machines, type MachinesOptions } from './machines.ts'
import { Reporter, type ReporterOptions } from './reporter.ts'

export type OpenMachinesOptions = Omit<MachinesOptions, 'known' | 'isPrivate' | 'ownReport'> &
  Omit<ReporterOptions, 'isPrivate' | 'sharesStatus'> & {
    config: Pick<Config, 'dataDir' | 'network' | 'shareStatus'>
    closedNetwork?: { secret: Uint8Array } | undefined
  }

export function openMachines(options: OpenMachinesOptions): { machines: Machines; reporter: Reporter } {
  const { config, closedNetwork, self } = options
  const isPrivate = closedNetwork !== undefined
  const reporter = new Reporter({ ...options, isPrivate, sharesStatus: config.shareStatus })
  // After the network's secret is rotated, list only the members that have the new one.
  const network =
    closedNetwork === undefined ? config.network : `${config.network}@${networkFingerprintOf(closedNetwork.secret)}`
  const known = new KnownMachines(join(config.dataDir, 'machines.json'), network)
  const machines = new Machines({ ...options, known, isPrivate, ownReport: async () => await reporter.reportFor(self) })
  return { machines, reporter }
}
