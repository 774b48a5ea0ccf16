/**
 * Compiles packages to bytecode after a job's program has started. This takes longer than installing them, and halves
 * the time of `import torch`. An overlay's files must not change while it is mounted, so the result is a second
 * environment, which replaces the uncompiled one for later jobs. Jobs have no influence on the compilation.
 * An environment is identified by `lock`, the digest of its exact package list. Its stamp is the metadata file that
 * marks it as complete.
 */
import { randomUUID } from 'node:crypto'
import { chmod, rename, rm } from 'node:fs/promises'
import { join } from 'node:path'
import type { Digest } from '../../../../protocol/messages/messages.ts'
import { syncTree } from '../../../core/disk/sync.ts'
import { readAllocation } from '../../../machine/gpu/allocation.ts'
import { singleQuoted } from '../../../machine/privileged/host/shell-quote.ts'
import { type PipHost, runPip, withFolder } from '../packages/pip.ts'
import type { EmitStep } from '../step-timer.ts'
import { BuildQueue } from './build-queue.ts'
import type { LayerIndex, LayerStamp } from './layer-index.ts'
import { PackageStore, type StoredPackage } from './package-store.ts'
import { makeFolder } from './wheel-gathering.ts'

/** Includes the time spent queued behind other environments. */
const TIMEOUT_MS = 60 * 60_000
/** How often to check whether the environment being compiled was evicted or erased. */
const WATCH_INTERVAL_MS = 500
/** Niceness has no effect across cgroups, so the compiler is also limited to this fraction of the cores. */
const CORE_SHARE = 0.25
const REMOVED_MESSAGE = 'the environment was removed'

/**
 * Skips files that do not compile, such as templates. Also skips the packages' tests: they are half of all files, and
 * jobs do not import them.
 */
const COMPILE_SCRIPT = `import os, py_compile, sys
from importlib.util import cache_from_source
venv, workers, source, target = sys.argv[1:]
def work(path):
    try: py_compile.compile(source + path, cache_from_source(target + path), venv + path[path.index("/lib/"):], quiet=2)
    except Exception: pass
paths = [f"{folder[len(source):]}/{name}" for folder, _, names in os.walk(source) for name in names if name.endswith(".py")]
paths = [path for path in paths if "/lib/" in path and "/tests/" not in path]
if workers == "1" or len(paths) < 32:
    for path in paths: work(path)
else:
    from concurrent.futures import ProcessPoolExecutor
    from multiprocessing import get_context
    with ProcessPoolExecutor(int(workers), get_context("fork")) as pool: list(pool.map(work, paths, chunksize=8))`

/**
 * Returns a shell command for a `runPip` script. It writes the bytecode of the install prefixes in `source` to the same
 * paths in `target`.
 */
export function compileCommand(source: string, target: string, cpus: number): string {
  return `"$0" -I -W ignore -c '${COMPILE_SCRIPT}' "\${0%/bin/*}" ${Math.ceil(cpus)} ${source} ${target}`
}

/** The store no longer has all files of an environment, for example after an interrupted compilation. */
class LostPackagesError extends Error {}

export interface BytecodeOptions extends PipHost {
  index: LayerIndex
  /** The build queue. Only one build at a time may change the package store. */
  builds: BuildQueue
  maxBytes: number
  wallMs: () => number
  /** Evicts environments other than `kept` until the rest fit. */
  evict: (kept: string, emit: EmitStep) => Promise<void>
  /** Aborted when the node stops. */
  stopping: AbortSignal
}

export class Bytecode {
  readonly #options: BytecodeOptions
  readonly #queue: BuildQueue
  /** The latest compilation of each lock's environment. */
  readonly #runs = new Map<Digest, Promise<void>>()
  /**
   * The locks whose compilation failed. They are not retried until the node restarts, or every job would pay for the
   * same failure.
   */
  readonly #failed = new Set<Digest>()

  constructor(options: BytecodeOptions) {
    this.#options = options
    this.#queue = new BuildQueue(options.index.dir, 'bytecode')
  }

