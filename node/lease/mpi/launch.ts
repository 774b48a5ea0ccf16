/**
 * Lets `mpirun` start its daemons on the other members. In place of SSH it calls `_swarm_attach/mpi_agent.py`, which
 * connects here over the mesh and gets a shell like that of `swarm job exec`.
 */
import type { Socket } from 'node:net'
import { type Duplex, pipeline } from 'node:stream'
import { isGpu } from '../../../protocol/fit/units.ts'
import type { PeerId, UnitOffer } from '../../../protocol/messages/messages.ts'
import { within } from '../../core/waiting.ts'
import type { JobName } from '../../machine/privileged/names.ts'
import type { Privileged } from '../../machine/privileged/verbs.ts'
import { isMpiLauncher, isMpiLocal } from './command.ts'
import { MPI_FOLDER, MPI_LAUNCH_PORT, mpiFiles, mpiVariables } from './variables.ts'

/** Each running `mpirun` has one connection, which costs the node a process and some descriptors. */
const MAX_LAUNCHES = 32
const WRITE_TIMEOUT_MS = 60_000
/** A shell script whose arguments are a directory, followed by the name and content of each file. */
const WRITE_FILES_SCRIPT =
  'mkdir -p "$0"; cd "$0"; while [ $# -gt 0 ]; do printf %s "$2" > "$1"; shift 2; done; chmod +x agent'

export interface LeaseMpiOptions {
  self: PeerId
  name: JobName
  /** The prefix of paths in the sandbox. Empty if it has its own mount namespace. */
  root: string
  /** Returns the job's details, once they are known. `driver` is the job's lead. */
  info: () =>
    | { isPerNode?: boolean; gpusByRank?: readonly number[] | undefined; driver: PeerId | undefined }
    | undefined
  /** The lease's units. */
  effect: { units: readonly UnitOffer[] }
  /** Aborted when no program of the lease runs any more. */
  ended: AbortSignal
  privileged: Pick<Privileged, 'listen' | 'exec'>
  network: { readonly members: ReadonlyArray<{ peer: PeerId; address: string }> }
  openShell: () => Promise<Duplex>
  /** Called when the `mpirun` of a member has connected to this one. */
  onLaunch: (launcher: PeerId) => void
}

export class LeaseMpi {
  readonly #options: LeaseMpiOptions
  readonly #sockets = new Set<Socket>()
  #variables: Record<string, string> = {}
  /** Whether another member runs `mpirun`. */
  #isFollower = false

  constructor(options: LeaseMpiOptions) {
    this.#options = options
  }

  /**
   * Adds the MPI variables to `own`, the per-process environment variables of the job's program and shells. Not used
   * for the setup script, which runs on each member independently.
   */
  withVariables<T extends { own?: Record<string, string> }>(options: T): T {
    return { ...options, own: { ...this.#variables, ...options.own } }
  }

  /**
   * Returns the command that this member should run. With `--per-node`, followers skip `mpirun`, since it would start a
   * second MPI world.
   */
  command(command: string[]): string[] {
    return this.#isFollower && isMpiLauncher(command) ? ['true'] : command
  }

  /** @param env the job's own environment variables */
  async open(env: Record<string, string>): Promise<void> {
    const { self, info, effect, network, root } = this.#options
    const { members } = network
    const launcher = info()?.isPerNode === true ? members[0] : members.find(({ peer }) => peer === info()?.driver)
    const localMember = members.find(({ peer }) => peer === self)
    if (members.length < 2 || isMpiLocal(env) || launcher === undefined || localMember === undefined) return
    const cpus = Math.floor(effect.units.reduce((sum, unit) => sum + unit.cpus, 0))
    const layout = {
      root,
      addresses: [launcher, ...members.filter((member) => member !== launcher)].map(({ address }) => address),
      slots: effect.units.filter(isGpu).length || Math.max(1, cpus),
      hasGpus: effect.units.some(isGpu),
      isUnequal: new Set(info()?.gpusByRank).size > 1
    }
    // Listen only if the sandbox has its own mount namespace, so that `root` is empty. With prefixed paths, Open MPI
    // would not find the launcher's working directory here, and would silently run in the home directory.
    await Promise.all([this.#writeFiles(mpiFiles(layout)), root === '' && this.#listen(localMember.address, launcher)])
    this.#isFollower = localMember !== launcher
    this.#variables = mpiVariables(layout)
  }

  /** Writes as the job's user, who owns the directory. */
  async #writeFiles(files: Record<string, string>): Promise<void> {
    const { privileged, name, root } = this.#options
    const argv = ['/bin/sh', '-ec', WRITE_FILES_SCRIPT, root + MPI_FOLDER, ...Object.entries(files).flat()]
    const env = { PATH: '/usr/bin:/bin' }
    const writer = await privileged.exec(name, { argv, env, cwd: '/', stdin: 'ignore', stdout: 'pipe' })
    writer.stdout?.resume()
    const exit = await within(WRITE_TIMEOUT_MS, writer.exited)
    if (exit?.code !== 0) throw new Error(`could not write the MPI host files to ${MPI_FOLDER}`)
  }

  async #listen(address: string, launcher: { peer: PeerId; address: string }): Promise<void> {
    const { privileged, name, ended } = this.#options
    const listener = await privileged.listen(name, address, MPI_LAUNCH_PORT)
    listener.on('error', () => {})
    listener.on('connection', (socket: Socket) => {
      socket.on('error', () => {})
      // WireGuard authenticates the source address.
      if (socket.remoteAddress !== launcher.address || this.#sockets.size >= MAX_LAUNCHES) socket.destroy()
      else void this.#serve(socket, launcher.peer)
    })
    const close = (): void => {
      listener.close()
      for (const socket of this.#sockets) socket.destroy()
    }
    if (ended.aborted) close()
    else ended.addEventListener('abort', close, { once: true })
  }

  /**
   * A connection counts toward the limit until its shell closes, even if the agent disconnects before the shell starts.
   */
  async #serve(socket: Socket, launcher: PeerId): Promise<void> {
    this.#options.onLaunch(launcher)
    this.#sockets.add(socket)
    const shell = await this.#options.openShell().catch(() => undefined)
    if (shell !== undefined && !socket.destroyed) await new Promise((done) => pipeline(socket, shell, socket, done))
    shell?.destroy()
    socket.destroy()
    this.#sockets.delete(socket)
  }
}
