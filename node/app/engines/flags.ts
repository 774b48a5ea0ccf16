/** The flags of `swarm serve`, which are also accepted after a service file. */
import type { Command } from 'commander'
import { type AsFlags, withDescriptions } from '../../jobs/fields/parts.ts'
import {
  DEFAULT_MAX_TIME,
  FIELD_HEADINGS,
  JOB_FIELDS,
  MACHINE_FIELDS,
  PROGRAM_FIELDS,
  SERVICE_FIELDS
} from '../../jobs/fields/table.ts'
import type { ServicePlan } from '../../workloads/serving/setup.ts'
import { addFlags, warnIfRepeated, withPrivacyQuestion } from '../submit/job/flags.ts'
import type { RunFlags } from '../submit/job/submission.ts'
import { fieldsFor, unsetOption } from '../submit/job/unset.ts'

/** The flags as commander returns them. They override the fields of the service file. */
export interface ServeFlags extends RunFlags, AsFlags<typeof SERVICE_FIELDS> {
  replicas?: string | ServicePlan['replicas']
  replace?: true
  adapter?: string
  on?: string
}

export function addServeFlags<C extends Command>(serve: C): C {
  serve
    .optionsGroup(FIELD_HEADINGS.common)
    .option(
      '--name <NAME>',
      "service name; reusing a name updates that service without downtime (default: the program's name)"
    )
    .option('--replicas <N>', 'number of replicas (one job each), or an autoscaling range like 1..8 (default: 1)')
    .option('--on <HOST>', 'run the service on your deputy (@deputy) or an SSH host, so that this machine may sleep')
    .option(
      '--adapter <DIR>',
      'LoRA adapter to apply to the model, as `swarm finetune` or PEFT saves it',
      warnIfRepeated('--adapter')
    )
    .addOption(
      unsetOption([...fieldsFor('service'), ...Object.keys(SERVICE_FIELDS), 'name', 'replicas'], 'the service file')
    )
  const replicaFields = withDescriptions({
    maxTime: `replace a replica after this time (default: ${DEFAULT_MAX_TIME})`,
    grace: 'grace period for a replica to shut down when it is stopped (default: 30s)',
    nodes: 'providers per replica, for a model that does not fit on one (default: 1)'
  })
  return addFlags(withPrivacyQuestion(serve), {
    ...SERVICE_FIELDS,
    ...MACHINE_FIELDS,
    ...PROGRAM_FIELDS,
    ...replicaFields,
    inPlace: JOB_FIELDS.inPlace
  })
    .option(
      '--replace',
      'when updating, stop the old replica first if no provider has room for both (default: ask, or wait)'
    )
    .option('-d, --detach', 'do not wait for the service to become ready')
}
