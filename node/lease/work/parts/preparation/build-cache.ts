/**
 * Caches dependency resolutions that include source packages, the wheels built from them, and the project's own build.
 * All are produced by the job's code, so they are stored like setup script results: per requester, and unpacked only
 * in that requester's sandboxes.
 */
import { addAbortListener } from 'node:events'
import { PassThrough, Readable } from 'node:stream'
import { pipeline } from 'node:stream/promises'
import { ByteReader } from '../../../../files/blob/byte-reader.ts'
import type { SandboxProcess } from '../../../../machine/privileged/verbs.ts'
import { recorderSpec, SetupRecorder } from '../../../runtime/setup-recorder.ts'
import type { LocalMounts } from '../../../../machine/privileged/mounts/local-paths.ts'
import { Reserved, withoutVariables } from '../../private-fields.ts'
import { type SetupResults, setupKey } from '../../../environment/layers/setup-results.ts'
import type { Resolution, ResolutionCache, WheelCache } from '../../../environment/packages/source-builder.ts'
import { PROJECT_VARIABLE } from '../../../sandbox/start-dir.ts'
import { SandboxPaths } from '../../../sandbox/spec.ts'
import type { LeaseContext } from '../context.ts'
import type { LeaseParts, LeaseWorkOptions } from '../parts.ts'
import { buildInputs, hostSystemVersion, PER_JOB_VARIABLES } from './build-inputs.ts'

const COPY_TIMEOUT_MS = 5 * 60_000
const MAX_SIZE_DIGITS = 20
/** Variables left out of every cache key. Builds run without PYTHONPATH. */
const UNUSED_BY_BUILDS = [...PER_JOB_VARIABLES, 'SWARM_TRIAL', 'PYTHONPATH', 'TZ', Reserved.aliases]
/** Those left out for the project's dependencies. The project's version can change with each commit. */
const IGNORED_VARIABLES = [...UNUSED_BY_BUILDS, Reserved.project, PROJECT_VARIABLE]
/** With a variable such as `CFLAGS=-I/work/include`, a build reads files that the key does not cover. */
const JOB_FILE_PATH = /\/(work|data|sent)\b/
/** `prune --ci` keeps the wheels that uv built, and drops their sources and build requirements. */
const PACK_SCRIPT = `${SandboxPaths.runtime}/bin/uv cache prune --ci --quiet --no-config --cache-dir "$0" && tar -cf "$0.tar" -C "$0" . && wc -c < "$0.tar"`
/** With `--ignore-zeros`, tar reads its input to the end, so that no write to it fails. */
const UNPACK_SCRIPT = 'rm -rf "$0" && mkdir -p "$0" && tar --ignore-zeros -xf - -C "$0" || { rm -rf "$0"; exit 1; }'

export interface BuildCacheOptions
  extends Pick<LeaseContext, 'self' | 'requester' | 'name' | 'root' | 'info' | 'effect' | 'signal' | 'emit'>,
    Pick<LeaseWorkOptions, 'privileged' | 'layers'>,
    Pick<LeaseParts, 'program'> {}

export interface ProjectSurroundings {
  /** The lock file of the job's Python environment. */
  lock: string
  localPaths: LocalMounts | undefined
}

export class BuildCache implements ResolutionCache, WheelCache {
  readonly #options: BuildCacheOptions
  readonly #readSystem: () => Promise<string>
  #system: Promise<string> | undefined
  #projectDigest: string | undefined

  constructor(options: BuildCacheOptions, readSystem: () => Promise<string> = hostSystemVersion) {
    this.#options = options
    this.#readSystem = readSystem
  }

