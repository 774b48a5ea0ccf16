/** Whether a job has a process group or an MPI world at one moment, and what it connects to, from `/proc`. */
import { createReadStream } from 'node:fs'
import { readdir, readFile, readlink, stat } from 'node:fs/promises'
import { basename } from 'node:path'
import { buffer } from 'node:stream/consumers'

/** The job decides how much there is to read. */
const MAX_BYTES = 2 ** 20
const MAX_PROCESSES = 256
const MAX_THREADS = 1024
const MAX_EXECUTABLES = 1024

/** Gloo and NCCL run these threads for as long as a group exists. */
const GROUP_THREAD = /^(gloo_tcp_loop|pt_gloo_runloop|pt_nccl_)/
/** The symbol in C and Fortran. A program that only loads the library, as some builds of torch do, starts no world. */
const CALLS_MPI_INIT = /\0(MPI_Init(_thread)?|mpi_init(_thread)?(_f08)?_)\0/
const MPI_LIBRARY = /\/libmpi(ch)?[-._][^/\n]*$/m
/** The variables in which Open MPI and MPICH give the size of a world, and of its part on this machine. */
const MPI_SIZES = [
  ['OMPI_COMM_WORLD_SIZE', 'OMPI_COMM_WORLD_LOCAL_SIZE'],
  ['PMI_SIZE', 'MPI_LOCALNRANKS']
]

export interface JobActivity {
  /** `confined` is a world of several processes, all of which are here although `mpirun` had other members. */
  group?: 'started' | 'confined'
  /** Its TCP sockets, also those in TIME_WAIT. Empty without a network namespace. */
  sockets: Array<{ localPort: number; remoteAddress: string; remotePort: number }>
}

/** Reads the activity of one job. */
export class ActivityReader {
  /** Whether an executable calls `MPI_Init`, by its identity. */
  readonly #executables = new Map<string, boolean>()

  /** Rejects if it cannot list all sockets. @param networkPid a process in the job's network namespace */
  async read(pids: number[], networkPid: number | undefined): Promise<JobActivity> {
    let group: JobActivity['group']
    // A process can end at any moment.
    for (const pid of pids.slice(0, MAX_PROCESSES)) group ??= await this.#groupOf(pid).catch(() => undefined)
    // Last, so that a group which was seen has had the time to connect.
    const sockets = networkPid === undefined ? [] : await readSockets(networkPid)
    return { ...(group && { group }), sockets }
  }

  async #groupOf(pid: number): Promise<JobActivity['group']> {
    const environ = `\0${await readStart(`/proc/${pid}/environ`).catch(() => '')}`
    const valueOf = (name: string): string | undefined => environ.split(`\0${name}=`)[1]?.split('\0')[0]
    const hasHosts = valueOf('SWARM_MPI_HOSTS') !== undefined
    // Ray's many threads and a setup script are not the program. Another user's variables may be unreadable.
    if (environ !== '\0' && !hasHosts && valueOf('SWARM_NODE_RANK') === undefined) return undefined
    // A Slurm step that asks for some of the nodes leaves out the others on purpose.
    if (![undefined, valueOf('SLURM_JOB_NUM_NODES')].includes(valueOf('SLURM_STEP_NUM_NODES'))) return undefined
    for (const [size, localSize] of MPI_SIZES.map((names) => names.map(valueOf))) {
      if (size === undefined || localSize === undefined) continue
      return size === localSize && size !== '1' && hasHosts ? 'confined' : 'started'
    }
    if (await hasGroupThread(pid)) return 'started'
    // Only the job's user can open an executable in a shared directory, and not even root.
    const startsWorld = await this.#callsMpiInit(`/proc/${pid}/exe`).catch(() => isLinkedWithMpi(pid))
    return startsWorld ? 'started' : undefined
  }

  async #callsMpiInit(executable: string): Promise<boolean> {
    const { dev, ino, mtimeMs } = await stat(executable)
    const identity = `${dev} ${ino} ${mtimeMs}`
    const calls = this.#executables.get(identity) ?? CALLS_MPI_INIT.test(await readStart(executable))
    if (this.#executables.size < MAX_EXECUTABLES) this.#executables.set(identity, calls)
    return calls
  }
}

async function hasGroupThread(pid: number): Promise<boolean> {
  for (const thread of (await readdir(`/proc/${pid}/task`)).slice(0, MAX_THREADS))
    if (GROUP_THREAD.test(await readFile(`/proc/${pid}/task/${thread}/comm`, 'utf8').catch(() => ''))) return true
  return false
}

/** Python is left out: it may have loaded the library with torch, and it tells of its worlds itself. */
async function isLinkedWithMpi(pid: number): Promise<boolean> {
  if (basename(await readlink(`/proc/${pid}/exe`)).startsWith('python')) return false
  return MPI_LIBRARY.test(await readStart(`/proc/${pid}/maps`))
}

async function readSockets(pid: number): Promise<JobActivity['sockets']> {
  const sockets: JobActivity['sockets'] = []
  for (const name of ['tcp', 'tcp6']) {
    const table = await readStart(`/proc/${pid}/net/${name}`)
    if (table.length > MAX_BYTES) throw new Error('the job has too many sockets to list')
    for (const [, local, address = '', remote] of table.matchAll(/^ *\d+: \w+:(\w+) (\w+):(\w+)/gm))
      sockets.push({ localPort: Number(`0x${local}`), remoteAddress: ipOf(address), remotePort: Number(`0x${remote}`) })
  }
  return sockets
}

async function readStart(path: string): Promise<string> {
  return (await buffer(createReadStream(path, { end: MAX_BYTES }))).toString('latin1')
}

/** The kernel prints an address as little-endian words. */
function ipOf(hex: string): string {
  const bytes = Buffer.from(hex, 'hex').swap32()
  return bytes.length === 4 ? bytes.join('.') : bytes.toString('hex').replaceAll(/.{4}(?!$)/g, '$&:')
}
