/** One job or build in a process sandbox. */
import { appendFileSync, chmodSync, closeSync, readFileSync, writeFileSync } from 'node:fs'
import type { Readable } from 'node:stream'
import { text } from 'node:stream/consumers'
import { checkExists } from '../arguments/check.ts'
import { PrivilegedError } from '../error.ts'
import { driverLibraries } from '../gpu/gpu-libraries.ts'
import { areAllGpus, prepareNodes } from '../gpu/gpu-nodes.ts'
import { lastLines } from '../host/command.ts'
import type { JobName } from '../names.ts'
import { openLog } from '../sandbox/child.ts'
import { seccompProgram } from '../sandbox/seccomp.ts'
import type { SharedNetwork } from '../shared-network/shared-network.ts'
import type { JobUsage } from '../usage.ts'
import type { BuildSpec, ExecSpec, GpuDevice, Limits, SandboxProcess, SandboxSpec, VenvLayer } from '../verbs.ts'
import { brokerFor } from './broker.ts'
import { Layout, type Shared } from './layout.ts'
import { rulesFor } from './rules.ts'
import { type Program, Supervisor } from './supervisor.ts'
import { shmOf } from './traces.ts'

/** The sticky bit says to programs that begin early, such as Ray, that the files are still to come. */
const NOT_READY = 0o1755

/** Entry by entry, since `cp -a sent/. work` would clear that bit. */
const COPY_WORK =
  'find sent/ -mindepth 1 -maxdepth 1 -exec cp -dR --preserve=mode,timestamps --reflink=auto -t work {} + && chmod 0755 work'

/** Installers in the job run it too. */
const LINKED_VENV = new URL('./supervisor/linked_venv.py', import.meta.url)

const READING_MS = 500

export class ProcessSandbox {
  readonly layout: Layout
  network: SharedNetwork | undefined
  readonly #shared: Shared
  readonly #name: JobName
  readonly #attached = new Set<string>()
  #supervisor: Supervisor | undefined
  #first: SandboxProcess | undefined
  #gpuVariables: Record<string, string> = {}
  /** Folders of the driver that the linker does not know, as on GKE. Only a mount could give the job another cache. */
  #driverFolders: string[] = []
  #cpuMs = 0
  #memoryMib = 0
  #nextReadingMs = 0

  constructor(shared: Shared, name: JobName) {
    this.#shared = shared
    this.#name = name
    this.layout = new Layout(shared, name)
  }

