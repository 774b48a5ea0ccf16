/** Installs and removes what a provider needs: system packages, and the managed Python environment with Ray. */
import { existsSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import { join } from 'node:path'
import { removeCopies } from '../../core/code/copies.ts'
import { defaultDataDir, stateDir } from '../../core/config/paths.ts'
import {
  ensureEnvironment,
  findEnvironment,
  isCurrent,
  otherPythonWarning
} from '../../lease/environment/environment.ts'
import { findPython, type PythonEnvironment } from '../../lease/environment/python.ts'
import { EnvironmentError } from '../../lease/environment/errors.ts'
import { installSshPackage } from '../../lease/environment/install.ts'
import { MIN_RATTLER_PYTHON_MINOR } from '../../lease/environment/standalone.ts'
import { makeFolder } from '../../core/disk/folder.ts'
import { SUGGESTED_COMMANDS } from '../../core/installation.ts'
import { say, SetupError } from './progress.mjs'
import { basicPackagesAdvice, installBasicPackages, installSystem, removeSystem } from './system.ts'
import type { Config } from '../../core/config/index.ts'
import { USE_LOCAL_DISK } from '../../core/disk/shared-folder.ts'
import { canWriteOrCreate } from '../../core/disk/unwritable.ts'
import { takeOwnership } from '../../core/store/ownership.ts'
import { cliFilePath } from '../../core/config/root-settings.ts'
import { excludeConfinedNode } from './confinement.ts'
import { writeState, readState } from '../../core/state/state-files.ts'

/** The result of a set-up. */
export interface SetUp {
  /** The Debian packages that this set-up installed. */
  installed: string[]
  python: PythonEnvironment
}

/**
 * The result of a removal. `staying` lists the Debian packages that were kept because another package depends on them.
 */
export interface SetupRemoval {
  paths: string[]
  packages: string[]
  staying: string[]
}

/** The file that lists the Debian packages Swarm installed. Only these are ever removed. */
const setupRecordFile = (): string => cliFilePath(defaultDataDir(), 'setup.json')

/** Throws if the file is corrupt, since it is the only record of what to remove */
const installedPackages = (): string[] => readState<{ packages: string[] }>(setupRecordFile())?.packages ?? []

/**
 * Installs what is missing. Progress goes to stderr.
 * @param systemPackages `basic` leaves out those that only the stronger sandboxes or some jobs need
 * @throws SetupError that lists each part that could not be installed, with the command to install it
 */
export async function setUp(
  {
    python,
    condaMirror,
    sandbox = 'full',
    dataDir: nodeDataDir = defaultDataDir()
  }: Partial<Pick<Config, 'python' | 'condaMirror' | 'sandbox' | 'dataDir'>> = {},
  systemPackages: 'all' | 'basic' = 'all'
): Promise<SetUp> {
  if (process.platform !== 'linux')
    throw new SetupError(
      `only Linux can host jobs: this machine can request jobs (\`${SUGGESTED_COMMANDS.start}\`, \`swarm run\`)`
    )
  // Prefer the default data directory. A node also looks for the environment in its own.
  const dataDir = [defaultDataDir(), nodeDataDir].find(canWriteOrCreate)
  if (dataDir === undefined) throw new SetupError(`${nodeDataDir} cannot be written: ${USE_LOCAL_DISK}`)
  if (dataDir !== defaultDataDir()) takeOwnership(dataDir, 'environments')
  const problems: string[] = []
  const recordProblem = (error: unknown): undefined => {
    if (!(error instanceof SetupError) && !(error instanceof EnvironmentError)) throw error
    problems.push(error.message)
  }
  const installation =
    systemPackages === 'basic' ? installBasicPackages() : installSystem(sandbox === 'full' && process.getuid?.() === 0)
  const installed = (await installation.catch(recordProblem)) ?? []
  if (installed.length > 0) {
    await makeFolder(defaultDataDir(), 0o700)
    const packages = [...new Set([...installedPackages(), ...installed])]
    writeState(setupRecordFile(), { packages })
  }
  const onProgress = (line: string): void => say(`  ${line}`)
  const existing = await findEnvironment({ dataDir, python })
  if (existing === undefined && python === undefined && systemPackages === 'basic') {
    // Even the download of another Python needs one with venv.
    const advice = await findPython(undefined, MIN_RATTLER_PYTHON_MINOR).then(() => undefined, basicPackagesAdvice)
    if (advice !== undefined) throw new SetupError([...problems, advice].join('\n\n'))
  }
  if (existing === undefined || !isCurrent(existing))
    onProgress(`installing Ray and its Python packages: about 500 MB in ${join(dataDir, 'environments')}`)
  const environment = await ensureEnvironment({ dataDir, python, condaMirror, onProgress }).catch(recordProblem)
  if (environment === undefined || problems.length > 0) throw new SetupError(problems.join('\n\n'))
  const warning = python === undefined ? otherPythonWarning(environment) : undefined
  if (warning !== undefined)
    say(`Warning: ${warning}. To use a mirror of conda-forge: SWARM_CONDA_MIRROR=URL ${SUGGESTED_COMMANDS.setup}`)
  await installSshPackage(environment, onProgress).catch((error: unknown) => {
    if (!(error instanceof EnvironmentError)) throw error
    // Not fatal: everything else works without the ssh package, and a package mirror may lack it.
    say(`  jobs here cannot be reached with ssh: ${error.message}`)
  })
  return { installed, python: environment }
}

/** Removes what `setUp` installed, and the job environments that depend on it. */
export async function removeSetUp(): Promise<SetupRemoval> {
  await excludeConfinedNode(defaultDataDir())
  const packages = installedPackages()
  if (packages.length > 0 && process.getuid?.() !== 0)
    throw new SetupError(`${packages.join(', ')} were installed by swarm setup, and only root can remove them`)
  const staying = await removeSystem(packages)
  const environments = join(defaultDataDir(), 'environments')
  const paths = existsSync(environments) ? [environments] : []
  await rm(environments, { recursive: true, force: true })
  await rm(setupRecordFile(), { force: true })
  await removeCopies(join(stateDir(), 'running'), () => true)
  return { paths, packages: packages.filter((name) => !staying.includes(name)), staying }
}