  async resolution(): Promise<Resolution | undefined> {
    const read = async (store: SetupResults, key: string): Promise<Resolution | undefined> => {
      await using file = await store.open(key)
      return file && (JSON.parse(await file.readFile('utf8')) as Resolution)
    }
    return (await this.#withEntry('complete resolution', read)) ?? (await this.#withEntry('resolution', read))
  }

  async keepResolution(resolution: Resolution): Promise<void> {
    const bytes = Buffer.from(JSON.stringify(resolution))
    // The project's scripts differ only in which packages they can do without.
    const what = resolution.changes.length === 0 ? 'complete resolution' : 'resolution'
    await this.#withEntry(what, async (store, key) => await store.add(key, bytes.length, Readable.from(bytes)))
  }

  /**
   * Keys cached wheels by this project digest instead of the requirements file's, so that the project's jobs share
   * them.
   */
  shareWheels(project: string): void {
    this.#projectDigest = project
  }

  async restoreWheels(lines: readonly string[], dir: string): Promise<boolean> {
    const isRestored = await this.#withEntry(lines, async (store, key) => {
      await using file = await store.open(key)
      if (file === undefined) return false
      await this.#exec(UNPACK_SCRIPT, dir, async ({ stdin }) => await pipeline(file.createReadStream(), stdin))
      return true
    })
    return isRestored === true
  }

  async keepWheels(lines: readonly string[], dir: string): Promise<void> {
    await this.#withEntry(lines, async (store, key) => {
      const size = await this.#exec(
        PACK_SCRIPT,
        dir,
        async ({ stdout }) => await new ByteReader(stdout!).all(MAX_SIZE_DIGITS)
      )
      const sizeBytes = Number(Buffer.from(size).toString())
      if (!Number.isSafeInteger(sizeBytes) || sizeBytes <= 0) throw new Error('the archive has no size')
      await this.#exec('cat "$0.tar"', dir, async ({ stdout }) => {
        // Node.js drops the output of a process that ends before anything reads it.
        const archive = new PassThrough()
        pipeline(stdout!, archive).catch(() => {})
        if (!(await store.add(key, sizeBytes, enforceSize(sizeBytes, archive))))
          throw new Error('the cache has no room')
      })
    })
  }

  /**
   * Restores the project's build, or runs `build` and keeps what it has changed.
   * @param build resolves with whether it succeeded
   */
  async buildProject({ lock, localPaths }: ProjectSurroundings, build: () => Promise<boolean>): Promise<void> {
    const { info, effect, privileged, name, root, program, signal, emit } = this.#options
    const store = this.#store()
    if (store === undefined) return void (await build())
    using recorder = new SetupRecorder(await privileged.exec(name, recorderSpec(root)))
    using _ = addAbortListener(signal, () => recorder[Symbol.dispose]())
    const { subdir, placed } = await program.fields()
    // The files of an included path lie in the project, where the recorder sees what the build reads.
    const data = info()?.data?.filter((set) => !placed.some((each) => each.name === set.name))
    const { digest } = await recorder.begin({ script: '', inputs: [], isBuild: true, subdir, localPaths })
    // The project's version and path end up in what is installed.
    const variables = withoutVariables(await program.fetchEnv(), UNUSED_BY_BUILDS)
    const key = setupKey(this.#options, {
      ...(await buildInputs(this.#options, await this.#systemAtFirstUse(), variables, lock)),
      // The steps of a project need different machines, but a build notices only the kind of GPU.
      units: [...new Set(effect.units.map(({ model }) => model))],
      withoutRay: undefined,
      files: digest,
      data: data?.map((set) => `${set.name}=${set.manifest.sha256}`).toSorted(),
      localPaths,
      members: info()?.members?.toSorted()
    })
    if ((await restoreSnapshot(recorder, store, key)) || !(await build())) return
    try {
      await recorder.finish()
      const { sizeBytes, content } = await recorder.snapshot()
      if (!(await store.add(key, sizeBytes, content))) throw new Error('the cache has no room')
    } catch (error) {
      signal.throwIfAborted()
      emit('environment:cache-failed', { reason: (error as Error).message })
    }
  }

  /** If the host is upgraded during a build, the result must not pass for one that was built with the new libraries. */
  async #systemAtFirstUse(): Promise<string> {
    this.#system ??= this.#readSystem()
    return await this.#system
  }

  #store(): SetupResults | undefined {
    const { info, layers, root } = this.#options
    // Without a mount namespace, paths differ between jobs, and builds can embed them.
    return root !== '' || info()?.forgets === true ? undefined : layers?.setups
  }

  /**
   * Runs `work` with the store and cache key for `what`, which is a kind of resolution or the requirement lines of the wheels.
   * Returns undefined if caching is disabled for this job or the cache fails; the job then builds from source.
   */
  async #withEntry<T>(what: unknown, work: (store: SetupResults, key: string) => Promise<T>): Promise<T | undefined> {
    const { info, program, signal, emit } = this.#options
    const store = this.#store()
    if (store === undefined) return undefined
    try {
      const variables = Object.entries(await program.fetchEnv()).filter(([name]) => !IGNORED_VARIABLES.includes(name))
      const project = (await program.fields()).localMounts?.project
      const namesJobFiles = (value: string): boolean =>
        JOB_FILE_PATH.test(value) || (project !== undefined && value.includes(project))
      if (variables.some(([, value]) => namesJobFiles(value))) return undefined
      // A resolution with changes depends on which packages the program needs.
      const packages = what === 'resolution' ? undefined : this.#projectDigest
      const system = await this.#systemAtFirstUse()
      const inputs = await buildInputs(this.#options, system, Object.fromEntries(variables), packages)
      // Other members can run code in this sandbox. Keying by members stops them from poisoning other jobs' builds.
      const members = info()?.members?.toSorted()
      return await work(store, setupKey(this.#options, { what, inputs, members }))
    } catch (error) {
      signal.throwIfAborted()
      emit('environment:cache-failed', { reason: (error as Error).message })
      return undefined
    }
  }

  async #exec<T>(script: string, dir: string, usePipes: (child: SandboxProcess) => Promise<T>): Promise<T> {
    const { privileged, name, signal } = this.#options
    const argv = ['/bin/sh', '-c', script, dir]
    const child = await privileged.exec(name, { argv, env: { PATH: '/usr/bin:/bin' }, cwd: '/', stdout: 'pipe' })
    const stop = (): void => {
      child.kill('SIGKILL')
      child.stdin.destroy()
      child.stdout?.destroy()
    }
    using _ = addAbortListener(signal, stop)
    const timeout = setTimeout(stop, COPY_TIMEOUT_MS)
    try {
      const result = await usePipes(child)
      const { code } = await child.exited
      if (code !== 0) throw new Error(`copying the built wheels ended with exit code ${code}`)
      return result
    } finally {
      clearTimeout(timeout)
      stop()
    }
  }
}

/** Resolves with false if there is none, or it does not apply. */
export async function restoreSnapshot(recorder: SetupRecorder, cache: SetupResults, key: string): Promise<boolean> {
  const snapshot = (await cache.open(key))?.createReadStream({ highWaterMark: 1 << 20 })
  if (snapshot === undefined) return false
  try {
    return await recorder.restore(snapshot)
  } catch (cause) {
    await cache.remove(key)
    // Some files may already be restored, so it is not safe to fall back to running the script.
    throw new Error(
      `the kept result of an earlier job could not be restored (${(cause as Error).message}); run the job again`,
      {
        cause
      }
    )
  } finally {
    snapshot.destroy()
  }
}

/** Enforces the size that the store has reserved, since the job can change the file while it is read. */
async function* enforceSize(sizeBytes: number, parts: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  let remainingBytes = sizeBytes
  for await (const part of parts) {
    remainingBytes -= part.length
    if (remainingBytes < 0) break
    yield part
  }
  if (remainingBytes !== 0) throw new Error('the archive has changed its size')
}
