/** The setting `inPlace`, which makes `--in-place` the default of `swarm run`. */
import { realPathOf } from '../../../files/data/disk-files.ts'
import { isNone } from '../../../jobs/fields/kinds.ts'
import { isWithin } from '../../../machine/privileged/host/within.ts'
import type { Invocation } from '../../command/command.ts'
import { ensureNode, waitForProviders } from '../../connection/background.ts'
import { findNode } from '../../connection/connect.ts'
import { findExposure } from '../../connection/strangers.ts'
import { responseJson } from '../../http/client.ts'
import { workingFolder } from '../../submit/job/source.ts'
import type { RunFlags } from '../../submit/job/submission.ts'
import { warn } from '../../terminal/output.ts'

/**
 * Returns the flags with `inPlace` if the setting asks for it. The paths reveal the user's name, and a setting is no
 * yes for strangers. So the job is also restricted to those who may receive it now.
 */
export async function withInPlaceSetting(invocation: Invocation<RunFlags>): Promise<RunFlags> {
  const { flags, args, env, output } = invocation
  const hasDirectory = flags.workingDir === undefined ? args.length > 0 : !isNone(flags.workingDir)
  if (flags.inPlace !== undefined || !hasDirectory || !isDownloaded(flags)) return flags
  const node = await findNode(flags, env)
  if (!(await covers(node.config.inPlace, flags))) return flags
  const client = await ensureNode(node, invocation)
  await waitForProviders(client, node, output.err)
  if ((await responseJson(client.status.$get())).networkMark !== undefined) return { ...flags, inPlace: true }
  // A job with a rule is not compared with SWARM_ONLY, so that must happen before it gets one.
  await findExposure(client, [{ job: { only: flags.only }, variables: [] }])
  const { recipientsOf } = await import('../../connection/shell/recipients.ts')
  const hasProjectKey = node.config.projectKey !== undefined
  const { others, only } = await recipientsOf(client, env['SWARM_ON'] ?? '', flags.only, hasProjectKey)
  if (others === undefined && only !== undefined)
    return { ...flags, inPlace: true, only, ...(flags.only === undefined && { withinSetting: true }) }
  warn(
    output.err,
    'this job does not run in place, because strangers could learn your paths; add --only friends, or allow it with --in-place'
  )
  return flags
}

/** A result that is meant to stay on its provider, or to go to a bucket, is not applied by default. */
function isDownloaded({ result, output = '' }: RunFlags): boolean {
  return result !== 'provider' && !output.includes('://')
}

async function covers(projects: readonly string[], { workingDir }: RunFlags): Promise<boolean> {
  if (projects.length === 0) return false
  const dir = await realPathOf(workingFolder(workingDir, '--working-dir'))
  const folders = await Promise.all(
    projects.map(async (project) => await realPathOf(project === 'all' ? '/' : project))
  )
  return folders.some((folder) => isWithin(dir, folder))
}
