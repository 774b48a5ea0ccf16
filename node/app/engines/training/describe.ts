/** Builds the job of `swarm finetune` for callers other than the CLI. */
import { dirname } from 'node:path'
import { withTimeLimit } from '../../../workloads/fine-tuning/training.ts'
import { UsageError } from '../../command/errors.ts'
import { count } from '../../format/units.ts'
import { type Described, describeJob } from '../../submit/describe.ts'
import type { Submission } from '../../submit/job/submission.ts'
import { fetchModelMetadata } from '../service/model.ts'
import type { ExamplesContext } from './examples.ts'
import type { FinetuneFlags } from './flags.ts'
import { placeTraining, type Probe } from './placement.ts'
import { readTraining } from './request.ts'

export interface TrainingRequest {
  address: string
  /** The absolute path of the examples. The node copies them, so the file may be temporary. */
  file: string
  flags: FinetuneFlags
}

export interface DescribedTraining extends Described<Submission> {
  /** The number of examples that were read, as text. */
  summary: string
}

/** @throws UsageError, CliError */
export async function describeTraining(
  { address, file, flags: userFlags }: TrainingRequest,
  context: ExamplesContext & { env: NodeJS.ProcessEnv },
  probe: Probe
): Promise<DescribedTraining> {
  const { env } = context
  const withoutFolder = (text: string): string => text.replaceAll(`${dirname(file)}/`, '')
  const model = await fetchModelMetadata([address], context, env)
  const training = await readTraining(address, file, userFlags, context, model).catch((cause: unknown) => {
    throw cause instanceof UsageError ? new UsageError(withoutFolder(cause.message), cause.hint, { cause }) : cause
  })
  const { flags, variables, memory, sets } = training
  const described = await describeJob({
    fields: flags,
    command: ['python', 'finetune.py'],
    env,
    variables,
    ownFlags: { chat: userFlags.chat === true },
    convertedFrom: Object.fromEntries(sets.map(({ name, source }) => [name, source])),
    typedCommand: ['swarm', 'finetune', address, withoutFolder(file)]
  })
  const job = withTimeLimit(described.body)
  const body = memory === undefined || job.needs.gpus === undefined ? job : await placeTraining(job, memory, probe)
  const counts = sets.map(({ label, findings }) => `${count(findings.examples, 'example')} in ${withoutFolder(label)}`)
  const warnings = [...training.warnings.map(withoutFolder), ...described.warnings]
  return { ...described, body, warnings, summary: counts.join(', ') }
}
