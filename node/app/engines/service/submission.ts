/** Reads service files and the flags of `swarm serve` into a request for the node. */
import { resolve } from 'node:path'
import type * as z from 'zod'
import { NO_RAY } from '../../../../protocol/fit/versions.ts'
import type { ServiceSubmitSchema } from '../../schema/services.ts'
import { isHubAddress, parseHubAddress } from '../../../files/models/address.ts'
import type { KnownModel } from '../../../files/models/known-model.ts'
import { plainName } from '../../../jobs/fields/kinds.ts'
import { withoutSingleJobFields } from '../../../jobs/job.ts'
import { UsageError } from '../../command/errors.ts'
import { resolveShippedPath } from '../../../core/installation.ts'
import { isYamlFile } from '../../submit/after-file.ts'
import { VERBATIM_FIELDS, jobParts, withFlags } from '../../submit/job-file.ts'
import { flagLabel, type LabelOf, readPart, withBudgetUnit, refuseRange } from '../../submit/job/needs.ts'
import { jobWithoutUnset, refuseUnset, withoutUnset } from '../../submit/job/unset.ts'
import { AS_DECLARED } from '../../submit/shell/missing.ts'
import { readAs } from '../../submit/job/values.ts'
import { readSubmission, type Submission } from '../../submit/job/submission.ts'
import { readYamlFile } from '../../command/yaml-file.ts'
import { adapterUnsupportedError, withAdapter } from '../adapter.ts'
import type { ServeFlags } from '../flags.ts'
import { modelService } from './model.ts'
import { readReplicas } from './replica-count.ts'
import { ServiceFileSchema } from './service-schema.ts'
import { readTuning, type TuningBody, withRuntimeLoraEnv, withLimitUnit } from './tuning.ts'
import { limitUnitOf, writtenUnit } from '../../../jobs/fields/limit-unit.ts'

/** An argument that is neither a path nor a flag. */
const PLAIN_WORD = /^[\w-]+$/

/** The body of the request that starts a service. */
export type ServiceBody = z.input<typeof ServiceSubmitSchema>

/** The command and flags from the command line or a service file, with their labels for error messages. */
interface ServiceInput {
  flags: ServeFlags
  command: string[]
  label: LabelOf
  variables?: Record<string, string>
  secretFiles?: string[]
  tuning?: (submission: Submission) => TuningBody
}

/**
 * Rejects arguments that look like a mistyped subcommand or a service's name. Run as a program, they would replace the
 * service of that name.
 * @param hasSeparator whether the arguments follow `--`
 * @throws UsageError
 */
export function refuseMistyped(args: readonly string[], hasSeparator: boolean): void {
  const [word = ''] = args
  if (hasSeparator || word === '' || !args.every((one) => PLAIN_WORD.test(one))) return
  throw new UsageError(
    `'${word}' is not a subcommand of swarm serve`,
    `\`swarm serve --help\` lists them; a program goes after two dashes: swarm serve -- ${args.join(' ')}`
  )
}

/**
 * @param args a command; or a service file or model address, optionally followed by a command
 * @param model the model's metadata, if the hub responded
 * @throws UsageError naming the flag, or the file, line and field, and the accepted values
 */
export function readService(
  cliFlags: ServeFlags,
  args: string[],
  env: NodeJS.ProcessEnv,
  model?: KnownModel,
  warn?: (warning: string) => void,
  amend = AS_DECLARED
): ServiceBody {
  const [first = '', ...rest] = args
  if (cliFlags.adapter !== undefined && !isHubAddress(first)) throw adapterUnsupportedError()
  if (!isYamlFile(first)) refuseUnset(cliFlags)
  const input = isYamlFile(first)
    ? readServiceFile(first, cliFlags, rest, env)
    : isHubAddress(first)
      ? {
          ...withAdapter(
            modelService(first, cliFlags, rest, model),
            { repository: parseHubAddress(first).repository, model, words: rest },
            warn
          ),
          label: flagLabel
        }
      : { flags: cliFlags, command: args, label: flagLabel }
  const { label, command } = input
  if (command.length === 0 && input.flags.image === undefined)
    throw new UsageError(
      'no model or program specified',
      'specify a model: swarm serve hf:Qwen/Qwen3-0.6B --gpus 24GB..; or put a program after two dashes; or pass a service file'
    )
  // A model runs in Swarm's own engine, which is no project of the user's.
  const flags = { ...(isHubAddress(first) ? input.flags : amend({ ...input, fields: input.flags })) }
  refuseRange(flags)
  // Most engines need no Ray on a single provider, and start sooner without it.
  if (Number(flags.nodes ?? 1) === 1) flags.ray ??= NO_RAY
  const submission = readSubmission(flags, command, env, false, input)
  const { name, source } = submission
  const tuning = input.tuning?.(submission)
  const replicas = readReplicas(label('replicas'), flags.replicas ?? 1)
  const autoscalingFlag = (['warm', 'targetRequests', 'idle'] as const).find((key) => flags[key] !== undefined)
  if (autoscalingFlag !== undefined && typeof replicas === 'number')
    throw new UsageError(
      `${label(autoscalingFlag)} requires autoscaling`,
      `specify a range: --replicas ${autoscalingFlag === 'warm' ? `0..${replicas}` : `1..${Math.max(2, replicas)}`}`
    )
  const fields = readPart('service', flags, label)
  const budgetCurrency = flags.budget === undefined ? undefined : writtenUnit(flags.budget)
  return {
    // The default name comes from the program. Sanitize it, since it may not be valid in a URL.
    name: flags.name === undefined ? (plainName.read?.(name) ?? 'job') : readAs(plainName, label('name'), name),
    ...(isHubAddress(first) && cliFlags.name === undefined ? { namedAfter: parseHubAddress(first).repository } : {}),
    ...(tuning === undefined ? {} : { tuning: withLimitUnit(tuning, budgetCurrency ?? limitUnitOf(submission.needs)) }),
    job: withBudgetUnit(withoutSingleJobFields(submission), budgetCurrency, label('budget')),
    ...fields,
    replicas,
    ...('dir' in source ? source : { dir: resolve('.') }),
    env: withRuntimeLoraEnv(submission.env, tuning)
  }
}

/** Reads a service file. Command-line flags override its fields, and a command after the file overrides its command. */
function readServiceFile(file: string, cliFlags: ServeFlags, command: string[], env: NodeJS.ProcessEnv): ServiceInput {
  const fields = VERBATIM_FIELDS.flatMap((field) => [`job.${field}`, `fineTuning.job.${field}`])
  const { value, at } = readYamlFile(resolveShippedPath(file), ServiceFileSchema, {
    asWritten: fields,
    secret: ['job.env']
  })
  const { job: fileJob, fineTuning: section, ...serviceFields } = withoutUnset(value, cliFlags)
  const job = jobWithoutUnset(fileJob, cliFlags)
  const parts = jobParts(job, resolve(file), (path) => at(['job', ...path]), env)
  const label: LabelOf = (key) => (Object.hasOwn(serviceFields, key) ? at([key]) : parts.label(key))
  return {
    ...withFlags({ flags: { ...parts.flags, ...serviceFields }, label }, cliFlags),
    command: command.length > 0 ? command : parts.command,
    variables: parts.env,
    secretFiles: parts.secretFiles,
    ...(section === undefined
      ? {}
      : {
          tuning: (submission) =>
            readTuning({ section, job, typed: cliFlags, file: resolve(file), at, env }, submission)
        })
  }
}
