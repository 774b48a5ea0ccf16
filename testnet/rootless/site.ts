/**
 * A site is a set of test machines on this host's loopback interface. They run this clone's code as root, as
 * unprivileged users or in containers.
 */
import { chmodSync, existsSync, mkdtempSync } from 'node:fs'
import { mkdir, rm, symlink } from 'node:fs/promises'
import { basename, join } from 'node:path'
import { defaultDataDir, stateDir } from '../../node/core/config/paths.ts'
import { hasPrivilege } from '../../node/machine/privileged/capabilities.ts'
import { Watchdog } from '../local/watchdog.ts'
import { output, type Variables } from './command.ts'
import { Containerd } from './containerd.ts'
import { setUpHome } from './home.ts'
import { TestMachine, type TestMachineSpec } from './machine.ts'
import { PortBlock } from './port-block.ts'

export const CLONE = join(import.meta.dirname, '../..')
const PORTS_PER_MACHINE = 10

export interface MachineOptions {
  env?: Variables
  /** Defaults to 0 in a container, and otherwise to a uid that has no account. */
  uid?: number
  /** If true, the home directory stays empty, as before `swarm setup`. */
  isBare?: boolean
  /** The name of the home directory. Default: `home`. */
  homeName?: string
}

/** The prerequisites for a site that this host lacks. */
export function missingSitePrerequisites({ hasContainers = true } = {}): string[] {
  const programs = [...(hasContainers ? ['containerd', 'tini'] : []), 'python3'].filter(
    (name) => !existsSync(`/usr/bin/${name}`)
  )
  return hasPrivilege() ? programs : ['root', ...programs]
}

export class Site {
  // Avoid TMPDIR, which other users may be unable to access.
  readonly folder = mkdtempSync('/var/tmp/site-')
  /** A directory that all machines can read. */
  readonly shared = join(this.folder, 'shared')
  readonly ports = new PortBlock()
  readonly #codeDir = join(this.folder, 'code')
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

  /** Allocates ports for a new node, and returns settings that keep it on loopback. */
  settings(name: string): Variables {
    const port = this.ports.take(PORTS_PER_MACHINE)
    const installerEnv = Object.entries(process.env).filter(([key]) => /^(PIP_|UV_|SSL_CERT_|NODE_EXTRA_CA)/.test(key))
    return {
      ...(Object.fromEntries(installerEnv) as Variables),
      SWARM_NAME: name,
      SWARM_NETWORK: basename(this.folder).toLowerCase(),
      SWARM_PROFILE: 'testnet',
      SWARM_ONLY: 'anyone',
      SWARM_MDNS: 'false',
      SWARM_MAP_PORTS: 'false',
      SWARM_PUBLIC_DHT: 'false',
      SWARM_LISTEN: `/ip4/127.0.0.1/tcp/${port}`,
      SWARM_MESH_PORTS: `${port + 1}-${port + PORTS_PER_MACHINE - 1}`
    }
  }

  /**
   * Adds a machine that runs as root on this host, and reuses root's existing environments and copy of Swarm's files.
   */
  async root(name: string, { env }: Pick<MachineOptions, 'env'> = {}): Promise<TestMachine> {
    const spec = await this.#prepareMachine(name, { uid: 0, isBare: true })
    const rootEnv = {
      PATH: `${CLONE}/scripts:${process.env['PATH'] ?? ''}`,
      XDG_DATA_HOME: join(defaultDataDir(), '..'),
      XDG_STATE_HOME: join(stateDir(), '..'),
      SWARM_DATA_DIR: join(spec.home, '.local/share/swarm')
    }
    return this.#add({ ...spec, env: { ...spec.env, ...rootEnv, ...env }, enter: () => [] })
  }

  /** Adds a machine that runs as an unprivileged user with no subordinate IDs. */
  async user(name: string, options: MachineOptions = {}): Promise<TestMachine> {
    // A reserved port number doubles as a uid that no other site uses.
    const spec = await this.#prepareMachine(name, { uid: this.ports.take(), ...options })
    // Bind-mount the clone, since it may be in a directory that only root can access.
    const mount = ['unshare', '-m', 'sh', '-c', 'mount --bind "$0" "$1" && shift && exec "$@"', CLONE, this.#codeDir]
    return this.#add({ ...spec, enter: () => [...mount, ...asUser(spec.uid)] })
  }

  /**
   * Adds a container with this host's programs, no TUN device and a 64 MiB /dev/shm.
   * @param flags extra flags for `ctr run`, such as `--cpus` and `--memory-limit`
   */
  async container(name: string, options: MachineOptions = {}, flags: string[] = []): Promise<TestMachine> {
    const spec = await this.#prepareMachine(name, options, '/root')
    const rootfs = join(this.folder, name, 'rootfs')
    await mkdir(rootfs)
    await output(['install', '-d', '-m', '1777', join(rootfs, 'tmp'), join(rootfs, 'var/tmp')])
    for (const link of ['bin', 'sbin', 'lib', 'lib64']) await symlink(`usr/${link}`, join(rootfs, link))
    const mounts = [
      ...['/usr', '/etc', '/opt'].flatMap((path) => bind(path, path, 'ro')),
      ...bind(CLONE, this.#codeDir, 'ro'),
      ...bind(this.shared, this.shared, 'ro'),
      ...bind(spec.home, '/root', 'rw'),
      ...bind(spec.project, spec.project, 'rw'),
      ...CGROUP_MOUNT
    ]
    const containerd = await this.containerd()
    const id = await containerd.run(['--rootfs', '--env', 'PATH=/usr/bin', ...mounts, ...flags], rootfs, [
      'tini',
      'sleep',
      'infinity'
    ])
    return this.#add({ ...spec, enter: () => [...containerd.enter(id), ...asUser(spec.uid)] })
  }

  async #prepareMachine(
    name: string,
    options: MachineOptions,
    homeInMachine?: string
  ): Promise<Omit<TestMachineSpec, 'enter'>> {
    const { uid = 0, isBare = false, homeName = 'home' } = options
    const home = join(this.folder, name, homeName)
    const project = join(this.folder, name, 'project')
    const HOME = homeInMachine ?? home
    const env = { HOME, PATH: `${this.#codeDir}/scripts:/usr/bin:/bin`, ...this.settings(name), ...options.env }
    for (const path of [this.#codeDir, this.shared, project]) await mkdir(path, { recursive: true })
    await mkdir(home, { mode: 0o700 })
    if (!isBare) await setUpHome(home, HOME)
    await output(['chown', '-hR', `${uid}:${uid}`, home, project])
    return { name, uid, home, project, env }
  }

  #add(spec: TestMachineSpec): TestMachine {
    const machine = new TestMachine(spec)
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

/** Docker and Kubernetes mount a container's cgroup by default; `ctr` does so only on request. */
export const CGROUP_MOUNT = ['--mount', 'type=cgroup,src=cgroup,dst=/sys/fs/cgroup,options=ro']

function bind(from: string, to: string, mode: 'ro' | 'rw'): string[] {
  return ['--mount', `type=bind,src=${from},dst=${to},options=rbind:${mode}`]
}

function asUser(uid: number): string[] {
  return ['setpriv', `--reuid=${uid}`, `--regid=${uid}`, '--clear-groups']
}
