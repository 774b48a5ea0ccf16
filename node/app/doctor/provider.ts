/** Checks for providers: root, system programs, WireGuard, cgroups, Python with Ray, and GPUs. */
import { environmentOfNode, isCurrent, otherPythonWarning } from '../../lease/environment/environment.ts'
import { EnvironmentError } from '../../lease/environment/errors.ts'
import { findPython } from '../../lease/environment/python.ts'
import { RAY_VERSION } from '../../lease/environment/versions.ts'
import { coveredPythonProblem } from '../../machine/privileged/mounts/local-paths.ts'
import { asRoot, SUGGESTED_COMMANDS } from '../../core/installation.ts'
import { defineCheck, fail, type Finding, pass, warn } from './check.ts'
import type { Config } from '../../core/config/index.ts'
import { CONSENT_HINT, isolationText } from '../../core/offering/sandbox.ts'
import { trySandbox, weakerSandbox } from './sandboxes.ts'
import { cliFilePath } from '../../core/config/root-settings.ts'

export const system = defineCheck('system', 'system', 'provider', async ({ config }) => {
  if (process.platform !== 'linux') {
    return fail(
      `jobs run on Linux only, and this is ${process.platform}; it can still request jobs`,
      'use a Linux machine as the provider'
    )
  }
  if (config.sandbox !== 'full') return await sandboxFindings(config)
  const { probe } = await import('../../machine/privileged/capabilities.ts')
  const { detectLayout } = await import('../../machine/privileged/host/cgroup-layout.ts')
  const { missing, wireguard, cgroup } = await probe(detectLayout())
  if (missing.length === 0)
    return pass(
      `root, WireGuard (${wireguard}), nftables, bubblewrap, cgroups (${cgroup})${await overlayNote(config.dataDir)}`
    )
  return [...missing.flatMap(missingRequirementFindings), ...WEAKER_SANDBOX_HINT]
})

const WEAKER_SANDBOX_HINT = warn(
  `a weaker sandbox may work here; ${CONSENT_HINT}`,
  `${SUGGESTED_COMMANDS.swarm} provider set --sandbox auto`
)

function splitRequirement(line: string): [what: string, fix: string] {
  const at = line.indexOf(': ')
  const [what, fix] = at < 0 ? [line, ''] : [line.slice(0, at), line.slice(at + 2)]
  return [what, fix.startsWith('apt-get') && process.getuid?.() !== 0 ? `sudo ${fix}` : fix]
}

function missingRequirementFindings(line: string): Finding[] {
  const [what, fix] = splitRequirement(line)
  if (what === 'root')
    return fail('not root: this node can request jobs but not run them', `${asRoot('start')}   (${fix})`)
  return fail(`${what} is missing`, fix)
}

/** Reports the sandbox that works here, and what the next stronger one needs. */
async function sandboxFindings(config: Config): Promise<Finding[]> {
  const { chosen, rejected } = await trySandbox(config)
  const { sandbox, missing = [] } = rejected.at(-1) ?? {}
  if (chosen === undefined)
    return [...missing.flatMap(missingRequirementFindings), ...(config.sandbox === 'auto' ? [] : WEAKER_SANDBOX_HINT)]
  const { isolation, capabilities } = chosen
  const parts = missing.map(splitRequirement)
  const upgrade = sandbox === isolation.sandbox ? 'WireGuard' : `the ${sandbox} sandbox`
  return [
    ...pass(
      `sandbox: ${isolationText(isolation)}`,
      config.sandbox === 'auto' ? '' : 'for the best one that works: --sandbox auto'
    ),
    ...(sandbox === undefined
      ? []
      : warn(`${upgrade} needs ${parts.map(([what]) => what).join(', ')}`, parts.map(([, fix]) => fix).join('; '))),
    ...(capabilities.streamsMissing === undefined ? [] : warn(`no streams: ${capabilities.streamsMissing}`, ''))
  ]
}

/**
 * Returns a note if overlayfs is unavailable. Each job then gets a copy of its files, so jobs with many files start
 * more slowly.
 */
async function overlayNote(dataDir: string): Promise<string> {
  const { mountProblem } = await import('../../machine/privileged/mounts/attach.ts')
  // The data directory does not exist before the first start.
  const problem = await mountProblem('overlay', cliFilePath(dataDir)).catch(() => undefined)
  return problem === undefined ? '' : `; each job copies its files, because overlayfs is unavailable (${problem})`
}

