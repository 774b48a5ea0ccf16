/**
 * Shared by system tests: network namespaces that stand for hosts, processes in them that stand for members, and TCP
 * probes.
 */
import { type ChildProcess, spawn } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { findPrerequisites } from './capabilities.ts'
import { run, runUnchecked } from './host/command.ts'
import { NETNS_FOLDER } from './names.ts'
import { allPids, commandLine } from './host/process-table.ts'
import type { SandboxSpec } from './verbs.ts'
import { until } from './host/wait.ts'

/** Why tests that need root and the host's tools cannot run here. Empty if they can. */
export async function unavailableReason(): Promise<string> {
  if (process.platform !== 'linux') return 'needs Linux'
  // No trial job: a fault in the code of jobs has to fail tests, and not skip them.
  const { missing } = await findPrerequisites()
  return missing.join('; ')
}

/** A random job name. */
export function jobName(): string {
  return randomBytes(5).toString('hex')
}

/** An owner's name that no other process uses. The letter tells the owners of one process apart. */
export function ownerName(letter = 'a'): string {
  return `t${process.pid.toString(36)}${letter}`
}

/** Makes a temporary folder. */
export function tempFolder(): { path: string; remove: () => void } {
  const path = mkdtempSync(join(tmpdir(), 'swarm-privileged-'))
  return { path, remove: () => rmSync(path, { recursive: true, force: true }) }
}

/** The result of a TCP connection. `refused` shows that packets go both ways, although nothing listens. */
export type TcpProbe = 'open' | 'refused' | 'silent'

/**
 * Tries a TCP connection from the network namespace at a path, or from this process's own.
 * @param seconds how long an answer may take. WireGuard repeats a lost handshake only after 5 s, so whoever expects an
 * answer leaves the default. Give a shorter time where silence is expected.
 */
export async function probeTcp(
  namespacePath: string | undefined,
  address: string,
  port = 9,
  seconds = 30
): Promise<TcpProbe> {
  const script = `exec 3<>/dev/tcp/${address}/${port}`
  const argv = ['timeout', String(seconds), 'bash', '-c', script]
  const inside = namespacePath === undefined ? [] : ['nsenter', `--net=${namespacePath}`]
  const [file = 'timeout', ...rest] = [...inside, ...argv]
  const { code, stderr } = await runUnchecked([file, ...rest])
  if (code === 0) return 'open'
  return stderr.includes('refused') ? 'refused' : 'silent'
}

/** A UDP socket in a network namespace. */
export interface Datagrams {
  /** What has arrived, as `LENGTH ADDRESS PORT`. */
  got: string[]
  /** Sends a datagram. `head` are its first four bytes. */
  send: (length: number, to: { address: string; port: number }, head?: number) => void
  end: () => void
}

/** Opens a UDP socket for IPv4 and IPv6. */
export async function openDatagrams(namespacePath: string, port: number): Promise<Datagrams> {
  const script = `const d = require('node:dgram').createSocket('udp6')
    d.on('message', (bytes, from) => process.send(bytes.length + ' ' + from.address.replace('::ffff:', '') + ' ' + from.port))
    process.on('message', ([length, port, address, head]) => {
      const bytes = Buffer.alloc(length, 'p')
      if (head) bytes.writeUInt32BE(head)
      d.send(bytes, port, address, () => {})
    })
    process.on('disconnect', () => process.exit())
    d.bind(${port}, () => process.send('up'))`
  const child = spawn('nsenter', [`--net=${namespacePath}`, process.execPath, '-e', script], {
    stdio: ['ignore', 'inherit', 'inherit', 'ipc']
  })
  const got: string[] = []
  await once(child, 'message')
  child.on('message', (line) => got.push(line as string))
  return {
    got,
    send: (length, { address, port }, head = 0) =>
      child.send([length, port, address.includes(':') ? address : `::ffff:${address}`, head]),
    end: () => child.disconnect()
  }
}

/** TCP ports on which something listens in a network namespace. */
export async function listeningPorts(namespacePath: string): Promise<number[]> {
  const { stdout } = await runUnchecked(['nsenter', `--net=${namespacePath}`, 'ss', '-Hltn'])
  const ports = [...stdout.matchAll(/^\S+\s+\S+\s+\S+\s+\S+:([0-9]+)/gm)].map((match) => Number(match[1]))
  return [...new Set(ports)]
}

/** A sandbox with small limits whose program waits for a line of input. */
export function sandboxSpec(name: string, folder: string, overrides: Partial<SandboxSpec> = {}): SandboxSpec {
  return {
    name,
    limits: { memoryMib: 256, cpus: 1, pids: 64, shmMib: 16, tmpMib: 16 },
    gpus: [],
    readOnly: [],
    workDir: folder,
    argv: ['/bin/sh', '-c', 'echo ready; read line; exit 7'],
    env: { PATH: '/usr/bin:/bin', HOME: '/ray' },
    logFile: join(folder, `${name}.log`),
    ...overrides
  }
}

