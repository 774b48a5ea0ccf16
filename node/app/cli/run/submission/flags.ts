/** The flags of `swarm run`, which are also accepted after a job file. */
import type { Command } from 'commander'
import { isRepeated } from '../../../../jobs/fields/parts.ts'
import { type Field, JOB_FIELDS } from '../../../../jobs/fields/table.ts'
import { flagLabel } from './needs.ts'

/** Collects the values of a flag that can be repeated. */
export function several(value: string, before?: string[]): string[] {
  return [...(before ?? []), value]
}

/** Adds a flag for each field. */
export function addFlags<C extends Command>(command: C, fields: Readonly<Record<string, Field>>): C {
  for (const [name, field] of Object.entries(fields)) {
    const { kind, meaning, short } = field
    const value = kind.placeholder === '' ? '' : ` <${kind.placeholder}>`
    const flags = `${short === undefined ? '' : `${short}, `}${flagLabel(name)}${value}`
    if (isRepeated(field)) command.option(flags, `${meaning}; can be repeated`, several)
    else command.option(flags, meaning)
  }
  return command
}

/** Adds all flags of `swarm run` to a command. */
export function addRunFlags<C extends Command>(run: C): C {
  const { command: _, ...fields } = JOB_FIELDS
  return addFlags(run, fields)
    .option('--no-per-node', 'run it once in all, even if the job file has perNode')
    .option('--dry-run', 'show the plan without running anything')
    .option('-d, --detach', "print the job's id and do not wait")
    .option('-q, --quiet', "print the program's output alone, and all else only if the run fails, as for cron")
    .option('-y, --yes', 'do not ask for confirmation of the plan')
}
