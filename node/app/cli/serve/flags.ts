/** The flags of `swarm serve`, which are also accepted after a service file. */
import type { Command } from 'commander'
import { type AsFlags, reworded } from '../../../jobs/fields/parts.ts'
import { DEFAULT_TERM, MACHINE_FIELDS, PROGRAM_FIELDS, SERVICE_FIELDS } from '../../../jobs/fields/table.ts'
import type { ServicePlan } from '../../../workloads/serving/setup.ts'
import { addFlags } from '../run/submission/flags.ts'
import type { RunFlags } from '../run/submission/submission.ts'

/** The flags as commander returns them. They replace fields of the file. */
export interface ServeFlags extends RunFlags, AsFlags<typeof SERVICE_FIELDS> {
  replicas?: string | ServicePlan['replicas']
  replace?: true
}

export function addServeFlags<C extends Command>(serve: C): C {
  serve
    .option(
      '--name <NAME>',
      "name of the service (default: the program's); one with this name is changed without a break"
    )
    .option(
      '--replicas <N>',
      'number of replicas, each a job of its own, or a range like 1..8 that follows demand (default: 1)'
    )
  const ofReplica = reworded({
    maxTime: `replace a replica after this time (default: ${DEFAULT_TERM})`,
    nodes: 'providers for each replica, for a model that is too large for one (default: 1)'
  })
  return addFlags(serve, { ...SERVICE_FIELDS, ...MACHINE_FIELDS, ...PROGRAM_FIELDS, ...ofReplica })
    .option(
      '--replace',
      'if no provider has room for a changed program beside the old one, end the old one first (default: ask, or wait)'
    )
    .option('-d, --detach', 'do not wait until it is ready')
}
