/**
 * A job's recipe is the flags, command and job file that it was submitted with. `swarm job again` gets the recipe from
 * the node, and reads the files and variables that it names. A confined node could forge a recipe that names any of
 * root's files, so root keeps a digest of each recipe that it has sent.
 */
import { createHash } from 'node:crypto'
import { appendFileSync } from 'node:fs'
import { join } from 'node:path'
import { hasRootSettings } from '../../core/config/root-settings.ts'
import { readText } from '../../machine/privileged/host/read.ts'
import { UsageError } from '../command/errors.ts'
import { dataDirs } from '../../core/disk/node-written.ts'
import type { EarlierSubmission } from '../../jobs/job.ts'
import { responseJson, type ApiClient } from '../http/client.ts'
import type { Invocation } from '../command/command.ts'
import type { Caller } from '../submit/earlier-variables.ts'
import type { RunFlags } from '../submit/job/submission.ts'

interface Recipe {
  flags: object
  command: readonly string[]
  jobFile?: string | undefined
}

const digestsFile = (dataDir: string): string => join(dataDir, 'host', 'recipes.txt')

function digestOf(job: string, { flags, command, jobFile }: Recipe): string {
  const definedFlags = Object.entries(flags).filter(([, value]) => value !== undefined)
  return createHash('sha256')
    .update(JSON.stringify([job, definedFlags.sort(([a], [b]) => (a < b ? -1 : 1)), command, jobFile]))
    .digest('base64url')
}

export function recordRecipe(dataDir: string, job: string, recipe: Recipe): void {
  if (!hasRootSettings(dataDir)) return
  try {
    appendFileSync(digestsFile(dataDir), `${digestOf(job, recipe)}\n`, { mode: 0o600 })
  } catch {
    // The job is already running, so do not fail. Repeating it will be refused with a hint.
  }
}

/**
 * Fetches and verifies a job's recipe, for callers that read the files it names.
 * @throws UsageError if a confined node may have forged it
 */
export async function verifiedRecipe(client: ApiClient, job: string): Promise<EarlierSubmission> {
  const recipe = await responseJson(client.jobs[':job'].submission.$get({ param: { job } }))
  for (const dataDir of dataDirs.values()) checkRecipe(dataDir, job, recipe)
  return recipe
}

/**
 * Describes the command that repeats or resumes a job. In the result, `typed` holds its command-line flags and `own`
 * its environment variables.
 */
export function callerOf(
  client: ApiClient,
  job: string,
  { flags, env }: Pick<Invocation<RunFlags>, 'flags' | 'env'>,
  commandWith: Caller['commandWith']
): Caller {
  return {
    typed: flags,
    own: env,
    match: async (hashes) =>
      (await responseJson(client.jobs[':job'].variables.match.$post({ param: { job }, json: { hashes } }))).hashes,
    distrustsNode: [...dataDirs.values()].some((dataDir) => hasRootSettings(dataDir)),
    commandWith
  }
}

function checkRecipe(dataDir: string, job: string, recipe: Recipe): void {
  if (!hasRootSettings(dataDir) || readText(digestsFile(dataDir)).includes(digestOf(job, recipe))) return
  throw new UsageError(
    `${job} was not submitted with \`swarm run\` since this node was confined, so its saved paths are not trusted`,
    `check its flags with \`swarm job show ${job}\`, and submit it with \`swarm run\``
  )
}
