/** Reads pipeline files into a request for the node. */
import { basename, dirname, resolve } from 'node:path'
import { parse } from 'yaml'
import type * as z from 'zod'
import { NO_RAY } from '../../../../protocol/fit/versions.ts'
import { inFolder, plainName } from '../../../jobs/fields/kinds.ts'
import type { JobFile } from '../../../jobs/fields/parts.ts'
import type { FieldPath } from '../../../core/text/schema-fields.ts'
import type { StepsSubmitSchema } from '../../schema/steps.ts'
import { UsageError } from '../../command/errors.ts'
import { readGivenText } from '../../command/given-file.ts'
import { commandWords } from '../command-words.ts'
import { VERBATIM_FIELDS, jobParts, withFlags } from '../job-file.ts'
import { outputFolder } from '../job/result-folder.ts'
import { readSubmission, type RunFlags } from '../job/submission.ts'
import { jobWithoutUnset, type UnreadFiles } from '../job/unset.ts'
import { type Amend, AS_DECLARED } from '../shell/missing.ts'
import { readAs } from '../job/values.ts'
import { readYamlFile, type YamlFile } from '../../command/yaml-file.ts'
import { StepsFileSchema } from './steps-schema.ts'
import { withStricterOnly } from '../job/own-rule.ts'
import { refuseRange } from '../job/needs.ts'

/** The body of the request that starts a pipeline. */
export type StepsBody = z.input<typeof StepsSubmitSchema>

/**
 * Reads and checks a pipeline file. Paths in it are relative to its folder.
 * @param flags `name` and `output` apply to the whole pipeline. The others override the fields of each step
 * @throws UsageError with the file, the line, the field and what is accepted
 */
export function readStepsFile(file: string, flags: RunFlags, callerEnv: NodeJS.ProcessEnv, amend?: Amend): StepsBody {
  const names = stepNamesIn(file)
  const parsed = readYamlFile(file, StepsFileSchema, {
    asWritten: [
      ...VERBATIM_FIELDS.map((field) => [field]),
      ...names.flatMap((name) => [...VERBATIM_FIELDS, 'map'].map((field) => ['steps', name, field]))
    ],
    secret: ['env', ...names.map((name) => `steps.${name}.env`)],
    example: '  steps:\n    prepare:\n      command: python prepare.py'
  })
  return stepsBody(parsed, file, flags, callerEnv, amend)
}

/** Builds the request from a parsed pipeline file. */
export function stepsBody(
  { value, at }: Pick<YamlFile<z.infer<typeof StepsFileSchema>>, 'value' | 'at'>,
  file: string,
  flags: RunFlags,
  callerEnv: NodeJS.ProcessEnv,
  amend = AS_DECLARED
): StepsBody {
  const { steps, name: nameField, output, ...shared } = jobWithoutUnset(value, flags)
  if ((flags.maxCost ?? (shared as JobFile).maxCost) !== undefined && Object.keys(steps).length > 1)
    throw new UsageError(
      `${flags.maxCost === undefined ? at(['maxCost']) : '--max-cost'}: this cannot limit the total of a pipeline`,
      'give each step its own limit, like maxCost: 5USD'
    )
  const fileStem = basename(file).replace(/\.ya?ml$/i, '')
  const name =
    flags.name === undefined
      ? readAs(plainName, at(['name']), nameField ?? plainName.read?.(fileStem) ?? 'steps')
      : readAs(plainName, '--name', flags.name)
  const folder = resolve(file, '..')
  const { name: _, output: __, ...cliFlags } = flags
  const results =
    flags.output ?? (output === undefined ? resolve(folder, 'swarm-results', name) : inFolder(output, folder))
  return {
    name,
    file: resolve(file),
    output: outputFolder(results, name, new Date()),
    steps: Object.entries(steps).map(([step, fields]) => {
      const { map, chunk, header, ...stepFields } = fields as StepFields
      const locate = (path: FieldPath): string =>
        at(Object.hasOwn(fields, String(path[0])) || path.length === 0 ? ['steps', step, ...path] : path)
      if (stepFields.only !== undefined && flags.unset?.includes('only'))
        throw new UsageError(
          `${locate(['only'])}: --unset cannot lift a step's own restriction`,
          'remove it from the file'
        )
      const mergedFields = {
        ...withSharedDefaults(shared as JobFile, jobWithoutUnset(stepFields, flags)),
        map,
        chunk,
        header
      }
      return readStep(step, mergedFields, {
        file: resolve(file),
        locate,
        amend,
        callerEnv,
        cliFlags: withStricterOnly(cliFlags, stepFields.only, locate(['only']))
      })
    })
  }
}

/** A step's fields as written in the file. */
type StepFields = JobFile & {
  map?: string | string[] | undefined
  chunk?: number | undefined
  header?: boolean | undefined
}

/** The step names, read before validation. */
function stepNamesIn(file: string): string[] {
  try {
    const { steps } = parse(readGivenText(file)) as { steps?: object }
    return Object.keys(steps ?? {})
  } catch {
    // `readYamlFile` reports the error afterwards.
    return []
  }
}

/** Top-level fields are defaults for each step. Variables and datasets are merged. */
function withSharedDefaults(shared: JobFile & UnreadFiles, step: JobFile & UnreadFiles): JobFile & UnreadFiles {
  const env = { ...shared.env, ...step.env }
  const data = { ...shared.data, ...step.data }
  return {
    ...shared,
    ...step,
    unreadEnvFiles: [shared.unreadEnvFiles, step.unreadEnvFiles, shared.envFile].flatMap((files) => files ?? []),
    ...(Object.keys(env).length === 0 ? {} : { env }),
    ...(Object.keys(data).length === 0 ? {} : { data })
  }
}

interface StepContext {
  file: string
  locate: (path: FieldPath) => string
  callerEnv: NodeJS.ProcessEnv
  cliFlags: RunFlags
  amend: Amend
}

function readStep(
  name: string,
  { map, chunk, header, ...fields }: StepFields,
  { file, locate, callerEnv, cliFlags, amend }: StepContext
): StepsBody['steps'][number] {
  if (map === undefined && chunk !== undefined)
    throw new UsageError(
      `${locate(['chunk'])}: this splits the input files of a map into pieces`,
      'specify them: map: lines.jsonl'
    )
  if (header === true && chunk === undefined)
    throw new UsageError(`${locate(['header'])}: this repeats the first line of a file in each chunk`, 'add chunk: 500')
  const { command, env: variables, secretFiles, ...fileParts } = jobParts(fields, file, locate, callerEnv)
  const { flags, label } = withFlags(fileParts, cliFlags)
  if (command.length === 0 && flags.image === undefined)
    throw new UsageError(`${locate([])}: no program specified`, `add: command: python ${name}.py`)
  if (map !== undefined) refuseRange(flags, `set it only in steps without a map, not for ${name}`)
  // The pieces of a map need no Ray.
  const stepFlags = map === undefined ? flags : { ray: NO_RAY, ...flags }
  const inputs = commandWords(map, locate(['map']))
  const mapPart = map === undefined ? {} : { map: { inputs, chunk, header, from: dirname(file) } }
  const amended = amend({ fields: stepFlags, command, variables, secretFiles, ...mapPart })
  const submission = readSubmission({ ...amended, name }, command, callerEnv, false, {
    label,
    variables,
    secretFiles
  })
  const { name: _, source, env, output: __, dryRun: ___, confirm: ____, after = [], ...job } = submission
  return {
    name,
    after,
    job,
    env,
    ...('dir' in source ? source : { dir: '' }),
    ...mapPart
  }
}