export const python = defineCheck('python-environment', 'Python with Ray', 'provider', async ({ config }) => {
  const environment = await environmentOfNode(config)
  if (environment !== undefined && !isCurrent(environment))
    return warn(
      `the packages installed with Ray do not match this version of Swarm, so jobs start more slowly`,
      SUGGESTED_COMMANDS.setup
    )
  const covered = environment && coveredPythonProblem([environment.path, environment.basePrefix])
  if (covered !== undefined && config.sandbox !== 'process') return warn(covered, SUGGESTED_COMMANDS.setup)
  const versionWarning =
    environment === undefined || config.python !== undefined ? undefined : otherPythonWarning(environment)
  if (versionWarning !== undefined) return warn(versionWarning, SUGGESTED_COMMANDS.setup)
  if (environment !== undefined)
    return pass(`Ray ${environment.rayVersion}, Python ${environment.pythonVersion} in ${environment.path}`)
  try {
    const { version } = await findPython(config.python)
    return fail(
      `Ray ${RAY_VERSION} is not installed yet (Python ${version} was found for it)`,
      SUGGESTED_COMMANDS.setup
    )
  } catch (error) {
    if (error instanceof EnvironmentError) return fail(error.message, SUGGESTED_COMMANDS.setup)
    throw error
  }
})

export const gpus = defineCheck('gpus', 'GPUs', 'provider', async ({ config, status }) => {
  const { detectGpus } = await import('../../machine/gpu/detect.ts')
  const { gpusWith, visibleGpus } = await import('../../machine/gpu/visible.ts')
  const { problems, remarks, ...all } = await detectGpus()
  const visibleDevices = visibleGpus(all, process.env)
  const gpus = gpusWith(visibleDevices.units, all)
  const claimed = config.claimGpus === '' ? '' : `; ${config.claimGpus} claimed for tests`
  const names = `${gpus.length}: ${gpus.map(({ name }) => name).join(', ')}${claimed}`
  const remarksText = remarks.map((remark) => `; ${remark}`).join('')
  const summary = gpus.length === 0 ? `none; the CPU is offered${claimed}${remarksText}` : names
  return [
    ...(gpus.length > 0 || problems.length === 0 ? pass(summary) : []),
    ...problems.flatMap((problem) => warn(problem, "nvidia-smi   (shows the driver's status)")),
    ...visibleDevices.problems.flatMap((problem) =>
      warn(problem, 'correct or unset the variable, then restart the node')
    ),
    // Skip GPUs that are withheld because their owner is using them. Those need no fix.
    ...(status?.provider.settings.withheld ?? [])
      .filter(({ ownUse }) => ownUse === undefined)
      .flatMap(({ model, reason }) =>
        warn(
          `${model} is not offered: ${reason}`,
          `${SUGGESTED_COMMANDS.swarm} provider set --offer   (tests it again)`
        )
      )
  ]
})

export const internet = defineCheck('egress', 'internet for jobs', 'provider', async ({ config, status }) => {
  const weakSandbox = await weakerSandbox(config)
  if (weakSandbox?.isolation.hasOwnNetwork === false)
    return pass("all jobs reach the internet, the local network and this machine's ports, whatever --egress says")
  // The running node may have enabled egress with a flag, which the config does not show.
  const offersEgress = status?.provider.settings.egress === 'internet'
  const isBlocked = status?.warnings.some((text) => text.startsWith('jobs cannot reach the internet')) === true
  if (config.egress === 'none' && !offersEgress && !isBlocked)
    return pass('none; jobs reach only each other (--egress internet allows internet access)')
  if (weakSandbox !== undefined)
    return warn(
      "jobs that request it also reach the local network and this machine's ports",
      'to prevent that, start with --egress none'
    )
  if (process.getuid?.() !== 0)
    return warn('jobs may reach the internet; only root can check whether that works', asRoot('doctor'))
  const { canCountConnections } = await import('../../machine/privileged/egress/egress.ts')
  const { EgressCheck } = await import('../../machine/privileged/egress/check.ts')
  const problem = await new EgressCheck().problem()
  // Only a warning, since the machine can still host jobs without egress.
  if (problem !== undefined)
    return warn(
      `only jobs without --egress run here: ${problem.cause}`,
      problem.fix || 'fix this, or start with --egress none'
    )
  if (await canCountConnections()) return pass('jobs that request it reach public addresses through the default route')
  return warn('jobs may reach the internet, but their open connections cannot be limited', 'modprobe nft_connlimit')
})
