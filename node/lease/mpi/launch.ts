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
const WRITE_MS = 60_000
/** Its arguments are a folder, and then the name and text of each file. */
const WRITE_FILES =
  'mkdir -p "$0"; cd "$0"; while [ $# -gt 0 ]; do printf %s "$2" > "$1"; shift 2; done; chmod +x agent'

export interface LeaseMpiOptions {
  self: PeerId
  name: JobName
  root: string
  info: () => { isPerNode?: boolean; driver: PeerId | undefined } | undefined
  effect: { units: readonly UnitOffer[] }
  /** Aborted when no program of the lease runs any more. */
  ended: AbortSignal
  privileged: Pick<Privileged, 'listen' | 'exec'>
  network: { readonly members: ReadonlyArray<{ peer: PeerId; address: string }> }
  openShell: () => Promise<Duplex>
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

  /** For the program and for shells. Not for a setup script, which runs on each member alone. */
  withVariables<T extends { own?: Record<string, string> }>(options: T): T {
    return { ...options, own: { ...this.#variables, ...options.own } }
  }

  /** What this member runs of the job's command. With `--per-node`, a second `mpirun` would make a second world. */
  command(command: string[]): string[] {
    return this.#isFollower && isMpiLauncher(command) ? ['true'] : command
  }

  /** @param env the job's own variables */
  async open(env: Record<string, string>): Promise<void> {
    const { self, info, effect, network, root } = this.#options
    const { members } = network
    const first = info()?.isPerNode === true ? members[0] : members.find(({ peer }) => peer === info()?.driver)
    const own = members.find(({ peer }) => peer === self)
    if (members.length < 2 || isMpiLocal(env) || first === undefined || own === undefined) return
    const cpus = Math.floor(effect.units.reduce((sum, unit) => sum + unit.cpus, 0))
    const place = {
      root,
      addresses: [first, ...members.filter((member) => member !== first)].map(({ address }) => address),
      slots: effect.units.filter(isGpu).length || Math.max(1, cpus),
      hasGpus: effect.units.some(isGpu)
    }
    // Open MPI would not find the launcher's working directory here, and silently run in the home folder.
    await Promise.all([this.#write(mpiFiles(place)), root === '' && this.#listen(own.address, first.address)])
    this.#isFollower = own !== first
    this.#variables = mpiVariables(place)
  }

  /** Written by the job's user, because the folder is the job's. */
  async #write(files: Record<string, string>): Promise<void> {
    const { privileged, name, root } = this.#options
    const argv = ['/bin/sh', '-ec', WRITE_FILES, root + MPI_FOLDER, ...Object.entries(files).flat()]
    const env = { PATH: '/usr/bin:/bin' }
    const writer = await privileged.exec(name, { argv, env, cwd: '/', stdin: 'ignore', stdout: 'pipe' })
    writer.stdout?.resume()
    const exit = await within(WRITE_MS, writer.exited)
    if (exit?.code !== 0) throw new Error(`could not write the MPI host files to ${MPI_FOLDER}`)
  }

  async #listen(address: string, launcherAddress: string): Promise<void> {
    const { privileged, name, ended } = this.#options
    const listener = await privileged.listen(name, address, MPI_LAUNCH_PORT)
    listener.on('error', () => {})
    listener.on('connection', (socket: Socket) => {
      socket.on('error', () => {})
      // WireGuard authenticates the source address.
      if (socket.remoteAddress !== launcherAddress || this.#sockets.size >= MAX_LAUNCHES) socket.destroy()
      else void this.#serve(socket)
    })
    const close = (): void => {
      listener.close()
      for (const socket of this.#sockets) socket.destroy()
    }
    if (ended.aborted) close()
    else ended.addEventListener('abort', close, { once: true })
  }

  /** A connection counts until its shell is closed, even if the agent left before that had started. */
  async #serve(socket: Socket): Promise<void> {
    this.#sockets.add(socket)
    const shell = await this.#options.openShell().catch(() => undefined)
    if (shell !== undefined && !socket.destroyed) await new Promise((done) => pipeline(socket, shell, socket, done))
    shell?.destroy()
    socket.destroy()
    this.#sockets.delete(socket)
  }
}
