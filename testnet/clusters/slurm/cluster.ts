/**
 * A real Slurm cluster with no external route: outside ─ login node (NAT) ─ compute node. Its GPUs are only declared,
 * not real.
 */
import { randomBytes } from 'node:crypto'
import { existsSync } from 'node:fs'
import { mkdir, readdir, readFile, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { GIVEN_COPY } from '../../../node/core/code/copies.ts'
import { hasPrivilege } from '../../../node/machine/privileged/capabilities.ts'
import { until } from '../../local/process.ts'
import { output, type Variables } from '../../rootless/command.ts'
import { setUpHome } from '../../rootless/home.ts'
import { TestMachine } from '../../rootless/machine.ts'
import { Site } from '../../rootless/site.ts'
import { Host, SLURM_PACKAGES_DIR } from './host.ts'

export const ADDRESSES = { outside: '10.81.0.1', login: '10.81.0.2', loginInside: '10.81.1.1', compute: '10.81.1.2' }
const STUDENT_UID = 47_110

/**
 * Home subdirectories that are slow to rebuild and hold no test state: Python environments, the compile cache and the
 * code for compute nodes.
 */
const CACHES = ['.cache/swarm/node', '.local/share/swarm/environments', '.local/share/swarm/slurm/code']

const SLURM_CONF = `ClusterName=test
SlurmctldHost=login
SlurmUser=root
AuthType=auth/munge
StateSaveLocation=/run/slurmctld
SlurmdSpoolDir=/run/slurmd
SlurmctldPidFile=/run/slurmctld.pid
SlurmctldLogFile=/tmp/slurmctld.log
SlurmdLogFile=/tmp/slurmd.log
ProctrackType=proctrack/linuxproc
SelectType=select/cons_tres
SelectTypeParameters=CR_CPU_Memory
SlurmdParameters=config_overrides
SchedulerParameters=batch_sched_delay=0
PreemptType=preempt/partition_prio
PreemptMode=REQUEUE
ReturnToService=2
MpiDefault=none
DefMemPerCPU=2000
GresTypes=gpu
NodeName=compute CPUs=16 RealMemory=64000 Gres=gpu:4
PartitionName=main Nodes=compute Default=YES MaxTime=2-0
PartitionName=short Nodes=compute MaxTime=30
PartitionName=urgent Nodes=compute PriorityTier=2
`

const MUNGED = 'munged --force --key-file /etc/slurm/munge.key --seed-file /run/munge/seed --log-file /run/munge/log'

/** The prerequisites for a cluster that this machine lacks. */
export function slurmMissing(): string[] {
  return [
    ...(hasPrivilege() ? [] : ['root']),
    ...['/usr/bin/tini', '/usr/bin/python3', '/usr/sbin/nft'].filter((path) => !existsSync(path)),
    ...(existsSync(SLURM_PACKAGES_DIR) ? [] : ['Slurm (run testnet/clusters/slurm/unpack.sh)'])
  ]
}

export class SlurmCluster {
  /** Provides the temporary directory that all machines share, and the node settings of each. */
  readonly site: Site
  /** Represents the internet. It forwards packets, so a test can attach other networks. */
  readonly outside: Host
  readonly login: Host
  readonly compute: Host

  private constructor(site: Site, outside: Host, login: Host, compute: Host) {
    this.site = site
    this.outside = outside
    this.login = login
    this.compute = compute
  }

  static async start(site: Site = new Site()): Promise<SlurmCluster> {
    await writeConfiguration(site.folder)
    const host = (name: string) => Host.start(name, site.folder)
    const cluster = new SlurmCluster(site, await host('outside'), await host('login'), await host('compute'))
    try {
      await cluster.#boot()
    } catch (error) {
      await cluster.close()
      throw error
    }
    return cluster
  }

  async #boot(): Promise<void> {
    const { outside, login, compute } = this
    await outside.link(ADDRESSES.outside, login, ADDRESSES.login)
    await login.link(ADDRESSES.loginInside, compute, ADDRESSES.compute)
    await outside.sh('echo 1 > /proc/sys/net/ipv4/ip_forward')
    await login.sh(
      `nft 'table ip nat { chain out { type nat hook postrouting priority 100; oif uplink masquerade; }; }'`
    )
    await this.setForwarding(true)
    await login.sh(`${MUNGED}; mkdir /run/slurmctld`)
    await this.startController()
    await compute.sh(`${MUNGED}; mkdir /run/slurmd; for n in 0 1 2 3; do mknod /run/nvidia$n c 1 3; done; slurmd`)
    await until('an idle compute node', async () => /^idle$/m.test(await login.sh('sinfo -h -o %t')), 60_000)
  }

  /** Without forwarding, the compute node reaches only the login node. */
  async setForwarding(isOn: boolean): Promise<void> {
    await this.login.sh(`echo ${Number(isOn)} > /proc/sys/net/ipv4/ip_forward`)
  }

  async startController(): Promise<void> {
    await this.login.sh('slurmctld')
  }

  /** Stops slurmctld. Existing allocations keep running. */
  async stopController(): Promise<void> {
    await this.login.sh('pid=$(cat /run/slurmctld.pid); kill $pid; timeout 60 tail -s 0.1 --pid $pid -f /dev/null')
  }

  /**
   * The cluster's one unprivileged user, on the login node. `swarm setup` has run in their home directory, which the
   * compute node shares.
   */
  student(env: Variables = {}): Promise<TestMachine> {
    return this.#machine('student', this.login, STUDENT_UID, env)
  }

  /** A machine outside of the cluster, which only submits jobs. */
  laptop(env: Variables = {}, name = 'laptop'): Promise<TestMachine> {
    return this.#machine(name, this.outside, STUDENT_UID + 1, env)
  }

  async #machine(name: string, host: Host, uid: number, extraEnv: Variables): Promise<TestMachine> {
    const { folder } = this.site
    const home = join(folder, name, 'home')
    const project = join(folder, name, 'project')
    if (host === this.login && !existsSync(home)) await setUpHome(home, home)
    for (const path of [home, project]) await mkdir(path, { recursive: true })
    await output(['chown', '-hR', `${uid}:${uid}`, home, project])
    const settings = this.site.settings(name)
    const SWARM_LISTEN = String(settings['SWARM_LISTEN']).replace('127.0.0.1', '0.0.0.0')
    const env = {
      HOME: home,
      PATH: `${folder}/code/scripts:/usr/bin:/bin`,
      [GIVEN_COPY]: host.copy,
      ...settings,
      SWARM_LISTEN,
      ...extraEnv
    }
    const enter = () => [...host.enter(), 'setpriv', `--reuid=${uid}`, `--regid=${uid}`, '--clear-groups']
    return new TestMachine({ name, uid, home, project, env, enter })
  }

  /**
   * Stops the cluster, and deletes everything in its site directory except the code and caches, so that the next
   * cluster can reuse it.
   */
  async vacate(): Promise<void> {
    await this.#stopHosts()
    const caches = ['student', 'laptop'].flatMap((name) => CACHES.map((path) => join(name, 'home', path)))
    const preservedPaths = ['code', 'copy', ...caches].map((path) => join(this.site.folder, path))
    await removeExcept(this.site.folder, preservedPaths)
  }

  async close(): Promise<void> {
    await this.#stopHosts()
    await this.site.close()
  }

  async #stopHosts(): Promise<void> {
    for (const host of [this.compute, this.login, this.outside]) await host.close()
  }
}

