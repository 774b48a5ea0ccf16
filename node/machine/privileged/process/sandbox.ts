/**
 * One job or build in a process sandbox. In its folder, `sent` holds the uploaded working directory, `work` the job's
 * writable copy of it, and `layer` the job's additional Python packages.
 */
import { appendFileSync, chmodSync, closeSync, readFileSync, writeFileSync } from 'node:fs'
import type { Readable } from 'node:stream'
import { text } from 'node:stream/consumers'
import { checkExists } from '../arguments/check.ts'
import { PrivilegedError } from '../error.ts'
import { driverLibraries } from '../gpu/gpu-libraries.ts'
import { includesAllGpus, prepareDeviceNodes } from '../gpu/gpu-nodes.ts'
import { lastLines } from '../host/command.ts'
import { markAsKept } from '../sandbox/kept-files.ts'
import type { JobName } from '../names.ts'
import { openLog } from '../sandbox/child.ts'
import { seccompProgram } from '../sandbox/seccomp.ts'
import type { SharedNetwork } from '../shared-network/shared-network.ts'
import type { JobUsage } from '../usage.ts'
import type { BuildSpec, ExecSpec, GpuDevice, Limits, SandboxProcess, SandboxSpec, VenvLayer } from '../verbs.ts'
import { brokerFor } from './broker.ts'
import { SandboxLayout, type ProcessSandboxContext } from './layout.ts'
import { rulesFor } from './rules.ts'
import { type Program, Supervisor } from './supervisor.ts'
import { shmOf } from './traces.ts'

/**
 * The mode of `work` until the job's files arrive. The sticky bit tells programs that start early, such as Ray, that
 * the files are not there yet.
 */
const NOT_READY_MODE = 0o1755

/** Copies entry by entry, since `cp -a sent/. work` would clear the sticky bit too early. */
const COPY_WORK = [
  'find sent/ -mindepth 1 -maxdepth 1 -exec cp -dR --preserve=mode,timestamps --reflink=auto -t work {} +',
  // For `changes.py`.
  String.raw`find work -type d -fprintf ray/.work-copied '%i %P\0'`,
  'chmod 0755 work'
].join(' && ')

/** The script that links a venv. It is copied into the sandbox, because installers in the job run it too. */
const LINKED_VENV = new URL('./supervisor/linked_venv.py', import.meta.url)

const SAMPLE_INTERVAL_MS = 500

export class ProcessSandbox {
  readonly layout: SandboxLayout
  network: SharedNetwork | undefined
  readonly #shared: ProcessSandboxContext
  readonly #name: JobName
  readonly #attached = new Set<string>()
  #supervisor: Supervisor | undefined
  #firstProcess: SandboxProcess | undefined
  #gpuVariables: Record<string, string> = {}
  /**
   * Driver folders that are missing from the linker cache, as on GKE. They go into LD_LIBRARY_PATH, since replacing the
   * cache would need a mount.
   */
  #driverFolders: string[] = []
  #cpuMs = 0
  #memoryMib = 0
  #nextSampleMs = 0

  constructor(shared: ProcessSandboxContext, name: JobName) {
    this.#shared = shared
    this.#name = name
    this.layout = new SandboxLayout(shared, name)
  }

