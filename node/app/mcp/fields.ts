/** The job fields that AI agents may set through the MCP server. */
import { existsSync, realpathSync } from 'node:fs'
import { isAbsolute, resolve } from 'node:path'
import { image as imageKind, isLocal, isNone } from '../../jobs/fields/kinds.ts'
import { type JobFile, withDescriptions } from '../../jobs/fields/parts.ts'
import { fileShape, jobSchema } from '../../jobs/fields/schema.ts'
import { UsageError } from '../command/errors.ts'
import { isWithin } from '../../machine/privileged/host/within.ts'

const FORBIDDEN_FIELDS = {
  // The MCP tool has its own arguments for these.
  workingDir: true,
  maxTime: true,
  maxPrice: true,
  maxCost: true,
  egress: true,
  // An agent's budget is reserved for one run that starts now and lasts the tool's `minutes`. These would delay or
  // extend it.
  after: true,
  wait: true,
  timeouts: true,
  grace: true,
  hold: true,
  restarts: true,
  replaceSlow: true,
  // These read the user's secrets or volumes, write outside the directory, or run a local program.
  envFile: true,
  volume: true,
  output: true,
  notify: true,
  // The `files` tool reads only downloaded results.
  result: true
} as const

export const FieldShape = {
  ...jobSchema().omit(FORBIDDEN_FIELDS).shape,
  ...fileShape(
    withDescriptions({
      nodes: 'number of providers, which become one Ray cluster (default: 1)',
      maxNodes: 'autoscale the Ray cluster up to this many providers. The budget is reserved for all of them',
      minNodes: 'keep running after losing providers, as long as this many remain. The program is never restarted',
      image: "container image from a registry, like python:3.12 (default: the provider's own system)",
      requirements:
        "a .txt file in folder that lists the packages to install, a list of such files, local for the user's virtualenv, or none (default: the project's)"
    })
  )
}

/** Matches packages given as paths, URLs, archives or variables, which this machine would read, download or build. */
const LOCAL_PACKAGE = /[/@$]|(^|,)\s*\.|\.(whl|zip|tar|tgz)\b/i

/**
 * @throws UsageError for a value that would make this machine read or run anything beyond what the uploaded directory
 * already involves
 */
export function refuseLocalAccess({ image, with: added = [], requirements }: JobFile, folder: string): void {
  if (image !== undefined && isAbsolute(imageKind.read?.(image) ?? ''))
    throw new UsageError('image: agents cannot build or upload local images', 'name an image in a registry')
  if ([added].flat().some((line) => LOCAL_PACKAGE.test(line)))
    throw new UsageError('with: agents can add only packages from an index', 'name one, like numpy==2.1.0')
  if (requirements === undefined || isNone(requirements, folder) || isLocal(requirements, folder)) return
  for (const file of [requirements].flat()) {
    const path = resolve(folder, file)
    const realPath = existsSync(path) ? realpathSync(path) : ''
    if (!realPath.endsWith('.txt') || !isWithin(realPath, realpathSync(folder)))
      throw new UsageError(`requirements: ${file} is not a .txt file in ${folder}`, 'name one, or none')
  }
}
