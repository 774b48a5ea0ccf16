/** Reads service files and the flags of `swarm serve` into a request for the node. */
import { resolve } from 'node:path'
import type * as z from 'zod'
import { NO_RAY } from '../../../../protocol/fit/versions.ts'
import type { ServiceSubmitSchema } from '../../schema/services.ts'
import { isHubAddress, parseHubAddress } from '../../../files/models/address.ts'
import type { KnownModel } from '../../../files/models/known-model.ts'
import { plainName } from '../../../jobs/fields/kinds.ts'
import { programJob } from '../../../jobs/job.ts'
import { UsageError } from '../../command/errors.ts'
import { withShipped } from '../../../core/installation.ts'
import { isYamlFile } from '../../submit/after-file.ts'
import { AS_WRITTEN, jobParts, type Warn, warnOfIgnored, withFlags } from '../../submit/job-file.ts'
import { flagLabel, type LabelOf, readPart, withBudgetUnit } from '../../submit/job/needs.ts'
import { jobWithoutUnset, refuseUnset, withoutUnset } from '../../submit/job/unset.ts'
import { readAs } from '../../submit/job/values.ts'
import { readSubmission, type Submission } from '../../submit/job/submission.ts'
import { readYamlFile } from '../../command/yaml-file.ts'
import { notForAdapters, withAdapter } from '../adapter.ts'
import type { ServeFlags } from '../flags.ts'
import { modelService } from './model.ts'
import { readReplicas } from './replica-count.ts'
import { ServiceFileSchema } from './service-schema.ts'
import { readTuning, type TuningBody, withLeave, withLimitUnit } from './tuning.ts'
import { limitUnitOf, writtenUnit } from '../../../jobs/fields/limit-unit.ts'

/** Words that are neither a path nor a flag. */
const PLAIN_WORD = /^[\w-]+$/

/** The body of the request that starts a service. */
export type ServiceBody = z.input<typeof ServiceSubmitSchema>

/** The command, its flags, and their labels in error messages. */
interface Given {
  flags: ServeFlags
  command: string[]
  label: LabelOf
  variables?: Record<string, string>
  secretFiles?: string[]
  tuning?: (made: Submission) => TuningBody
}

/**
 * Refuses what may be a mistyped subcommand, or the name of a service. As a program it would take the place of that service.
 *
 * @param isMarked whether the program follows two dashes
 * @throws UsageError
 */
export function refuseMistyped(args: readonly string[], isMarked: boolean): void {
  const [word = ''] = args
  if (isMarked || word === '' || !args.every((one) => PLAIN_WORD.test(one))) return
  throw new UsageError(
    `'${word}' is not a subcommand of swarm serve`,
    `\`swarm serve --help\` lists them; a program goes after two dashes: swarm serve -- ${args.join(' ')}`
  )
}

/**
 * @param args the program; or a service file or the address of a model, which a program may follow
 * @param model the metadata of that model, if the hub responded
 * @throws UsageError with the flag, or with the file, the line and the field, and what is accepted
 */
export function readService(
  typed: ServeFlags,
  args: string[],
  env: NodeJS.ProcessEnv,
  model?: KnownModel,
  warn?: Warn
): ServiceBody {
  const [first = '', ...rest] = args
  if (typed.adapter !== undefined && !isHubAddress(first)) throw notForAdapters()
  if (!isYamlFile(first)) refuseUnset(typed)
  const given = isYamlFile(first)
    ? readFile(first, typed, rest, env, warn)
    : isHubAddress(first)
      ? {
          ...withAdapter(
            modelService(first, typed, rest, model),
            { repository: parseHubAddress(first).repository, model, words: rest },
            warn
          ),
          label: flagLabel
        }
      : { flags: typed, command: args, label: flagLabel }
  const { label, command } = given
  if (command.length === 0 && given.flags.image === undefined)
    throw new UsageError(
      'no model or program specified',
      'specify a model: swarm serve hf:Qwen/Qwen3-0.6B --gpus 24GB..; or put a program after two dashes; or pass a service file'
    )
  const flags = { ...given.flags }
  // Most engines need no Ray on a single provider, and start sooner without it.
  if (Number(flags.nodes ?? 1) === 1) flags.ray ??= NO_RAY
  const made = readSubmission(flags, command, env, false, given)
  const { name, source } = made
  const tuning = given.tuning?.(made)
  const replicas = readReplicas(label('replicas'), flags.replicas ?? 1)
  const unused = (['targetRequests', 'idle'] as const).find((key) => flags[key] !== undefined)
  if (unused !== undefined && typeof replicas === 'number')
    throw new UsageError(
      `${label(unused)} requires autoscaling`,
      `specify a range: --replicas 1..${Math.max(2, replicas)}`
    )
  const fields = readPart('service', flags, label)
  const unit = flags.budget === undefined ? undefined : writtenUnit(flags.budget)
  return {
    // A program's name may not be valid in a URL.
    name: flags.name === undefined ? (plainName.read?.(name) ?? 'job') : readAs(plainName, label('name'), name),
    ...(isHubAddress(first) && typed.name === undefined ? { namedAfter: parseHubAddress(first).repository } : {}),
    ...(tuning === undefined ? {} : { tuning: withLimitUnit(tuning, unit ?? limitUnitOf(made.needs)) }),
    job: withBudgetUnit(programJob(made), unit, label('budget')),
    ...fields,
    replicas,
    ...('dir' in source ? source : { dir: resolve('.') }),
    env: withLeave(made.env, tuning)
  }
}

/** Flags of the command line replace fields of the file, and a command after the file replaces its command. */
function readFile(file: string, typed: ServeFlags, command: string[], env: NodeJS.ProcessEnv, warn?: Warn): Given {
  const fields = AS_WRITTEN.flatMap((field) => [`job.${field}`, `fineTuning.job.${field}`])
  const { value, at } = readYamlFile(withShipped(file), ServiceFileSchema, { asWritten: fields, secret: ['job.env'] })
  const { job: written, fineTuning: section, ...ofService } = withoutUnset(value, typed)
  const job = jobWithoutUnset(written, typed)
  const parts = jobParts(job, resolve(file), (path) => at(['job', ...path]), env)
  warnOfIgnored(parts, warn)
  const label: LabelOf = (key) => (Object.hasOwn(ofService, key) ? at([key]) : parts.label(key))
  return {
    ...withFlags({ flags: { ...parts.flags, ...ofService }, label }, typed),
    command: command.length > 0 ? command : parts.command,
    variables: parts.env,
    secretFiles: parts.secretFiles,
    ...(section === undefined
      ? {}
      : { tuning: (made) => readTuning({ section, job, typed, file: resolve(file), at, env }, made) })
  }
}