  get supervisor(): Supervisor {
    if (this.#supervisor !== undefined) return this.#supervisor
    throw new PrivilegedError('no-sandbox', `job ${this.#name} has no sandbox`)
  }

  async create(spec: SandboxSpec): Promise<SandboxProcess> {
    const { layout } = this
    const { argv, env, venv, binds = [], logFile } = spec
    if (layout.writable.length > 0) throw new PrivilegedError('bad-argument', `job ${this.#name} has a sandbox already`)
    for (const name of ['ray', 'env']) layout.own(layout.path(name))
    // An interrupted job may have replaced it with a link.
    if (!layout.isRecovered) layout.own(layout.path('ray/output'))
    if (spec.keepsFiles === true) markAsKept(this.#shared.traces.folderOf(this.#name))
    layout.own(layout.path('work'), NOT_READY_MODE)
    for (const name of ['changes', 'env-changes']) layout.folder(name)
    layout.makeTemporaryFolders()
    layout.makeLayerFolder()
    writeFileSync(layout.path('linked_venv.py'), readFileSync(LINKED_VENV))
    chmodSync(layout.path('linked_venv.py'), 0o644)
    layout.show(spec.workDir, 'sent')
    await layout.allow(spec.readOnly)
    if (venv !== undefined) layout.show(layout.relocate(venv), 'runtime')
    for (const { hostDir, inside } of binds) layout.show(hostDir, inside.slice(1))
    await Promise.all(binds.map(({ inside }) => layout.refresh(inside.slice(1))))
    await this.#confine(spec.limits, spec.gpus)
    if (venv !== undefined) await this.#linkVenv('runtime', [])
    return await this.#startFirst({ argv, env, cwd: layout.path('ray'), stdout: logFile }, logFile)
  }

  async build({ argv, env, logFile, ...spec }: BuildSpec): Promise<SandboxProcess> {
    const { layout } = this
    if (spec.isOffline === true) throw new PrivilegedError('bad-argument', 'a process sandbox cannot be offline')
    layout.makeTemporaryFolders()
    await layout.allow(spec.readOnly)
    // Readable as in the full sandbox, since pip's configuration refers to files there.
    layout.readable.push('/etc')
    await layout.borrow(spec.folder)
    await this.#confine(spec.limits, [])
    return await this.#startFirst({ argv, env, cwd: layout.path('build'), stdout: 'pipe', stderr: logFile }, logFile)
  }

  /** Starts another program. If the sandbox's shutdown kills it, its `exited` resolves after the first program's. */
  async exec(spec: ExecSpec): Promise<SandboxProcess> {
    if (spec.inImage === true || spec.task !== undefined)
      throw new PrivilegedError('bad-argument', 'a process sandbox has no image')
    const running = await this.#spawn(spec)
    const exited = running.exited.then(async (exitStatus) => {
      if (exitStatus.signal === 'SIGKILL' && this.supervisor.isOver) await this.#firstProcess?.exited
      return exitStatus
    })
    return { ...running, exited }
  }

  async attachWork(): Promise<void> {
    await this.#attachOnce('work', async () => {
      await this.layout.refresh('sent')
      if (!this.layout.isRecovered)
        await this.#runInside("copy the job's files", { argv: ['/bin/sh', '-c', COPY_WORK] })
    })
  }

  async attach(hostDir: string, inside: string): Promise<void> {
    if (inside !== '/layer')
      throw new PrivilegedError('bad-argument', `${JSON.stringify(inside)} is no directory that can be attached to`)
    checkExists(hostDir)
    await this.#attachOnce('layer', () => this.layout.clone(hostDir, this.layout.path('layer')))
  }

  /** The job has its own venv from the start, so this only adds a layer, or expands the venv's packages. */
  async attachVenv(layer?: VenvLayer, onlyIfQuick = false): Promise<void> {
    if (layer === undefined) return onlyIfQuick ? undefined : await this.#linkVenv(null, [])
    await this.attach(layer.path, '/layer')
    await this.#attachOnce('env', () => this.#linkVenv('layer', layer.replaced))
  }

