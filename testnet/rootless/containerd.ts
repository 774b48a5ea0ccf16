/** A private containerd. Its containers have the default seccomp profile and capabilities, which are also Docker's. */
import { type ChildProcess, spawn } from 'node:child_process'
import { randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { until } from '../local/process.ts'
import { output, run } from './command.ts'

export class Containerd {
  readonly #folder: string
  readonly #process: ChildProcess
  readonly #containers: string[] = []

  private constructor(folder: string) {
    this.#folder = folder
    // Because of the PID namespace, all containers die with this process.
    const isolationArgs = ['--pdeathsig', 'KILL', 'unshare', '-mpf', '--mount-proc', '--kill-child', 'tini', '--']
    const script = 'mount -t tmpfs run /run && exec containerd -c config.toml -a "$PWD/sock" --root "$PWD/root"'
    this.#process = spawn('setpriv', [...isolationArgs, 'sh', '-c', script], { cwd: folder, stdio: 'ignore' })
  }

  static async start(folder: string): Promise<Containerd> {
    const disabled = ['io.containerd.grpc.v1.cri', 'io.containerd.internal.v1.opt']
    await writeFile(join(folder, 'config.toml'), `version = 2\ndisabled_plugins = ${JSON.stringify(disabled)}\n`)
    const containerd = new Containerd(folder)
    await until('the start of containerd', () => existsSync(join(folder, 'sock')), 60_000)
    return containerd
  }

  ctr(...args: string[]): string[] {
    return ['ctr', '--address', join(this.#folder, 'sock'), ...args]
  }

  /** Starts a container with host networking, and returns its name. */
  async run(flags: string[], image: string, argv: string[] = []): Promise<string> {
    const name = `rootless-${randomUUID().slice(0, 8)}`
    this.#containers.push(name)
    const common = ['--detach', '--seccomp', '--net-host', '--cgroup', `/${name}`]
    await output(
      this.ctr('run', ...common, '--log-uri', `file://${this.logFile(name)}`, ...flags, image, name, ...argv)
    )
    return name
  }

  logFile(name: string): string {
    return join(this.#folder, `${name}.log`)
  }

  /** The argv prefix that runs a command in a container. */
  enter(name: string): string[] {
    return this.ctr('task', 'exec', '--fifo-dir', this.#folder, '--exec-id', randomUUID(), name)
  }

  async close(): Promise<void> {
    for (const name of this.#containers) await run(this.ctr('task', 'delete', '--force', name))
    if (this.#process.kill('SIGKILL')) await once(this.#process, 'exit')
  }
}
