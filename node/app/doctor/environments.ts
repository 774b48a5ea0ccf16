/** Checks whether this machine can install what the requirements files of jobs list. */
import { given } from '../../core/given.ts'
import { asRoot, TYPED } from '../../core/installation.ts'
import { whyNoBuilds } from '../../jobs/running/host/host.ts'
import { checkOf, fine, warn } from './check.ts'
import { weakerSandbox } from './sandboxes.ts'

export const environments = checkOf('environments', 'environments', 'provider', async ({ config }) => {
  if (!config.build) return fine('none; jobs with requirements are refused, as configured (--no-build)')
  const weaker = (await weakerSandbox(config))?.capabilities
  if (weaker === undefined && (process.platform !== 'linux' || process.getuid?.() !== 0))
    return warn(
      'not checked: job requirements (--requirements) need Linux, and root or --sandbox auto',
      asRoot('doctor')
    )
  const { environmentOfNode } = await import('../../lease/environment/environment.ts')
  const { attachProblem } = await import('../../machine/privileged/mounts/attach.ts')
  const environment = await environmentOfNode(config)
  const attachMissing = weaker === undefined ? await attachProblem() : weaker.attachMissing
  const why = whyNoBuilds(config, { environment, missing: [], ...given({ attachMissing }) })
  if (why === undefined) return fine(`job requirements are installed on demand, up to ${config.maxEnvironmentsGib} GiB`)
  const install = why.includes('apt-get') ? why.split(': ')[1] : undefined
  const fix = install ?? (why === attachMissing ? 'update the kernel, or start with --no-build' : TYPED.setup)
  return warn(`jobs with requirements are refused: ${why}`, fix)
})
