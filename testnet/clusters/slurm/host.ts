/**
 * A host of the Slurm cluster: a set of namespaces with its own hostname, network, processes and temporary directories.
 */
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { join, relative } from 'node:path'
import { cacheFolder } from '../../../node/core/disk/user-folders.ts'
import { output } from '../../rootless/command.ts'
import { CLONE } from '../../rootless/site.ts'
import { bundledCopy } from '../code.ts'

/** Where `unpack.sh` puts Slurm. */
export const SLURM_PACKAGES_DIR = join(cacheFolder(), 'swarm-slurm')

const BOOT_SCRIPT = `name=$1 site=$2 clone=$3 packages=$4 copy=$5 disk=$2/disks/$1
hostname "$name"
ip link set lo up
mount --bind "$clone" "$site/code"
mount --bind -o ro "$copy" "$site/copy"
mount -t tmpfs -o mode=755 run /run
mount -t tmpfs shm /dev/shm
mkdir /run/etc /run/work /run/munge
mount -t overlay usr -o "lowerdir=/usr:$packages/usr" /usr
mount -t overlay etc -o lowerdir=/etc,upperdir=/run/etc,workdir=/run/work /etc
cp -r --remove-destination "$site/etc/." /etc
install -d -m 1777 "$disk/tmp" "$disk/var/tmp"
mkdir "$disk$site"
mount --rbind "$site" "$disk$site"
mount --bind "$disk/tmp" /tmp
mount --rbind "$disk/var/tmp" /var/tmp
echo ready
exec sleep infinity`

export class Host {
  /** The directory in which the test can see the host's `tmp` and `var/tmp`. */
  readonly disk: string
  /** The path of `bundledCopy` on this host, where every user can read it. */
  readonly copy: string
  readonly #process: ChildProcess

  private constructor(disk: string, copy: string, child: ChildProcess) {
    this.disk = disk
    this.copy = copy
    this.#process = child
  }

  /** @param site a directory in /var/tmp that all hosts share. Its `etc` is copied over each host's /etc. */
  static async start(name: string, site: string): Promise<Host> {
    const copy = await bundledCopy()
    // Swarm's own files are nested in the copy of its dependencies.
    const copyRoot = join(copy, '../..')
    // Because of the PID namespace, all of the host's processes die with this process.
    const isolationArgs = ['--pdeathsig', 'KILL', 'unshare', '-mnupf', '--mount-proc', '--kill-child', 'tini', '--']
    const argv = [...isolationArgs, 'sh', '-ec', BOOT_SCRIPT, 'sh', name, site, CLONE, SLURM_PACKAGES_DIR, copyRoot]
    const child = spawn('setpriv', argv, { stdio: ['ignore', 'pipe', 'inherit'] })
    await once(child.stdout, 'readable', { signal: AbortSignal.timeout(60_000) })
    if (child.stdout.read() === null) throw new Error(`the host ${name} did not start`)
    return new Host(join(site, 'disks', name), join(site, 'copy', relative(copyRoot, copy)), child)
  }

  /** Identifies the host's network namespace, as in `ip link set DEVICE netns PID`. */
  get pid(): number {
    return Number(this.#process.pid)
  }

  /** The argv prefix that runs a command on this host as root. */
  enter(): string[] {
    return ['nsenter', '-t', String(this.pid), '-m', '-n', '-u', `--pid=/proc/${this.pid}/ns/pid_for_children`]
  }

  /** Runs a script as root. */
  sh(script: string): Promise<string> {
    return output([...this.enter(), 'env', '-i', 'PATH=/usr/sbin:/usr/bin', 'sh', '-ec', script])
  }

  /** Creates a veth pair: `downlink` on this host, and `uplink` on `other`, which uses it as its default route. */
  async link(address: string, other: Host, otherAddress: string): Promise<void> {
    const vethArgs = ['downlink', 'type', 'veth', 'peer', 'name', 'uplink', 'netns', String(other.pid)]
    await output(['nsenter', '-t', String(this.pid), '-n', 'ip', 'link', 'add', 'name', ...vethArgs])
    await this.sh(`ip addr add ${address}/24 dev downlink; ip link set downlink up`)
    await other.sh(
      `ip addr add ${otherAddress}/24 dev uplink; ip link set uplink up; ip route add default via ${address}`
    )
  }

  async close(): Promise<void> {
    if (this.#process.kill('SIGKILL')) await once(this.#process, 'exit')
  }
}
