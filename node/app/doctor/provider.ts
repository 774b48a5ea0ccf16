/** Checks for providers: root, system programs, WireGuard, cgroups, Python with Ray, and GPUs. */
import { environmentOfNode, isCurrent, otherPythonWarning } from '../../lease/environment/environment.ts'
import { EnvironmentError } from '../../lease/environment/errors.ts'
import { findPython } from '../../lease/environment/python.ts'
import { RAY_VERSION } from '../../lease/environment/versions.ts'
import { asRoot, TYPED } from '../../core/installation.ts'
import { checkOf, fail, type Finding, fine, warn } from './check.ts'
import type { Config } from '../../core/config/index.ts'
import { CONSENT_HINT, isolationText } from '../../core/offering/sandbox.ts'
import { trySandbox, weakerSandbox } from './sandboxes.ts'
import { commandsPath } from '../../core/config/root-settings.ts'

export const system = checkOf('system', 'system', 'provider', async ({ config }) => {
  if (process.platform !== 'linux') {
    return fail(
      `jobs run on Linux only, and this is ${process.platform}; it can still request jobs`,
      'use a Linux machine as the provider'
    )
  }
  if (config.sandbox !== 'full') return await chosenSandbox(config)
  const { probe } = await import('../../machine/privileged/capabilities.ts')
  const { detectLayout } = await import('../../machine/privileged/host/cgroup-layout.ts')
  const { missing, wireguard, cgroup } = await probe(detectLayout())
  if (missing.length === 0)
    return fine(
      `root, WireGuard (${wireguard}), nftables, bubblewrap, cgroups (${cgroup})${await whyCopied(config.dataDir)}`
    )
  return [...missing.flatMap(missingPart), ...WITH_LESS]
})

const WITH_LESS = warn(`a weaker sandbox may work here; ${CONSENT_HINT}`, `${TYPED.swarm} provider set --sandbox auto`)

function partsOf(line: string): [what: string, fix: string] {
  const at = line.indexOf(': ')
  const [what, fix] = at < 0 ? [line, ''] : [line.slice(0, at), line.slice(at + 2)]
  return [what, fix.startsWith('apt-get') && process.getuid?.() !== 0 ? `sudo ${fix}` : fix]
}

function missingPart(line: string): Finding[] {
  const [what, fix] = partsOf(line)
  if (what === 'root')
    return fail('not root: this node can request jobs but not run them', `${asRoot('start')}   (${fix})`)
  return fail(`${what} is missing`, fix)
}

/** The sandbox that works, and the change that gives the next better one. */
async function chosenSandbox(config: Config): Promise<Finding[]> {
  const { chosen, rejected } = await trySandbox(config)
  const { sandbox, missing = [] } = rejected.at(-1) ?? {}
  if (chosen === undefined) return [...missing.flatMap(missingPart), ...(config.sandbox === 'auto' ? [] : WITH_LESS)]
  const { isolation, capabilities } = chosen
  const parts = missing.map(partsOf)
  const better = sandbox === isolation.sandbox ? 'WireGuard' : `the ${sandbox} sandbox`
  return [
    ...fine(
      `sandbox: ${isolationText(isolation)}`,
      config.sandbox === 'auto' ? '' : 'for the best one that works: --sandbox auto'
    ),
    ...(sandbox === undefined
      ? []
      : warn(`${better} needs ${parts.map(([what]) => what).join(', ')}`, parts.map(([, fix]) => fix).join('; '))),
    ...(capabilities.streamsMissing === undefined ? [] : warn(`no streams: ${capabilities.streamsMissing}`, ''))
  ]
}

/** Jobs with many files begin later where each gets a copy of them. */
async function whyCopied(dataDir: string): Promise<string> {
  const { mountProblem } = await import('../../machine/privileged/mounts/attach.ts')
  // Before the first start there is no data folder.
  const problem = await mountProblem('overlay', commandsPath(dataDir)).catch(() => undefined)
  return problem === undefined ? '' : `; each job copies its files, because overlayfs is unavailable (${problem})`
}