/** Hosts that a bridge connects. Each is a network namespace; the one with index i has the address 10.66.0.(i+1)/24. */
export class Underlay {
  readonly hosts: string[]
  readonly bridge: string

  private constructor(hosts: string[], bridge: string) {
    this.hosts = hosts
    this.bridge = bridge
  }

  static async create(count: number): Promise<Underlay> {
    const mark = `${process.pid}-${randomBytes(2).toString('hex')}`
    const bridge = `swt-${mark}-br`
    const hosts = Array.from({ length: count }, (_, index) => `swt-${mark}-${index + 1}`)
    for (const name of [bridge, ...hosts]) await run(['ip', 'netns', 'add', name])
    await run(['ip', '-n', bridge, 'link', 'add', 'br0', 'type', 'bridge'])
    await run(['ip', '-n', bridge, 'link', 'set', 'br0', 'up'])
    for (const [index, host] of hosts.entries()) {
      await run(['ip', '-n', bridge, 'link', 'add', `p${index}`, 'type', 'veth', 'peer', 'name', 'eth0', 'netns', host])
      await run(['ip', '-n', bridge, 'link', 'set', `p${index}`, 'master', 'br0', 'up'])
      await run(['ip', '-n', host, 'link', 'set', 'lo', 'up'])
      await run(['ip', '-n', host, 'addr', 'add', `${addressOf(index)}/24`, 'dev', 'eth0'])
      await run(['ip', '-n', host, 'link', 'set', 'eth0', 'up'])
      await run(['ip', '-n', host, 'route', 'add', 'default', 'dev', 'eth0'])
    }
    return new Underlay(hosts, bridge)
  }

  path(index: number): string {
    return join(NETNS_FOLDER, this.hosts[index] ?? '')
  }

  address(index: number): string {
    return addressOf(index)
  }

  async remove(): Promise<void> {
    for (const name of [...this.hosts, this.bridge]) await runUnchecked(['ip', 'netns', 'del', name])
  }
}

function addressOf(index: number): string {
  return `10.66.0.${index + 1}`
}

/**
 * A process with a `Privileged` of its own. `nsenter --net=` starts it inside a network namespace. `ip netns exec`
 * would give it a mount namespace too, and outside of it the namespaces that it makes would be dead files.
 */
export class Member {
  readonly child: ChildProcess
  /** The last arguments of its command line, which no other process has. */
  readonly #arguments: string[]
  readonly #pending = new Map<number, { resolve: (value: unknown) => void; reject: (error: Error) => void }>()
  #lastId = 0

  /**
   * @param options.script the program of the process, by default `_member.ts`. It has to answer in the same way.
   * @param options.before a command that becomes the process
   */
  constructor(options: {
    owner: string
    stateDir: string
    namespacePath?: string
    script?: string
    before?: string[]
  }) {
    const script = options.script ?? fileURLToPath(new URL('./_member.ts', import.meta.url))
    this.#arguments = [script, options.owner, options.stateDir]
    const node = [...(options.before ?? []), process.execPath, ...this.#arguments]
    const argv = options.namespacePath === undefined ? node : ['nsenter', `--net=${options.namespacePath}`, ...node]
    this.child = spawn(argv[0] ?? '', argv.slice(1), {
      stdio: ['ignore', 'inherit', 'inherit', 'ipc'],
      serialization: 'advanced'
    })
    this.child.on('message', (message) => {
      const { id, value, error } = message as { id: number; value?: unknown; error?: string }
      const pending = this.#pending.get(id)
      this.#pending.delete(id)
      if (error === undefined) pending?.resolve(value)
      else pending?.reject(new Error(error))
    })
    this.child.once('exit', () => {
      for (const { reject } of this.#pending.values()) reject(new Error('member ended'))
      this.#pending.clear()
    })
  }

  /** Calls a verb. If it returns a `SandboxProcess`, this returns the pid. */
  call(verb: string, ...args: unknown[]): Promise<unknown> {
    return new Promise((resolve, reject) => {
      const id = ++this.#lastId
      this.#pending.set(id, { resolve, reject })
      this.child.send({ id, verb, args }, (error) => {
        if (error !== null) reject(error)
      })
    })
  }

  /**
   * Ends the process with a signal and waits for it. To start a tool, Node forks first, and a fork that outlives the process
   * still becomes that tool. It is waited for too, since no sweep can tell for which job it will work.
   */
  async end(signal: NodeJS.Signals = 'SIGKILL'): Promise<void> {
    if (this.child.exitCode !== null || this.child.signalCode !== null) return
    const gone = new Promise((resolve) => this.child.once('exit', resolve))
    this.child.kill(signal)
    await gone
    const isFork = (pid: number): boolean => commandLine(pid).slice(-3).join('\n') === this.#arguments.join('\n')
    await until(() => !allPids().some(isFork), 30_000)
  }
}
