/**
 * Prompts or warns before variables and data can reach strangers: providers that are neither the user's nor a friend's.
 * Every command that starts jobs calls this before submitting.
 */
import { ANYONE } from '../../core/text/only.ts'
import { isHubAddress } from '../../files/models/address.ts'
import type { JobContents } from '../http/exposure.ts'
import { responseJson, type ApiClient } from '../http/client.ts'
import type { Invocation } from '../command/command.ts'
import { backgroundError, CliError } from '../command/errors.ts'
import { ExitCode } from '../command/exit-codes.ts'
import { capitalised, plain } from '../format/text.ts'
import { askAudience } from '../terminal/audience-question.ts'
import { warn } from '../terminal/output.ts'
import { askConsent, canAsk, isInteractive, YES_NO } from '../terminal/question.ts'
import type { Repository } from '../../files/archive/upload-root.ts'

const PROMPT_TIMEOUT_MS = 10 * 60_000

/** A job that is about to be submitted. */
export interface Outgoing {
  job: {
    /** The providers that may see the job, such as `mine`, `friends` or `anyone`. */
    only?: string | undefined
    image?: string | undefined
    repository?: Repository | undefined
    needs?: { forget?: boolean | undefined }
    data?: Array<JobContents['data'][number] & { convertedFrom?: string | undefined }> | undefined
  }
  /** Names of the user's variables, without those that Swarm adds. */
  variables: string[]
  /** For a map: its inputs, and the directory to which they are relative. */
  map?: { inputs: readonly string[]; from: string } | undefined
}

/**
 * Returns a sentence that describes what strangers may receive. Undefined if nothing is exposed, or if the user has
 * already set `only`.
 */
export async function findExposure(client: ApiClient, outgoing: readonly Outgoing[]): Promise<string | undefined> {
  const jobs = outgoing.filter(({ job }) => job.only === undefined).map(contentsOf)
  const callerOnly = process.env['SWARM_ONLY'] || undefined
  const { warning } = await responseJson(client.privacy.check.$post({ json: { jobs, callerOnly } }))
  return warning && plain(warning)
}

function contentsOf({ job, variables, map }: Outgoing): JobContents {
  // For a converted dataset, check the original file, which may have a privacy rule. A hub address is not used: it
  // would count as public, although the dataset may be private.
  const data = (job.data ?? []).map(({ name, path, convertedFrom }) => ({
    name,
    path: convertedFrom === undefined || isHubAddress(convertedFrom) ? path : convertedFrom
  }))
  return { variables, data, inputs: [...(map?.inputs ?? [])], from: map?.from ?? '/' }
}

/**
 * Asks whose machines may run the jobs, or only warns if it cannot prompt. Returns the fields to add to jobs that have
 * no `only`.
 * @throws CliError if the user does not answer the prompt
 */
export async function chooseAllowedProviders(
  client: ApiClient,
  { flags, output }: Pick<Invocation<{ yes?: true; dryRun?: true }>, 'flags' | 'output'>,
  outgoing: readonly Outgoing[]
): Promise<{ only?: string }> {
  const { err } = output
  const exposure = await findExposure(client, outgoing)
  if (exposure === undefined || flags.dryRun === true) return {}
  if (!isInteractive(output) || flags.yes === true) {
    warn(err, `${exposure}; choose with --only mine, friends or anyone, or for all jobs with \`swarm only\``)
    return {}
  }
  err.line(`${capitalised(exposure)}.`)
  if (!canAsk(output))
    throw backgroundError('nothing was sent', 'choose with --only mine, friends or anyone, or add --yes')
  const only = await askAudience(err, 'Whose machines may run this?', PROMPT_TIMEOUT_MS)
  if (only === undefined) {
    const hint = 'run the command again with --only mine, friends or anyone'
    throw new CliError(ExitCode.stopped, 'ERR_NO_ANSWER', 'no answer, so nothing was sent', hint)
  }
  if (
    await askConsent(err, 'Remember this for all jobs? [y/N]', YES_NO, false, AbortSignal.timeout(PROMPT_TIMEOUT_MS))
  ) {
    await responseJson(client.privacy.$put({ json: { only } }))
    err.line('saved; to change that later: swarm only mine, friends or anyone')
    return {}
  }
  // Do not store `anyone` with the job, since it would override a stricter `swarm only` setting that the user chooses
  // later.
  return only === ANYONE ? {} : { only }
}
