/** Machines on this host's loopback that run the clone's code: as root, as unprivileged users and in containers. */
import { chmodSync, existsSync, mkdtempSync } from 'node:fs'
import { mkdir, rm, symlink } from 'node:fs/promises'
import { basename, join } from 'node:path'
import { defaultDataDir, stateDir } from '../../node/core/config/paths.ts'
import { Watchdog } from '../local/watchdog.ts'
import { output, type Variables } from './command.ts'
import { Containerd } from './containerd.ts'
import { setUpHome } from './home.ts'
import { TestMachine, type MachinePlace } from './machine.ts'
import { PortBlock } from './port-block.ts'

export const CLONE = join(import.meta.dirname, '../..')
const PORTS_PER_MACHINE = 10

export interface MachineOptions {
  env?: Variables
  /** By default 0 in a container, and otherwise one that has no account. */
  uid?: number
  /** Whether `swarm setup` has yet to run there. */
  isBare?: boolean
}

/** What this host lacks for a site. */
export function siteMissing(): string[] {
  const programs = ['containerd', 'tini', 'python3'].filter((name) => !existsSync(`/usr/bin/${name}`))
  return process.getuid?.() === 0 ? programs : ['root', ...programs]
}

export class Site {
  // Not TMPDIR, which other users may be unable to enter.
  readonly folder = mkdtempSync('/var/tmp/site-')
  /** All machines can read it. */
  readonly shared = join(this.folder, 'shared')
  readonly ports = new PortBlock()
  readonly #code = join(this.folder, 'code')
  readonly #machines: TestMachine[] = []
  readonly #watchdog = new Watchdog()
  #containerd: Promise<Containerd> | undefined

  constructor() {
    chmodSync(this.folder, 0o755)
    this.#watchdog.add(['rm', '-rf', this.folder])
  }

  containerd(): Promise<Containerd> {
    return (this.#containerd ??= Containerd.start(mkdtempSync(join(this.folder, 'containerd-'))))
  }

  /** The settings of one more node, which keep it on loopback. */
  settings(name: string): Variables {
    const port = this.ports.take(PORTS_PER_MACHINE)
    const installers = Object.entries(process.env).filter(([key]) => /^(PIP_|UV_|SSL_CERT_|NODE_EXTRA_CA)/.test(key))
    return {
      ...(Object.fromEntries(installers) as Variables),
      SWARM_NAME: name,
      SWARM_NETWORK: basename(this.folder).toLowerCase(),
      SWARM_PROFILE: 'testnet',
      SWARM_MDNS: 'false',
      SWARM_MAP_PORTS: 'false',
      SWARM_PUBLIC_DHT: 'false',
      SWARM_LISTEN: `/ip4/127.0.0.1/tcp/${port}`,
      SWARM_MESH_PORTS: `${port + 1}-${port + PORTS_PER_MACHINE - 1}`
    }
  }

  /** Root on this host, with the environments and the copy of Swarm's files that it has already. */
  async root(name: string, { env }: Pick<MachineOptions, 'env'> = {}): Promise<TestMachine> {
    const place = await this.#place(name, { uid: 0, isBare: true })
    const own = {
      PATH: `${CLONE}/scripts:${process.env['PATH'] ?? ''}`,
      XDG_DATA_HOME: join(defaultDataDir(), '..'),
      XDG_STATE_HOME: join(stateDir(), '..'),
      SWARM_DATA_DIR: join(place.home, '.local/share/swarm')
    }
    return this.#add({ ...place, env: { ...place.env, ...own, ...env }, enter: () => [] })
  }

  /** A user without any privilege or subordinate ids. */
  async user(name: string, options: MachineOptions = {}): Promise<TestMachine> {
    // The number of a reserved port is also a uid that no other site has.
    const place = await this.#place(name, { uid: this.ports.take(), ...options })
    // The clone may be in a directory that only root can enter.
    const mount = ['unshare', '-m', 'sh', '-c', 'mount --bind "$0" "$1" && shift && exec "$@"', CLONE, this.#code]
    return this.#add({ ...place, enter: () => [...mount, ...asUser(place.uid)] })
  }

  /**
   * A container with this host's programs, no tun and a /dev/shm of 64 MiB.
   * @param flags for `ctr run`, such as `--cpus` and `--memory-limit`
   */
  async container(name: string, options: MachineOptions = {}, flags: string[] = []): Promise<TestMachine> {
    const place = await this.#place(name, options, '/root')
    const rootfs = join(this.folder, name, 'rootfs')
    await mkdir(rootfs)
    await output(['install', '-d', '-m', '1777', join(rootfs, 'tmp'), join(rootfs, 'var/tmp')])
    for (const link of ['bin', 'sbin', 'lib', 'lib64']) await symlink(`usr/${link}`, join(rootfs, link))
    const mounts = [
      ...['/usr', '/etc', '/opt'].flatMap((path) => bind(path, path, 'ro')),
      ...bind(CLONE, this.#code, 'ro'),
      ...bind(this.shared, this.shared, 'ro'),
      ...bind(place.home, '/root', 'rw'),
      ...bind(place.project, place.project, 'rw'),
      ...CGROUP_MOUNT
    ]
    const containerd = await this.containerd()
    const id = await containerd.run(['--rootfs', '--env', 'PATH=/usr/bin', ...mounts, ...flags], rootfs, [
      'tini',
      'sleep',
      'infinity'
    ])
    return this.#add({ ...place, enter: () => [...containerd.enter(id), ...asUser(place.uid)] })
  }

  async #place(name: string, options: MachineOptions, homeSeenAt?: string): Promise<Omit<MachinePlace, 'enter'>> {
    const { uid = 0, isBare = false } = options
    const home = join(this.folder, name, 'home')
    const project = join(this.folder, name, 'project')
    const HOME = homeSeenAt ?? home
    const env = { HOME, PATH: `${this.#code}/scripts:/usr/bin:/bin`, ...this.settings(name), ...options.env }
    for (const path of [this.#code, this.shared, project]) await mkdir(path, { recursive: true })
    await mkdir(home, { mode: 0o700 })
    if (!isBare) await setUpHome(home, HOME)
    await output(['chown', '-hR', `${uid}:${uid}`, home, project])
    return { name, uid, home, project, env }
  }

  #add(place: MachinePlace): TestMachine {
    const machine = new TestMachine(place)
    this.#machines.push(machine)
    this.#watchdog.add(machine.command(['swarm', 'stop', '--force']))
    return machine
  }

  async close(): Promise<void> {
    await Promise.allSettled(this.#machines.map((machine) => machine.swarm('stop', '--force')))
    await (await this.#containerd)?.close()
    await rm(this.folder, { recursive: true, force: true, maxRetries: 5 })
    this.#watchdog.close()
    this.ports.close()
  }
}

/** Docker and Kubernetes show a container its cgroup; `ctr` does so only on request. */
export const CGROUP_MOUNT = ['--mount', 'type=cgroup,src=cgroup,dst=/sys/fs/cgroup,options=ro']

function bind(from: string, to: string, mode: 'ro' | 'rw'): string[] {
  return ['--mount', `type=bind,src=${from},dst=${to},options=rbind:${mode}`]
}

function asUser(uid: number): string[] {
  return ['setpriv', `--reuid=${uid}`, `--regid=${uid}`, '--clear-groups']
}
