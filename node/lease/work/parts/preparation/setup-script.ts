/** Runs a job's setup script on this member, or restores its cached result. */
import { addAbortListener } from 'node:events'
import { appendFile } from 'node:fs/promises'
import { type SetupResults, setupKey } from '../../../environment/layers/setup-results.ts'
import type { DriverExit, DriverOptions } from '../../../runtime/driver.ts'
import { Feature } from '../../../../../protocol/fit/features.ts'
import { recorderSpec, SetupRecorder } from '../../../runtime/setup-recorder.ts'
import { indexVariables } from '../../../sandbox/index-variables.ts'
import { SandboxPaths } from '../../../sandbox/spec.ts'
import type { LeaseContext } from '../context.ts'
import type { LeaseParts, LeaseWorkOptions } from '../parts.ts'
import type { Setup } from '../../private-fields.ts'
import { restoreSnapshot } from './build-cache.ts'
import { buildInputs, hostSystemVersion, PER_JOB_VARIABLES } from './build-inputs.ts'
import { TEMPORARY_FOLDER } from '../../../../machine/privileged/names.ts'
import type { LeaseLocalPaths } from './local-paths.ts'
import { startDir, subdirOf } from '../../../sandbox/start-dir.ts'

/**
 * The script's `$TMPDIR`, where pip and uv unpack. It is on disk, since /tmp is limited to a small share of the job's
 * memory.
 */
const SCRATCH_DIR = `${SandboxPaths.ray}/.setup-tmp`
/**
 * Runs the script with bash, or with sh since many images have no bash. Then symlinks the script's temporary files into
 * the program's `$TMPDIR`.
 */
const shellScript = (root: string): string => `mkdir -p ${root}${SCRATCH_DIR}
if command -v bash >/dev/null; then bash -e -o pipefail -c "$1" setup; else /bin/sh -ec "$1" setup; fi || exit
for path in ${root}${SCRATCH_DIR}/* ${root}${SCRATCH_DIR}/.[!.]*; do
  [ ! -e "$path" ] || [ -e "${root}${TEMPORARY_FOLDER}/\${path##*/}" ] || ln -s "$path" ${root}${TEMPORARY_FOLDER}/
done`
/**
 * The job API routes whose responses are covered by the cache key, and the autoscaler's. If the script uses any other,
 * its result is not cached.
 */
const COVERED_ROUTES = ['/pypi', '/data', '/scaling']

export interface SetupFailure extends Pick<DriverExit, 'code' | 'summary' | 'lastLines' | 'oomKilled'> {
  /** Set if the script succeeded, but a strict job then differs from its project. */
  differences?: string[] | undefined
}

export interface SetupScriptOptions
  extends Pick<LeaseContext, 'self' | 'requester' | 'name' | 'root' | 'info' | 'effect' | 'signal' | 'emit'>,
    Pick<LeaseWorkOptions, 'ray' | 'privileged' | 'layers'>,
    Pick<LeaseParts, 'program' | 'network' | 'jobApi'> {
  localPaths: Pick<LeaseLocalPaths, 'mounted'>
  /** Resolves with the lock file of the job's Python environment. */
  lock: () => Promise<string>
  /** Whether the requester has opened a shell here. */
  wasEntered: () => boolean
  logFile: string
}

export class SetupScript {
  readonly #setup: Setup
  readonly #options: SetupScriptOptions

  constructor(setup: Setup, options: SetupScriptOptions) {
    this.#setup = setup
    this.#options = options
  }

  /** Resolves with the script's failure, if any. Rejects on a host problem, or if the lease stops. */
  async run(): Promise<SetupFailure | undefined> {
    const { privileged, name, root, signal, jobApi, localPaths, emit } = this.#options
    using recorder = new SetupRecorder(await privileged.exec(name, recorderSpec(root)))
    using _ = addAbortListener(signal, () => recorder[Symbol.dispose]())
    const command = await this.#command()
    const subdir = subdirOf(command.env)
    const { digest, missing } = await recorder.begin({ ...this.#setup, subdir, localPaths: localPaths.mounted })
    if (missing.length > 0) {
      const summary = `no uploaded file matches --setup-inputs ${missing.join(', ')}; check the path and .gitignore`
      return { code: 1, summary, lastLines: [], oomKilled: false }
    }
    const cache = this.#cache()
    const key = await this.#key(command, digest)
    const isReused = typeof cache !== 'string' && (await restoreSnapshot(recorder, cache, key))
    await this.#log(
      isReused ? 'reusing the result of the setup script, whose inputs are unchanged' : 'running the setup script'
    )
    jobApi.own.usedRoutes.clear()
    const exit = isReused ? undefined : await this.#execute(command)
    if (exit !== undefined && exit.code !== 0) return exit
    if ((await recorder.finish()) > 0)
      await this.#log('files that setup wrote to /work are not returned, unless the program changes them')
    if (!isReused) {
      const problem = typeof cache === 'string' ? cache : await this.#cacheResult(recorder, cache, key)
      await this.#log(
        `setup is done; its result is ${problem === undefined ? 'kept for reuse' : `not kept: ${problem}`}`
      )
    }
    emit('setup:done', { isReused })
    return undefined
  }

