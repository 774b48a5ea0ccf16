/** Makes both sides of the list of machines: the one that asks, and the one that reports. */
import { join } from 'node:path'
import type { Config } from '../../core/config/index.ts'
import { markOf } from '../../core/networks/networks.ts'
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
  // After a new secret, the list has only the members that have received it.
  const network = closedNetwork === undefined ? config.network : `${config.network}@${markOf(closedNetwork.secret)}`
  const known = new KnownMachines(join(config.dataDir, 'machines.json'), network)
  const machines = new Machines({ ...options, known, isPrivate, ownReport: async () => await reporter.reportFor(self) })
  return { machines, reporter }
}