async function removeExcept(folder: string, preservedPaths: readonly string[]): Promise<void> {
  for (const path of (await readdir(folder)).map((name) => join(folder, name))) {
    if (preservedPaths.some((each) => each.startsWith(`${path}/`))) await removeExcept(path, preservedPaths)
    else if (!preservedPaths.includes(path)) await rm(path, { recursive: true, force: true, maxRetries: 5 })
  }
}

async function writeConfiguration(site: string): Promise<void> {
  const account = `student:x:${STUDENT_UID}:${STUDENT_UID}::${site}/student/home:/bin/sh\n`
  const files = {
    hosts: `127.0.0.1 localhost outside\n${ADDRESSES.loginInside} login\n${ADDRESSES.compute} compute\n`,
    'resolv.conf': 'nameserver 127.0.0.1\n',
    passwd: (await readFile('/etc/passwd', 'utf8')) + account,
    group: `${await readFile('/etc/group', 'utf8')}student:x:${STUDENT_UID}:\n`,
    'slurm/slurm.conf': SLURM_CONF,
    'slurm/gres.conf': 'Name=gpu File=/run/nvidia[0-3]\n'
  }
  for (const path of ['code', 'copy', 'etc/slurm']) await mkdir(join(site, path), { recursive: true })
  for (const [path, text] of Object.entries(files)) await writeFile(join(site, 'etc', path), text)
  await writeFile(join(site, 'etc/slurm/munge.key'), randomBytes(64), { mode: 0o600 })
}
