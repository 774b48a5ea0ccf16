/** Installs and removes what a provider needs: the system's programs, and the managed Python environment with Ray. */
import { existsSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import { join } from 'node:path'
import { removeCopies } from '../../core/code/copies.ts'
import { defaultDataDir, stateDir } from '../../core/config/paths.ts'
import { readLists, saveLists } from '../../jobs/people/lists-file.ts'
import { ensureEnvironment, otherPythonWarning } from '../../lease/environment/environment.ts'
import type { PythonEnvironment } from '../../lease/environment/python.ts'
import { EnvironmentError } from '../../lease/environment/errors.ts'
import { installSshPackage } from '../../lease/environment/install.ts'
import { makeFolder } from '../../core/disk/folder.ts'
import { TYPED } from '../../core/installation.ts'
import { say, SetupError } from './progress.mjs'
import { installSystem, removeSystem } from './system.ts'
import type { Config } from '../../core/config/index.ts'
import { USE_LOCAL_DISK } from '../../core/disk/shared-folder.ts'
import { canWriteOrCreate } from '../../core/disk/unwritable.ts'
import { takeOwnership } from '../../core/store/ownership.ts'
import { commandsPath } from '../../core/config/root-settings.ts'
import { excludeConfinedNode } from './confinement.ts'

/** The result of a set-up. */
export interface SetUp {
  /** The Debian packages that this set-up installed. */
  installed: string[]
  python: PythonEnvironment
}

/** The result of a removal. `staying` are Debian packages that another one needs. */
export interface Removed {
  paths: string[]
  packages: string[]
  staying: string[]
}

/** Lists the Debian packages that Swarm installed. Only these are removed again. */
const noteFile = (): string => commandsPath(defaultDataDir(), 'setup.json')

/** @throws PeopleError if the file is damaged: without it, nobody would know what to remove */
const installedPackages = (): string[] => readLists(noteFile(), { packages: [] as string[] }).packages

/**
 * Installs what is missing. Progress goes to stderr.
 * @throws SetupError with every part that could not be installed, and what to type for it
 */
export async function setUp({
  python,
  condaMirror,
  sandbox = 'full',
  dataDir: ownDir = defaultDataDir()
}: Partial<Pick<Config, 'python' | 'condaMirror' | 'sandbox' | 'dataDir'>> = {}): Promise<SetUp> {
  if (process.platform !== 'linux')
    throw new SetupError(`only Linux can host jobs: this machine can request jobs (\`${TYPED.start}\`, \`swarm run\`)`)
  // A node also finds the environment in its own data directory.
  const dataDir = [defaultDataDir(), ownDir].find(canWriteOrCreate)
  if (dataDir === undefined) throw new SetupError(`${ownDir} cannot be written: ${USE_LOCAL_DISK}`)
  if (dataDir !== defaultDataDir()) takeOwnership(dataDir, 'environments')
  const problems: string[] = []
  const note = (error: unknown): undefined => {
    if (!(error instanceof SetupError) && !(error instanceof EnvironmentError)) throw error
    problems.push(error.message)
  }
  const installed = (await installSystem(sandbox === 'full' && process.getuid?.() === 0).catch(note)) ?? []
  if (installed.length > 0) {
    await makeFolder(defaultDataDir(), 0o700)
    const packages = [...new Set([...installedPackages(), ...installed])]
    saveLists(noteFile(), { packages })
  }
  const onProgress = (line: string): void => say(`  ${line}`)
  const environment = await ensureEnvironment({ dataDir, python, condaMirror, onProgress }).catch(note)
  if (environment === undefined || problems.length > 0) throw new SetupError(problems.join('\n\n'))
  const warning = python === undefined ? otherPythonWarning(environment) : undefined
  if (warning !== undefined)
    say(`Warning: ${warning}. To use a mirror of conda-forge: SWARM_CONDA_MIRROR=URL ${TYPED.setup}`)
  await installSshPackage(environment, onProgress).catch((error: unknown) => {
    if (!(error instanceof EnvironmentError)) throw error
    // Everything else works without it, and a mirror of packages may lack it.
    say(`  jobs here cannot be reached with ssh: ${error.message}`)
  })
  return { installed, python: environment }
}

/** Removes what `setUp` installed, and the environments of jobs, which need it. */
export async function removeSetUp(): Promise<Removed> {
  await excludeConfinedNode(defaultDataDir())
  const packages = installedPackages()
  if (packages.length > 0 && process.getuid?.() !== 0)
    throw new SetupError(`${packages.join(', ')} were installed by swarm setup, and only root can remove them`)
  const staying = await removeSystem(packages)
  const environments = join(defaultDataDir(), 'environments')
  const paths = existsSync(environments) ? [environments] : []
  await rm(environments, { recursive: true, force: true })
  await rm(noteFile(), { force: true })
  await removeCopies(join(stateDir(), 'running'), () => true)
  return { paths, packages: packages.filter((name) => !staying.includes(name)), staying }
}