  /** Compiles a lock's environment if it lacks bytecode, and then removes the uncompiled one unless it is in use. */
  async finish(lock: Digest, emit: EmitStep): Promise<void> {
    const run = Promise.resolve(this.#runs.get(lock))
      .then(async () => await this.#finish(lock, emit))
      .catch((error: Error) => {
        if (!this.#options.stopping.aborted) emit('environment:not-compiled', { reason: error.message.slice(0, 500) })
      })
    this.#runs.set(lock, run)
    await run
    if (this.#runs.get(lock) === run) this.#runs.delete(lock)
  }

  /** Waits for the runs, which end once the node stops. */
  async settle(): Promise<void> {
    await Promise.all(this.#runs.values())
  }

  async #finish(lock: Digest, emit: EmitStep): Promise<void> {
    const { index, stopping } = this.#options
    const key = index.uncompiledKeyOf(lock)
    if (stopping.aborted || this.#failed.has(lock) || (await index.stamp(key)) === undefined) return
    try {
      if ((await index.stamp(index.keyOf(lock))) === undefined) await this.#queueCompilation(lock, emit)
    } catch (error) {
      // This environment can never be compiled, so remove it and let the next job reinstall it.
      if (error instanceof LostPackagesError) await this.#removeUnlessUsed(key, async () => true)
      throw error
    }
    await this.#removeUnlessUsed(key, async () => (await index.stamp(index.keyOf(lock))) !== undefined)
  }

  async #removeUnlessUsed(key: string, shouldRemove: () => Promise<boolean>): Promise<void> {
    const { index } = this.#options
    const trashPath = join(index.dir, `.compiling-${process.pid}-${key}`)
    await index.exclusively(async () => {
      if ((await shouldRemove()) && !(await index.inUse()).has(key)) await index.moveAway(key, trashPath)
    })
    // Delete outside the index lock: it takes a second, and no job should wait for that.
    await rm(trashPath, { recursive: true, force: true })
  }

  async #queueCompilation(lock: Digest, emit: EmitStep): Promise<void> {
    const { index, stopping } = this.#options
    const key = index.uncompiledKeyOf(lock)
    const removed = new AbortController()
    const watch = async (): Promise<void> => {
      if ((await index.stamp(key)) === undefined) removed.abort(new Error(REMOVED_MESSAGE))
    }
    using _ = setInterval(() => void watch(), WATCH_INTERVAL_MS).unref()
    const signal = AbortSignal.any([stopping, removed.signal, AbortSignal.timeout(TIMEOUT_MS)])
    const work = async (): Promise<void> => {
      // Another node may have compiled it meanwhile.
      const stamp = await index.stampOf(lock)
      if (stamp?.key !== key) return
      const folder = join(index.dir, `.compiling-${process.pid}-${key}`)
      await withFolder(folder, async () => await this.#compile(stamp, folder, emit, signal))
    }
    try {
      // Use a random key: the key appears in a queue file's name, and a file named after the lock's digest would delay
      // erasing the environment.
      await this.#queue.run(randomUUID(), work, signal, () => {})
    } catch (error) {
      if (!(error instanceof LostPackagesError) && (await index.stamp(key)) !== undefined) this.#failed.add(lock)
      throw error
    }
  }

  async #compile(stamp: LayerStamp, folder: string, emit: EmitStep, signal: AbortSignal): Promise<void> {
    const { index, builds, environment, maxBytes, wallMs, evict } = this.#options
    const startedAt = wallMs()
    const store = new PackageStore(index, environment.python, {}, signal)
    const uncompiled = async (): Promise<StoredPackage[]> =>
      (await packagesOf(store, stamp)).filter(({ lacksBytecode }) => lacksBytecode)
    const packages = await uncompiled()
    const bytecode = await this.#runCompiler(store, packages, folder, signal)
    const publish = async (): Promise<void> => {
      const stillUncompiled = (await uncompiled()).filter((each) => packages.some((other) => other.key === each.key))
      if (!(await store.addBytecode(stillUncompiled, bytecode, maxBytes - stamp.sizeBytes)))
        throw new Error('the bytecode does not fit into --max-environments')
      const sizeBytes = await this.#link(store, stamp, join(folder, 'layer'))
      await evict(index.keyOf(stamp.lock), emit)
      emit('environment:compiled', { lock: stamp.lock, sizeBytes, ms: wallMs() - startedAt })
    }
    await builds.run(randomUUID(), publish, signal, () => {})
  }

  /**
   * Compiles each package from its own stored files, since in an environment another package may have overwritten some
   * of them.
   * @returns the directory with the bytecode of each package
   */
  async #runCompiler(
    store: PackageStore,
    packages: readonly StoredPackage[],
    parent: string,
    signal: AbortSignal
  ): Promise<string> {
    const sources = await makeFolder(parent, 'sources')
    const folder = await makeFolder(parent, 'compiler')
    await chmod(sources, 0o755)
    await store.exposeIn(packages, sources)
    const cpus = Math.ceil(readAllocation().cores * CORE_SHARE)
    const script = `mkdir $BUILD/bytecode && cd $BUILD/bytecode && xargs -r mkdir < $BUILD/keys &&
exec nice -n 19 ${compileCommand(singleQuoted(sources), '$BUILD/bytecode', cpus)}`
    const readOnly = [...this.#options.readOnly, sources]
    const host = { ...this.#options, readOnly, settings: async () => ({ env: {}, readOnly: [] }) }
    const files = { keys: packages.map(({ key }) => `${key}\n`).join('') }
    const { code, output } = await runPip(host, { folder, script, files, cpus, signal })
    if (code !== 0) throw new Error(`the compiler ended with exit code ${code}: ${output.slice(-300)}`)
    return join(folder, 'bytecode')
  }

  /** Creates the compiled environment by linking its packages. Returns its size. */
  async #link(store: PackageStore, { usedAt: _, ...stamp }: LayerStamp, stagingDir: string): Promise<number> {
    const { index } = this.#options
    const key = index.keyOf(stamp.lock)
    const packages = await packagesOf(store, stamp)
    const unsharedBytes = await store.link(packages, stagingDir)
    if (unsharedBytes === undefined) throw new LostPackagesError('cached packages have lost files')
    await syncTree(stagingDir)
    const sizeBytes = packages.reduce((sum, each) => sum + each.sizeBytes, unsharedBytes)
    const sizes = Object.fromEntries(packages.map((each) => [each.key, each.sizeBytes]))
    await index.exclusively(async () => {
      if ((await index.stamp(stamp.key)) === undefined) throw new Error(REMOVED_MESSAGE)
      await index.remove(key)
      await rename(stagingDir, index.path(key))
      await index.writeStamp({ ...stamp, key, sizeBytes, packages: sizes })
    })
    return sizeBytes
  }
}

/** Returns an environment's packages, in the order in which they were linked. */
async function packagesOf(
  store: PackageStore,
  { packages = {} }: Pick<LayerStamp, 'packages'>
): Promise<StoredPackage[]> {
  const found = await store.findAll(Object.keys(packages))
  if (found === undefined) throw new LostPackagesError('a package is no longer in the cache')
  return found
}
