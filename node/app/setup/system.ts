/** Detects, installs and removes the system packages that a provider needs. */
import { spawnSync } from 'node:child_process'
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { findTool } from '../../machine/privileged/host/command.ts'
import { findCompiler } from '../../machine/privileged/shared-network/build.ts'
import { PackagesLockedError, runPackageManager } from './package-manager.ts'
import { say, SetupError, step } from './progress.mjs'

/** On Debian, `python3 -m venv` needs an extra package, so this checks that the modules can be imported. */
function hasVenv(): boolean {
  return spawnSync('python3', ['-c', 'import venv, ensurepip'], { stdio: 'ignore' }).status === 0
}

/** Whether `Python.h` is installed. Triton needs it to compile C extensions in jobs. */
function hasPythonHeaders(): boolean {
  const program =
    "import os, sys, sysconfig; sys.exit(not os.path.exists(sysconfig.get_paths()['include'] + '/Python.h'))"
  return spawnSync('python3', ['-c', program], { stdio: 'ignore' }).status === 0
}

const COMPILING = 'torch.compile, Triton or vLLM'

/**
 * The programs that a provider needs, by Debian package name. Those with `onlyFor` are needed only by such jobs.
 */
const REQUIRED_PACKAGES: ReadonlyArray<{ name: string; isPresent: () => boolean; onlyFor?: string }> = [
  { name: 'python3-venv', isPresent: hasVenv },
  { name: 'wireguard-tools', isPresent: () => findTool('wg') !== undefined },
  { name: 'wireguard-go', isPresent: () => findTool('wireguard-go') !== undefined },
  { name: 'bubblewrap', isPresent: () => findTool('bwrap') !== undefined },
  { name: 'nftables', isPresent: () => findTool('nft') !== undefined },
  { name: 'iproute2', isPresent: () => findTool('ip') !== undefined },
  { name: 'g++', isPresent: () => findTool('g++') !== undefined, onlyFor: COMPILING },
  { name: 'python3-dev', isPresent: hasPythonHeaders, onlyFor: COMPILING }
]

/** What even the process sandbox needs in a clone, which has to compile its network library. */
const BASIC_PACKAGES: typeof REQUIRED_PACKAGES = [
  { name: 'python3-venv', isPresent: hasVenv },
  { name: 'gcc', isPresent: () => findCompiler() !== undefined },
  { name: 'libc6-dev', isPresent: () => distroFamily() !== 'debian' || existsSync('/usr/include/stdio.h') }
]

const missingBasics = (): string[] => BASIC_PACKAGES.filter(({ isPresent }) => !isPresent()).map(({ name }) => name)
const canInstall = (): boolean => distroFamily() === 'debian' && process.getuid?.() === 0

/** Installs the basic packages if this process can, and returns their names. A provider may work without them. */
export async function installBasicPackages(): Promise<string[]> {
  const missing = canInstall() ? missingBasics() : []
  if (missing.length > 0) await aptInstall(missing)
  return missing
}

/** Names all missing basic packages at once, so that a user has to ask an administrator only once. */
export function basicPackagesAdvice(): string | undefined {
  const missing = missingBasics()
  if (missing.length === 0) return undefined
  return `this machine cannot host jobs without ${missing.join(', ')}; as an administrator, ${installAdvice(missing)}`
}

type DistroFamily = 'debian' | 'fedora' | 'arch'

/** The install command of each distro family, and the package names that differ from Debian's. */
const INSTALLERS: Record<DistroFamily, { command: string; rename: Record<string, string> }> = {
  debian: { command: 'apt-get install -y --no-install-recommends', rename: {} },
  fedora: {
    command: 'dnf install -y',
    rename: {
      'python3-venv': 'python3',
      iproute2: 'iproute',
      'wireguard-go': '',
      'g++': 'gcc-c++',
      'python3-dev': 'python3-devel'
    }
  },
  arch: {
    command: 'pacman -S --needed',
    rename: {
      'python3-venv': 'python',
      'wireguard-go': '',
      'g++': 'gcc',
      'python3-dev': 'python'
    }
  }
}

