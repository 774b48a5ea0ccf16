/** Checks whether this machine can install the packages in jobs' requirements files. */
import { omitUndefined } from '../../core/given.ts'
import { asRoot, SUGGESTED_COMMANDS } from '../../core/installation.ts'
import { buildsUnavailableReason } from '../../jobs/running/host/host.ts'
import { defineCheck, pass, warn } from './check.ts'
import { weakerSandbox } from './sandboxes.ts'

export const environments = defineCheck('environments', 'environments', 'provider', async ({ config }) => {
  if (!config.build) return pass('none; jobs with requirements are refused, as configured (--no-build)')
  const weakSandboxCapabilities = (await weakerSandbox(config))?.capabilities
  if (weakSandboxCapabilities === undefined && (process.platform !== 'linux' || process.getuid?.() !== 0))
    return warn(
      'not checked: job requirements (--requirements) need Linux, and root or --sandbox auto',
      asRoot('doctor')
    )
  const { environmentOfNode } = await import('../../lease/environment/environment.ts')
  const { attachProblem } = await import('../../machine/privileged/mounts/attach.ts')
  const environment = await environmentOfNode(config)
  const attachMissing =
    weakSandboxCapabilities === undefined ? await attachProblem() : weakSandboxCapabilities.attachMissing
  const reason = buildsUnavailableReason(config, { environment, missing: [], ...omitUndefined({ attachMissing }) })
  if (reason === undefined)
    return pass(`job requirements are installed on demand, up to ${config.maxEnvironmentsGib} GiB`)
  const installCommand = reason.includes('apt-get') ? reason.split(': ')[1] : undefined
  const fix =
    installCommand ??
    (reason === attachMissing ? 'update the kernel, or start with --no-build' : SUGGESTED_COMMANDS.setup)
  return warn(`jobs with requirements are refused: ${reason}`, fix)
})
