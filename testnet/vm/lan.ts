/**
 * The LAN of the host's node and the guest. Its network namespace is anonymous, and disappears when its last process
 * exits.
 */
import { join } from 'node:path'
import { Daemon } from './daemon.ts'
import type { Shell } from './shell.ts'

export class Lan {
  readonly #servers: Daemon

  constructor(folder: string, logs: string) {
    const main = join(import.meta.dirname, '_servers-main.ts')
    this.#servers = new Daemon(['unshare', '--net', process.execPath, main, folder], join(logs, 'servers.log'))
  }

  async ready(shell: Shell): Promise<void> {
    await this.#servers.until(shell, 'the test servers answer', () => /^ready$/m.test(this.#servers.output))
  }

  /** Wraps a command to run in the LAN's namespace. Avoids `ip netns exec`, which mounts a new /sys without cgroups. */
  inside(argv: readonly string[]): string[] {
    return ['nsenter', `--net=/proc/${this.#servers.pid}/ns/net`, ...argv]
  }

  async close(): Promise<void> {
    await this.#servers.stop()
  }
}