export const python = checkOf('python-environment', 'Python with Ray', 'provider', async ({ config }) => {
  const found = await environmentOfNode(config)
  if (found !== undefined && !isCurrent(found))
    return warn(
      `the packages installed with Ray do not match this version of Swarm, so jobs start more slowly`,
      TYPED.setup
    )
  const other = found === undefined || config.python !== undefined ? undefined : otherPythonWarning(found)
  if (other !== undefined) return warn(other, TYPED.setup)
  if (found !== undefined) return fine(`Ray ${found.rayVersion}, Python ${found.pythonVersion} in ${found.path}`)
  try {
    const { version } = await findPython(config.python)
    return fail(`Ray ${RAY_VERSION} is not installed yet (Python ${version} was found for it)`, TYPED.setup)
  } catch (error) {
    if (error instanceof EnvironmentError) return fail(error.message, TYPED.setup)
    throw error
  }
})

export const gpus = checkOf('gpus', 'GPUs', 'provider', async ({ config, status }) => {
  const { detectGpus } = await import('../../machine/gpu/detect.ts')
  const { gpusWith, visibleGpus } = await import('../../machine/gpu/visible.ts')
  const { problems, remarks, ...all } = await detectGpus()
  const visible = visibleGpus(all, process.env)
  const gpus = gpusWith(visible.units, all)
  const claimed = config.claimGpus === '' ? '' : `; ${config.claimGpus} claimed for tests`
  const names = `${gpus.length}: ${gpus.map(({ name }) => name).join(', ')}${claimed}`
  const others = remarks.map((remark) => `; ${remark}`).join('')
  const found = gpus.length === 0 ? `none; the CPU is offered${claimed}${others}` : names
  return [
    ...(gpus.length > 0 || problems.length === 0 ? fine(found) : []),
    ...problems.flatMap((problem) => warn(problem, "nvidia-smi   (shows the driver's status)")),
    ...visible.problems.flatMap((problem) => warn(problem, 'correct or unset the variable, then restart the node')),
    // A GPU that its owner uses needs no repair.
    ...(status?.provider.settings.withheld ?? [])
      .filter(({ ownUse }) => ownUse === undefined)
      .flatMap(({ model, reason }) =>
        warn(`${model} is not offered: ${reason}`, `${TYPED.swarm} provider set --offer   (tests it again)`)
      )
  ]
})

export const internet = checkOf('egress', 'internet for jobs', 'provider', async ({ config, status }) => {
  const weaker = await weakerSandbox(config)
  if (weaker?.isolation.hasOwnNetwork === false)
    return fine("all jobs reach the internet, the local network and this machine's ports, whatever --egress says")
  // A flag of the running node may have switched it on.
  const isOffered = status?.provider.settings.egress === 'internet'
  const isBlocked = status?.warnings.some((text) => text.startsWith('jobs cannot reach the internet')) === true
  if (config.egress === 'none' && !isOffered && !isBlocked)
    return fine('none; jobs reach only each other (--egress internet allows internet access)')
  if (weaker !== undefined)
    return warn(
      "jobs that request it also reach the local network and this machine's ports",
      'to prevent that, start with --egress none'
    )
  if (process.getuid?.() !== 0)
    return warn('jobs may reach the internet; only root can check whether that works', asRoot('doctor'))
  const { canCountConnections } = await import('../../machine/privileged/egress/egress.ts')
  const { EgressCheck } = await import('../../machine/privileged/egress/check.ts')
  const problem = await new EgressCheck().problem()
  // No error, since the machine still hosts all other jobs.
  if (problem !== undefined)
    return warn(
      `only jobs without --egress run here: ${problem.cause}`,
      problem.fix || 'fix this, or start with --egress none'
    )
  if (await canCountConnections()) return fine('jobs that request it reach public addresses through the default route')
  return warn('jobs may reach the internet, but their open connections cannot be limited', 'modprobe nft_connlimit')
})