  get supervisor(): Supervisor {
    if (this.#supervisor !== undefined) return this.#supervisor
    throw new PrivilegedError('no-sandbox', `job ${this.#name} has no sandbox`)
  }

  async create(spec: SandboxSpec): Promise<SandboxProcess> {
    const { layout } = this
    const { argv, env, venv, binds = [], logFile } = spec
    if (layout.writable.length > 0) throw new PrivilegedError('bad-argument', `job ${this.#name} has a sandbox already`)
    for (const name of ['ray', 'ray/output', 'env']) layout.own(layout.path(name))
    layout.own(layout.path('work'), NOT_READY)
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
    // As in the full sandbox, since pip's settings name files there.
    layout.readable.push('/etc')
    await layout.borrow(spec.folder)
    await this.#confine(spec.limits, [])
    return await this.#startFirst({ argv, env, cwd: layout.path('build'), stdout: 'pipe', stderr: logFile }, logFile)
  }

  /** If the end of the sandbox kills the program, `exited` resolves after that of the first one. */
  async exec(spec: ExecSpec): Promise<SandboxProcess> {
    if (spec.inImage === true || spec.task !== undefined)
      throw new PrivilegedError('bad-argument', 'a process sandbox has no image')
    const running = await this.#spawn(spec)
    const exited = running.exited.then(async (end) => {
      if (end.signal === 'SIGKILL' && this.supervisor.isOver) await this.#first?.exited
      return end
    })
    return { ...running, exited }
  }

  async attachWork(): Promise<void> {
    await this.#once('work', async () => {
      await this.layout.refresh('sent')
      await this.#runInside("copy the job's files", { argv: ['/bin/sh', '-c', COPY_WORK] })
    })
  }

  async attach(hostDir: string, inside: string): Promise<void> {
    if (inside !== '/layer')
      throw new PrivilegedError('bad-argument', `${JSON.stringify(inside)} is no directory that can be attached to`)
    checkExists(hostDir)
    await this.#once('layer', () => this.layout.clone(hostDir, this.layout.path('layer')))
  }

  /** The venv is the job's own from the start, so only a layer is left to add, or its packages to expand. */
  async attachVenv(layer?: VenvLayer, onlyIfQuick = false): Promise<void> {
    if (layer === undefined) return onlyIfQuick ? undefined : await this.#linkVenv(null, [])
    await this.attach(layer.path, '/layer')
    await this.#once('env', () => this.#linkVenv('layer', layer.replaced))
  }

  async usage(): Promise<JobUsage> {
    if (this.#supervisor?.isOver !== false) return { cpuMs: this.#cpuMs, memoryMib: 0 }
    const { cpuMs, memoryMib } = await this.#supervisor.ask<Required<JobUsage>>({ verb: 'usage' })
    // A reading can miss a process that ends meanwhile.
    this.#cpuMs = Math.max(this.#cpuMs, cpuMs)
    return { cpuMs: this.#cpuMs, memoryMib }
  }

  /** The last reading, for callers that cannot wait. It asks for the next. */
  recentMemoryMib(): number {
    if (performance.now() < this.#nextReadingMs) return this.#memoryMib
    this.#nextReadingMs = Infinity
    void this.usage()
      .then(({ memoryMib = 0 }) => (this.#memoryMib = memoryMib))
      .catch(() => {})
      .finally(() => (this.#nextReadingMs = performance.now() + READING_MS))
    return this.#memoryMib
  }

  killLargest(): void {
    this.#memoryMib = 0
    this.#supervisor?.ask({ verb: 'evict' }).catch(() => {})
  }

  /** Begins the end at once, so that `close` does not wait behind a long copy. */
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
    const { paths: use, groups } = await prepareNodes(gpus)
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
    const argv = program.argv.map((word) => layout.relocate(word))
    const env = Object.fromEntries(Object.entries(program.env).map(([name, value]) => [name, layout.relocate(value)]))
    const running = await this.#spawn({ ...program, argv, env })
    const exited = running.exited.then(async (end) => {
      supervisor.end()
      const reason = await supervisor.ended
      if (reason !== '') note(logFile, reason)
      return end
    })
    const kill = (signal: NodeJS.Signals): void => (signal === 'SIGKILL' ? supervisor.end() : running.kill(signal))
    this.#first = { ...running, pid: supervisor.id?.pid ?? -1, exited, kill }
    return this.#first
  }

  async #linkVenv(source: string | null, replaced: readonly string[]): Promise<void> {
    const venv = { source: source && this.layout.path(source), venv: this.layout.path('env'), replaced }
    await this.#runInside("make the job's venv", { argv: [], venv })
  }

  /** Whatever writes to the job's folders has only the job's rights. */
  async #runInside(what: string, program: Pick<Program, 'argv' | 'venv'>): Promise<void> {
    const place = { env: { PATH: '/usr/bin:/bin' }, cwd: this.layout.root, stdout: 'pipe', stderr: 'pipe' }
    const running = await this.supervisor.spawn({ ...program, ...place, stdin: 'ignore' })
    const [said, { code }] = await Promise.all([text(running.stdout as Readable), running.exited])
    if (code !== 0) throw new PrivilegedError('attach-failed', `cannot ${what}: ${lastLines(said)}`)
  }

  async #once(name: string, attach: () => Promise<void>): Promise<void> {
    if (this.#attached.has(name)) return
    await attach()
    this.#attached.add(name)
  }
}

/**
 * By UUID, since numbers depend on which device nodes a program can open. Some programs, such as vLLM up to 0.20, accept
 * only numbers, so nothing is set if there is no GPU to hide.
 */
function gpuVariables(gpus: readonly GpuDevice[]): Record<string, string> {
  const nvidia = gpus.filter(({ driver }) => driver !== 'amd')
  return nvidia.length === 0 || areAllGpus(nvidia)
    ? {}
    : { CUDA_VISIBLE_DEVICES: nvidia.map(({ uuid }) => uuid).join() }
}

function note(logFile: string, line: string): void {
  try {
    const log = openLog(logFile)
    using _ = { [Symbol.dispose]: () => closeSync(log) }
    appendFileSync(log, `swarm: ${line}\n`)
  } catch {
    // The log is gone with its lease.
  }
}