  /** Builds the script's command. `own` holds default variables for this process, which `env` overrides. */
  async #command(): Promise<DriverOptions> {
    const { program, network, self, root, logFile } = this.#options
    const { script, inputs } = this.#setup
    const { image, env, own, headAddress } = await program.surroundings()
    const omittedVariables = [...PER_JOB_VARIABLES, ...(inputs.length > 0 ? ['SWARM_TRIAL'] : [])].filter(
      (name) => !script.includes(name)
    )
    return {
      argv: ['/bin/sh', '-c', shellScript(root), 'setup', script],
      cwd: startDir(env),
      logFile,
      headAddress,
      env: Object.fromEntries(Object.entries(env).filter(([name]) => !omittedVariables.includes(name))),
      own: {
        ...indexVariables(),
        // The caches of pip and uv would double the size of the cached result.
        PIP_NO_CACHE_DIR: '1',
        UV_NO_CACHE: '1',
        TMPDIR: root + SCRATCH_DIR,
        SWARM_NODE_RANK: String(network.members.find(({ peer }) => peer === self)?.rank ?? 0),
        SWARM_NUM_NODES: String(network.members.length),
        ...own
      },
      ...(image && { image: { ...image, entrypoint: [] } })
    }
  }

  async #execute(command: DriverOptions): Promise<DriverExit> {
    const { ray, signal } = this.#options
    signal.throwIfAborted()
    const running = await ray.startDriver(command)
    using _ = addAbortListener(signal, () => void running.stop())
    const exit = await running.exited
    signal.throwIfAborted()
    return exit
  }

  /** The cache, or the reason why this job cannot use it. */
  #cache(): SetupResults | string {
    const { info, effect, layers, root } = this.#options
    // In a sandbox without mounts, paths have a per-job prefix (`root`). Installed files often contain their own
    // absolute path, so another job could not reuse them.
    if (root !== '') return 'each job has other paths on this provider'
    if (info()?.forgets === true) return 'the job has --forget'
    if (info()?.features?.includes(Feature.volumes) === true) return 'the script can use a --volume, whose files change'
    if (effect.egress === 'internet' && this.#setup.inputs.length === 0)
      return 'downloads from the internet can change; add --setup-inputs to reuse it anyway'
    return layers?.setups ?? 'this provider caches no environments'
  }

  /** @param files the digest of the inputs and of the installed packages */
  async #key({ argv, env, own }: DriverOptions, files: string): Promise<string> {
    const { info, lock } = this.#options
    const { data = [] } = info() ?? {}
    return setupKey(this.#options, {
      argv,
      files,
      inputs: this.#setup.inputs,
      lock: await lock(),
      data: data.map(({ name, manifest }) => `${name}=${manifest.sha256}`).toSorted(),
      ...(await buildInputs(this.#options, await hostSystemVersion(), { ...own, ...env }))
    })
  }

  /** Caches the script's result. Returns the reason if it cannot be cached. */
  async #cacheResult(recorder: SetupRecorder, cache: SetupResults, key: string): Promise<string | undefined> {
    const { jobApi, wasEntered, emit } = this.#options
    if (wasEntered()) return 'a shell was opened in the job'
    const route = [...jobApi.own.usedRoutes].find((prefix) => !COVERED_ROUTES.includes(prefix))
    if (route !== undefined) return `the script used ${route} of the job API`
    const snapshot = await recorder.snapshot().catch((error: Error) => error.message)
    if (typeof snapshot === 'string') return snapshot
    try {
      const fits = await cache.add(key, snapshot.sizeBytes, snapshot.content)
      return fits ? undefined : `this provider has no room for ${Math.ceil(snapshot.sizeBytes / 1e6)} MB`
    } catch (error) {
      emit('setup:not-kept', { reason: (error as Error).message })
      return 'its files could not be copied'
    }
  }

  async #log(text: string): Promise<void> {
    await appendFile(this.#options.logFile, `swarm: ${text}\n`)
  }
}