function distroFamily(): DistroFamily | undefined {
  let text = ''
  try {
    text = readFileSync('/etc/os-release', 'utf8')
  } catch {
    return undefined
  }
  const distroIds = [...text.matchAll(/^ID(?:_LIKE)?=(.*)$/gm)].flatMap(
    ([, value]) => value?.replaceAll('"', '').split(' ') ?? []
  )
  if (distroIds.some((id) => id === 'debian' || id === 'ubuntu')) return 'debian'
  if (distroIds.some((id) => id === 'fedora' || id === 'rhel')) return 'fedora'
  return distroIds.includes('arch') ? 'arch' : undefined
}

/** Says which command installs the missing programs, or which packages to look for on an unknown system. */
function installAdvice(missing: readonly string[]): string {
  const kind = distroFamily()
  if (kind === undefined)
    return `install your system's packages for ${missing.join(', ')}, then run the same command again`
  const { command, rename } = INSTALLERS[kind]
  const names = [...new Set(missing.map((name) => rename[name] ?? name))].filter((name) => name !== '').join(' ')
  const sudo = process.getuid?.() === 0 ? '' : 'sudo '
  const update = kind === 'debian' ? `${sudo}apt-get update && ` : ''
  return `run this, then repeat the command:\n\n  ${update}${sudo}${command} ${names}\n`
}

/** Skips recommended packages, because wireguard-tools would otherwise pull in a kernel. */
async function aptInstall(missing: readonly string[]): Promise<void> {
  say('  installing system packages: up to 350 MB with their dependencies; `swarm setup --remove` removes them')
  const update = (): Promise<void> => step('apt-get update', () => runPackageManager('apt-get', ['update']))
  const install = (): Promise<void> =>
    step(`apt-get install ${missing.join(' ')}`, () =>
      runPackageManager('apt-get', ['install', '-y', '--no-install-recommends', ...missing])
    )
  const hasPackageLists = readdirSync('/var/lib/apt/lists').some((name) => name.includes('_Packages'))
  if (!hasPackageLists) await update()
  try {
    await install()
  } catch (error) {
    if (!hasPackageLists || error instanceof PackagesLockedError) throw error
    await update()
    await install()
  }
}

/**
 * Installs the missing programs. Works only as root on Debian and its derivatives.
 * @param isRequired whether jobs will run in the full sandbox. The other sandboxes work without these programs.
 * @returns the Debian packages that were installed
 * @throws SetupError with the command to run manually, if this process cannot install them
 */
export async function installSystem(isRequired: boolean): Promise<string[]> {
  const missingPackages = REQUIRED_PACKAGES.filter(({ isPresent }) => !isPresent())
  const missing = missingPackages.map(({ name }) => name)
  if (missing.length === 0) return []
  try {
    if (!canInstall()) throw new SetupError(`missing packages: ${missing.join(', ')}; ${installAdvice(missing)}`)
    await aptInstall(missing)
    return missing
  } catch (error) {
    if (!(error instanceof SetupError)) throw error
    const uses = new Set(missingPackages.map(({ onlyFor }) => onlyFor))
    if (!uses.has(undefined))
      say(`Jobs with ${[...uses].join(', or with ')} cannot run on this machine. ${error.message}`)
    else if (isRequired)
      throw new SetupError(`${error.message}\nTo do without the full sandbox, set SWARM_SANDBOX=auto.`)
    else
      say(
        `Continuing without ${missing.join(', ')}, which cannot be installed here; \`swarm doctor\` says what they add.`
      )
    return []
  }
}

/**
 * Removes packages that `installSystem` installed. Uses dpkg, which refuses to remove a dependency of another package.
 * apt-get would remove the dependent package too.
 * @returns the packages that are still needed
 */
export async function removeSystem(packages: readonly string[]): Promise<string[]> {
  const stillNeeded: string[] = []
  for (const name of packages) {
    const removed = await step(`dpkg --remove ${name}`, () => runPackageManager('dpkg', ['--remove', name])).then(
      () => true,
      (error: unknown) => {
        if (error instanceof PackagesLockedError) throw error
        return false
      }
    )
    if (!removed) stillNeeded.push(name)
  }
  return stillNeeded
}
