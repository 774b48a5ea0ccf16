/** Reads study files and the flags of `swarm tune` into a request for the node. */
import { dirname, relative, resolve } from 'node:path'
import type * as z from 'zod'
import type { Space } from '../../../../protocol/tune/space.ts'
import type { StudyPlan } from '../../../../protocol/tune/study.ts'
import type { StudySubmitSchema } from '../../schema/studies.ts'
import { withoutSingleJobFields } from '../../../jobs/job.ts'
import { UsageError } from '../../command/errors.ts'
import { VERBATIM_FIELDS, jobParts } from '../job-file.ts'
import { type LabelOf, flagLabel } from '../job/needs.ts'
import { outputFolder } from '../job/result-folder.ts'
import { readSubmission, type RunFlags } from '../job/submission.ts'
import { jobWithoutUnset, type UnsetFlag, withoutUnset } from '../job/unset.ts'
import { type Amend, AS_DECLARED } from '../shell/missing.ts'
import { time, readInteger } from '../job/values.ts'
import { readYamlFile, type YamlFile } from '../../command/yaml-file.ts'
import { type StudyFileContent, StudyFileSchema } from '../../../jobs/fields/study-file.ts'
import { omitUndefined } from '../../../core/given.ts'
import { inFolder } from '../../../jobs/fields/kinds.ts'

/** Flags of `swarm tune`, which replace fields of the file. */
export interface TuneFlags
  extends UnsetFlag,
    Pick<
      RunFlags,
      | 'noDeputy'
      | 'strict'
      | 'acceptLoss'
      | 'inPlace'
      | 'requirements'
      | 'repository'
      | 'gitHistory'
      | 'include'
      | 'shellEnv'
    > {
  maxTrials?: string
  maxPrice?: string
  parallel?: string
  output?: string
  only?: string
  forget?: true
  yes?: true
  detach?: true
}

/** The body of the request that starts a study. */
export type StudyBody = Omit<z.input<typeof StudySubmitSchema>, 'plan'> & { plan: StudyPlan }

/**
 * Reads and checks a study file. Paths in it are relative to its folder.
 * @throws UsageError with the file, the line, the field and what is accepted
 */
export function readStudyFile(file: string, flags: TuneFlags, callerEnv: NodeJS.ProcessEnv, amend?: Amend): StudyBody {
  const fields = VERBATIM_FIELDS.map((field) => `job.${field}`)
  const parsed = readYamlFile(file, StudyFileSchema, { asWritten: fields, secret: ['job.env'], intoAlternatives: true })
  return studyBody(parsed, file, flags, callerEnv, amend)
}

/** Builds the request from a parsed study file. @throws UsageError */
export function studyBody(
  { value: fileContent, at, digits: numberSourceText }: YamlFile<StudyFileContent>,
  file: string,
  flags: TuneFlags,
  callerEnv: NodeJS.ProcessEnv,
  amend = AS_DECLARED
): StudyBody {
  const value = withoutUnset(fileContent, flags)
  const folder = dirname(resolve(file))
  const parts = jobParts(jobWithoutUnset(value.job, flags), resolve(file), (path) => at(['job', ...path]), callerEnv)
  if (parts.command.length === 0 && parts.flags.image === undefined)
    throw new UsageError(`${at(['job', 'command'])}: no program specified`, 'add: command: python trial.py')
  const { maxPrice, only, forget, strict, inPlace, requirements, repository, gitHistory, include, shellEnv, unset } =
    flags
  const cliFlags = omitUndefined({
    maxPrice,
    only,
    forget,
    strict,
    acceptLoss: flags.acceptLoss,
    inPlace,
    requirements,
    repository,
    gitHistory,
    include,
    shellEnv,
    unset
  })
  const label: LabelOf = (key) => (Object.hasOwn(cliFlags, key) ? flagLabel(key) : parts.label(key))
  const output = flags.output ?? (value.output === undefined ? undefined : inFolder(value.output, folder))
  const origin = { label, variables: parts.env, secretFiles: parts.secretFiles }
  const jobFlags = amend({ ...origin, fields: { ...parts.flags, ...cliFlags }, command: parts.command })
  const submission = readSubmission({ ...jobFlags, name: value.name }, parts.command, callerEnv, false, origin)
  const { env, source } = submission
  const job = withoutSingleJobFields(submission)
  const upload = 'dir' in source ? source : { dir: folder }
  return {
    name: value.name,
    plan: { ...planOf(value, flags), space: spaceOf(value, numberSourceText) },
    job: { ...job, needs: { ...job.needs, nodes: 1, minNodes: 1 } },
    ...upload,
    file: relative(upload.dir, resolve(file)),
    env,
    output: outputFolder(output, value.name, new Date()),
    reportTimeoutMs: time(at(['reportTimeout']), value.reportTimeout, ['1s', '7d'])
  }
}

/** Keeps the source text of `choice` numbers that JavaScript would reformat, such as `1.0`. */
function spaceOf({ space }: StudyFileContent, numberSourceText: YamlFile<unknown>['digits']): Space {
  const entries = Object.entries(space as Space).map(([name, distribution]) => {
    if (distribution.type !== 'choice') return [name, distribution] as const
    const json = distribution.values.map((value) => JSON.stringify(value))
    const written = json.map((text, index) => jsonNumber(numberSourceText(['space', name, 'values', index])) ?? text)
    return [name, String(written) === String(json) ? distribution : { ...distribution, written }] as const
  })
  return Object.fromEntries(entries)
}

/** Converts a YAML number literal to JSON. Undefined if it has no JSON equivalent, such as `.inf`. */
function jsonNumber(text: string | undefined): string | undefined {
  if (text === undefined) return undefined
  if (/^-?(0|[1-9]\d*)(\.\d+)?(e[+-]?\d+)?$/i.test(text)) return text
  return /^\+?(\d+|0o[0-7]+|0x[\da-f]+)$/i.test(text) ? String(BigInt(text.replace('+', ''))) : undefined
}

function planOf(file: StudyFileContent, flags: TuneFlags): Omit<StudyPlan, 'space'> {
  const { searcher, metric, mode, scheduler, maxLosses, maxFailures } = file
  const { maxTrials, parallel } = flags
  return {
    searcher: typeof searcher === 'string' ? { name: searcher, seed: 0 } : searcher,
    metric,
    mode,
    trials: maxTrials === undefined ? file.trials : readInteger('--max-trials', maxTrials, 1, 10_000),
    asha: scheduler === 'none' ? undefined : { grace: scheduler.grace, max: scheduler.max, eta: scheduler.eta },
    parallel: parallel === undefined ? (file.parallel ?? 0) : readInteger('--parallel', parallel, 1, 10_000),
    maxLosses,
    maxFailures
  }
}
