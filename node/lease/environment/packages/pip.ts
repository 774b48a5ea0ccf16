/**
 * Runs uv or pip for a job. They run unprivileged in their own folder, use the host's package index, and install only
 * wheels.
 */
import { randomBytes } from 'node:crypto'
import { addAbortListener } from 'node:events'
import { mkdir, rm, writeFile } from 'node:fs/promises'
import { createInterface } from 'node:readline'
import { join } from 'node:path'
import { hasAbility } from '../../../machine/privileged/abilities.ts'
import type { Privileged } from '../../../machine/privileged/verbs.ts'
import type { PythonEnvironment } from '../python.ts'
import { LayerError, LayerErrorCode } from '../errors.ts'
import type { PipSettings } from './pip-settings.ts'
import { uvEnvironment } from './uv.ts'
import { readAllocation } from '../../../machine/gpu/allocation.ts'

/** Memory for pip and its files. With the pip of Debian 12, torch's wheel of 900 MB needs about 2 GiB. */
const MEMORY_MIB = 4096
const MAX_PIDS = 1024
/** Byte-compiling on all cores needs shared memory for its locks. */
const SHM_MIB = 1
/** How much of pip's output is kept to explain a failure. */
const MAX_OUTPUT_CHARS = 256 * 1024

/** What every run of pip needs. */
export interface PipHost {
  privileged: Pick<Privileged, 'level' | 'build' | 'destroy'>
  environment: PythonEnvironment
  /** Host paths that pip has to see, such as the managed environment. */
  readOnly: string[]
  settings: () => Promise<PipSettings>
}

/** A run of pip. */
export interface PipRun {
  /** The run's working folder. The script and pip's `find-links` refer to it as `$BUILD`. */
  folder: string
  /** A shell script. `$0` is the environment's Python. */
  script: string
  /** Files to put into the folder, by name. */
  files?: Record<string, string>
  signal: AbortSignal
  onLine?: (line: string) => void
  /** Default: all cores. */
  cpus?: number
}

/** The result of a run. */
export interface PipResult {
  code: number | null
  output: string
}

/** The shell command that runs pip non-interactively in a script. */
export const PIP = '"$0" -I -m pip --no-input --disable-pip-version-check --no-cache-dir'

/**
 * Runs uv or pip to completion.
 * @throws LayerError failed if it ran out of memory, or the signal's reason
 */
export async function runPip(host: PipHost, run: PipRun): Promise<PipResult> {
  const { folder, script, files = {}, signal, onLine, cpus = readAllocation().cores } = run
  const { privileged, environment } = host
  const settings = await host.settings()
  signal.throwIfAborted()
  for (const [name, text] of Object.entries(files)) await writeFile(join(folder, name), text, { mode: 0o644 })
  const name = randomBytes(5).toString('hex')
  // The path of `folder` as seen in the sandbox. A sandbox without a mount namespace (`copies`) has its own path
  // prefix.
  const sandboxDir = `${hasAbility(privileged, 'copies') ? privileged.sandboxRoot(name) : ''}/build`
  const links = settings.env['PIP_FIND_LINKS']?.replaceAll('$BUILD', sandboxDir)
  const env = { ...settings.env, ...(links === undefined ? {} : { PIP_FIND_LINKS: links }) }
  try {
    // Each run has its own user, which cannot write to the files that an earlier run left in the folder.
    const child = await privileged.build({
      name,
      limits: { memoryMib: MEMORY_MIB, cpus, pids: MAX_PIDS, shmMib: SHM_MIB, tmpMib: 0 },
      readOnly: [...host.readOnly, ...settings.readOnly],
      folder,
      argv: [
        '/bin/sh',
        '-c',
        `exec 2>&1; umask 022; export TMPDIR="$(mktemp -d $BUILD/tmp.XXXXXX)"; export UV_CACHE_DIR="$TMPDIR/uv"; ${script}`,
        environment.python
      ],
      env: { ...env, ...uvEnvironment(env), ...basicEnvironment(environment), HOME: sandboxDir, BUILD: sandboxDir },
      logFile: join(folder, 'build.log')
    })
    using _ = addAbortListener(signal, () => child.kill('SIGKILL'))
    child.stdin.end()
    const output = await collectOutput(child.stdout as NodeJS.ReadableStream, onLine)
    const { code, oomKilled } = await child.exited
    signal.throwIfAborted()
    if (oomKilled)
      throw new LayerError(LayerErrorCode.failed, `the installation ran out of memory: limit ${MEMORY_MIB} MiB`)
    return { code, output }
  } finally {
    await privileged.destroy(name)
  }
}

function basicEnvironment(environment: PythonEnvironment): Record<string, string> {
  return {
    LANG: 'C.UTF-8',
    PATH: `${environment.path}/bin:/usr/bin:/bin`,
    PYTHONUNBUFFERED: '1',
    // The variables already contain the settings from pip's config files.
    PIP_CONFIG_FILE: '/dev/null'
  }
}

async function collectOutput(
  stream: NodeJS.ReadableStream,
  onLine: (line: string) => void = () => {}
): Promise<string> {
  let output = ''
  for await (const line of createInterface({ input: stream })) {
    output = `${output}${line}\n`.slice(-MAX_OUTPUT_CHARS)
    onLine(line)
  }
  return output
}

/** Runs `work` with a private folder that is removed afterwards. */
export async function withFolder<T>(folder: string, work: () => Promise<T>): Promise<T> {
  await mkdir(folder, { recursive: true, mode: 0o700 })
  try {
    return await work()
  } finally {
    await rm(folder, { recursive: true, force: true })
  }
}

/** Turns a line of uv or pip output into a progress message. Returns undefined for irrelevant lines. */
export function buildPhase(line: string): string | undefined {
  const [, collected] = /^Collecting ((?:ray|numpy)\S*)/.exec(line) ?? []
  if (collected !== undefined) return `resolving ${collected}`
  const [, wheel = '', wheelSize = ''] = /^\s*(?:Downloading|Processing) (\S+\.whl)(?: \(([^)]+)\))?$/.exec(line) ?? []
  if (wheel !== '') {
    const [name = '', version = ''] = (wheel.split('/').at(-1) ?? '').split('-')
    return wheelSize === '' ? `unpacking ${name} ${version}` : `downloading ${name} ${version} (${wheelSize})`
  }
  // uv reports only packages that are larger than a megabyte.
  const [, name = '', size = ''] = /^\s*Downloading (\S+) \(([\d.]+)MiB\)$/.exec(line) ?? []
  if (name !== '') return `downloading ${name} (${size} MiB)`
  const [, unpacked] = /^\s*Downloaded (\S+)$/.exec(line) ?? []
  if (unpacked !== undefined) return `unpacked ${unpacked}`
  const installing = /^Installing collected packages: (.*)/.exec(line)
  return installing === null ? undefined : `installing ${installing[1]?.split(',').length} packages`
}
