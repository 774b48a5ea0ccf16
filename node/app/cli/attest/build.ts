/**
 * `swarm attest build`: builds a locked provider image (a bootable system with no login), and prints the TPM
 * measurements that requesters use to attest it.
 */
import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { asRoot, INSTALLED_IN, IS_PACKAGE } from '../../../core/installation.ts'
import { BUILD_TOOLS, DEBIAN_MIRROR, makeImage } from '../../../jobs/attestation/image/builder.ts'
import { findTool } from '../../../machine/privileged/host/command.ts'
import type { Invocation } from '../../command/command.ts'
import { CliError, UsageError } from '../../command/errors.ts'
import { ExitCode } from '../../command/exit-codes.ts'
import { shellWord } from '../../format/text.ts'
import { quietly, step } from '../../setup/progress.mjs'
import { printJson } from '../../terminal/output.ts'

const STEP_DEADLINE_MS = 60 * 60_000

export interface BuildFlags {
  package?: string
  mirror?: string
  nvidia?: string[]
}

export async function buildImage({ args, flags, output }: Invocation<BuildFlags>): Promise<void> {
  const folder = resolve(args[0] ?? '')
  const { mirror = DEBIAN_MIRROR, nvidia: drivers = [] } = flags
  checkInput(folder, flags)
  checkMachine(folder)
  mkdirSync(folder, { recursive: true })
  const tempDir = mkdtempSync(join(tmpdir(), 'swarm-package-'))
  // Handle signals so that an interrupted build still removes its gigabytes of files. Steps are killed with SIGKILL,
  // because unshare ignores SIGTERM.
  const interrupt = new AbortController()
  const abort = (): void => interrupt.abort()
  process.on('SIGINT', abort).on('SIGTERM', abort).on('SIGHUP', abort)
  const limits = { signal: interrupt.signal, timeout: STEP_DEADLINE_MS, killSignal: 'SIGKILL' } as const
  try {
    const built = await makeImage({
      folder,
      file: flags.package ?? (await packInstallation(tempDir)),
      mirror,
      drivers,
      run: (title, commandArgs, options) =>
        step(title, () => quietly('unshare', commandArgs, { ...options, ...limits }))
    })
    if (output.json) return printJson(output, built)
    const { pcr4, pcr4WithoutAction = [], pcr11 } = built.measurements
    output.out.line(`disk    ${built.disk}`)
    output.out.line(`image   ${built.image}`)
    output.out.line(`PCR 4   ${[...pcr4, ...pcr4WithoutAction].join('\n     or ')}`)
    output.out.line(`PCR 11  ${pcr11}`)
    output.err.line(`a requester accepts it with: swarm attest add-image NAME ${shellWord(built.image)}`)
  } catch (error) {
    if (!interrupt.signal.aborted) throw error
    throw new CliError(ExitCode.stopped, 'ERR_BUILD_INTERRUPTED', 'the build was interrupted, and has left no files')
  } finally {
    process.off('SIGINT', abort).off('SIGTERM', abort).off('SIGHUP', abort)
    rmSync(tempDir, { recursive: true, force: true })
  }
}

function checkInput(folder: string, { package: file, mirror, nvidia = [] }: BuildFlags): void {
  if (existsSync(folder) && (!statSync(folder).isDirectory() || readdirSync(folder).length > 0))
    throw new UsageError(`${folder} is not an empty directory`, 'name a new directory')
  if (mirror !== undefined && !/^https?:\/\/[!-~]+$/.test(mirror))
    throw new UsageError('--mirror needs the URL of a Debian archive', `--mirror ${DEBIAN_MIRROR}`)
  if (file === undefined && !IS_PACKAGE)
    throw new UsageError('a clone needs --package FILE', '`npm pack` creates the file')
  for (const path of file === undefined ? nvidia : [file, ...nvidia])
    if (statSync(path, { throwIfNoEntry: false })?.isFile() !== true)
      throw new UsageError(
        `there is no file ${path}`,
        '--package takes the .tgz of `npm pack`, and --nvidia .deb files'
      )
}

function checkMachine(folder: string): void {
  if (process.platform !== 'linux' || process.arch !== 'x64')
    throw new UsageError('an image can only be built on Linux on x86-64', 'build it on such a machine with Debian')
  if (process.getuid?.() !== 0)
    throw new UsageError('building an image needs root', asRoot(`attest build ${shellWord(folder)}`))
  const missing = Object.entries(BUILD_TOOLS).filter(([program]) => findTool(program) === undefined)
  if (missing.length > 0)
    throw new UsageError(
      `programs are missing: ${missing.map(([program]) => program).join(', ')}`,
      `sudo apt-get install ${missing.map(([, name]) => name).join(' ')}`
    )
}

/** Repacks the running installation as an npm tarball, without the files that npm and Node added. */
async function packInstallation(folder: string): Promise<string> {
  const file = join(folder, 'swarm.tgz')
  const excludes = ['.cache', '.bin', 'node-linux-*'].map((name) => `--exclude=./node_modules/${name}`)
  await quietly('tar', [
    '-czf',
    file,
    '-C',
    INSTALLED_IN,
    ...excludes,
    '--hard-dereference',
    '--transform=s,^\\.,package,S',
    '.'
  ])
  return file
}