  async usage(): Promise<JobUsage> {
    if (this.#supervisor?.isOver !== false) return { cpuMs: this.#cpuMs, memoryMib: 0 }
    const { cpuMs, memoryMib } = await this.#supervisor.ask<Required<JobUsage>>({ verb: 'usage' })
    // Keep the counter monotonic: a sample can miss a process that exits meanwhile.
    this.#cpuMs = Math.max(this.#cpuMs, cpuMs)
    return { cpuMs: this.#cpuMs, memoryMib }
  }

  /** The last memory sample, for synchronous callers. Starts the next sample in the background when it is due. */
  recentMemoryMib(): number {
    if (performance.now() < this.#nextSampleMs) return this.#memoryMib
    this.#nextSampleMs = Infinity
    void this.usage()
      .then(({ memoryMib = 0 }) => (this.#memoryMib = memoryMib))
      .catch(() => {})
      .finally(() => (this.#nextSampleMs = performance.now() + SAMPLE_INTERVAL_MS))
    return this.#memoryMib
  }

  killLargest(): void {
    this.#memoryMib = 0
    this.#supervisor?.ask({ verb: 'evict' }).catch(() => {})
  }

  /** Starts the shutdown at once, so that `close` does not wait behind a long copy. */
  abort(): void {
    this.layout.abort()
    this.#supervisor?.end()
  }

  async close(): Promise<void> {
    this.abort()
    await this.network?.close()
    await this.#shared.traces.endProcesses(this.#name)
    await this.layout.giveBack()
  }

  async #confine({ memoryMib, pids }: Limits, gpus: readonly GpuDevice[]): Promise<void> {
    const { python, landlock, traces } = this.#shared
    const { root, uid, readable, writable: own } = this.layout
    const { paths: use, groups } = await prepareDeviceNodes(gpus)
    // Some systems have no linker cache to list.
    const nvidia = gpus.some(({ driver }) => driver !== 'amd')
      ? await driverLibraries().catch(() => undefined)
      : undefined
    this.#driverFolders = nvidia?.folders.map(({ folder }) => folder) ?? []
    const read = [...readable, ...(nvidia?.libraries ?? [])]
    const rules = rulesFor(root, { read, own, use: [...use, ...(this.network?.paths ?? [])] }, uid !== undefined)
    this.#gpuVariables = gpuVariables(gpus)
    this.#supervisor = new Supervisor(python, this.#name)
    traces.write(this.#name, { root, uid, supervisor: this.#supervisor.id })
    const seccomp = seccompProgram()?.toString('hex') ?? ''
    const broker = brokerFor(this.#shared)
    await this.#supervisor.ask({ uid, groups, landlock, rules, seccomp, broker, memoryMib, pids, shm: shmOf(root) })
  }

  async #spawn(program: Program): Promise<SandboxProcess> {
    const env: Record<string, string> = { ...this.#gpuVariables, ...this.layout.variables, ...program.env }
    if (this.#driverFolders.length > 0)
      env['LD_LIBRARY_PATH'] = [env['LD_LIBRARY_PATH'], ...this.#driverFolders].filter(Boolean).join(':')
    return await this.supervisor.spawn({ ...program, env: this.network?.environment(env) ?? env })
  }

  /** The sandbox ends with this program. */
  async #startFirst(program: Program, logFile: string): Promise<SandboxProcess> {
    const { supervisor, layout } = this
    const argv = program.argv.map((arg) => layout.relocate(arg))
    const env = Object.fromEntries(Object.entries(program.env).map(([name, value]) => [name, layout.relocate(value)]))
    const running = await this.#spawn({ ...program, argv, env })
    const exited = running.exited.then(async (exitStatus) => {
      supervisor.end()
      const reason = await supervisor.ended
      if (reason !== '') appendToLog(logFile, reason)
      return exitStatus
    })
    const kill = (signal: NodeJS.Signals): void => (signal === 'SIGKILL' ? supervisor.end() : running.kill(signal))
    this.#firstProcess = { ...running, pid: supervisor.id?.pid ?? -1, exited, kill }
    return this.#firstProcess
  }

  async #linkVenv(source: string | null, replaced: readonly string[]): Promise<void> {
    const venv = { source: source && this.layout.path(source), venv: this.layout.path('env'), replaced }
    await this.#runInside("make the job's venv", { argv: [], venv })
  }

  /** Runs a setup program inside the sandbox, so that writes to the job's folders have only the job's privileges. */
  async #runInside(action: string, program: Pick<Program, 'argv' | 'venv'>): Promise<void> {
    const options = { env: { PATH: '/usr/bin:/bin' }, cwd: this.layout.root, stdout: 'pipe', stderr: 'pipe' }
    const running = await this.supervisor.spawn({ ...program, ...options, stdin: 'ignore' })
    const [output, { code }] = await Promise.all([text(running.stdout as Readable), running.exited])
    if (code !== 0) throw new PrivilegedError('attach-failed', `cannot ${action}: ${lastLines(output)}`)
  }

  async #attachOnce(name: string, attach: () => Promise<void>): Promise<void> {
    if (this.#attached.has(name)) return
    await attach()
    this.#attached.add(name)
  }
}

/**
 * Selects the job's GPUs by UUID, since indexes depend on which device nodes a program can open. Some programs, such as
 * vLLM up to 0.20, accept only indexes, so nothing is set if there is no GPU to hide.
 */
function gpuVariables(gpus: readonly GpuDevice[]): Record<string, string> {
  const nvidia = gpus.filter(({ driver }) => driver !== 'amd')
  return nvidia.length === 0 || includesAllGpus(nvidia)
    ? {}
    : { CUDA_VISIBLE_DEVICES: nvidia.map(({ uuid }) => uuid).join() }
}

function appendToLog(logFile: string, line: string): void {
  try {
    const log = openLog(logFile)
    using _ = { [Symbol.dispose]: () => closeSync(log) }
    appendFileSync(log, `swarm: ${line}\n`)
  } catch {
    // The log was deleted with its lease.
  }
}
