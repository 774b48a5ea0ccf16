/** The node beside the guest, which runs from this checkout. It submits the jobs, and is the second member of shared ones. */
import { mkdtempSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { COMMANDS_FOLDER } from '../../node/core/installation.ts'
import type { NodeStatus } from '../../node/jobs/node.ts'
import { HOST, NODE_FLAGS } from './addresses.ts'
import { Daemon } from './daemon.ts'
import type { Lan } from './lan.ts'
import { type Ended, type Shell, succeeded } from './shell.ts'

const SWARM = join(COMMANDS_FOLDER, 'swarm')

/** Flags of `swarm run`, with the deadlines that a requester would raise for a slow provider. */
export const SMALL_JOB = [
  ...['--yes', '--ray', 'none', '--memory', '150MB', '--max-time', '30m'],
  ...['--timeout', 'bids=50s', '--timeout', 'start=10m', '--wait', '3m']
]

export interface Job {
  /** More flags of `swarm run`. They override the defaults: no Ray, and little memory. */
  flags?: readonly string[]
  /** The working directory. */
  files?: Record<string, string>
  /** @default python main.py */
  command?: readonly string[]
}

export class Host {
  readonly #shell: Shell
  readonly #lan: Lan
  readonly #folder: string
  readonly #node: Daemon

  constructor(shell: Shell, lan: Lan, folder: string, logs: string) {
    this.#shell = shell
    this.#lan = lan
    this.#folder = folder
    const place = ['--name', 'host', '--listen', `/ip4/${HOST}/tcp/4101`, '--event-log', join(logs, 'host.ndjson')]
    const start = this.#command(['start', ...NODE_FLAGS, ...place, '--cpus', '1', '--memory-mib', '2000'])
    this.#node = new Daemon(start, join(logs, 'host.log'))
  }

  /** Waits for the node's start. */
  async status(): Promise<NodeStatus> {
    await this.#node.until(this.#shell, "the host's node runs", () => /^running/m.test(this.#node.output))
    return JSON.parse(await this.swarm('status', '--json')) as NodeStatus
  }

  /** Returns stdout. @throws if the command fails */
  async swarm(...args: string[]): Promise<string> {
    return succeeded(`swarm ${args.join(' ')}`, await this.attempt(...args)).stdout
  }

  async attempt(...args: string[]): Promise<Ended> {
    return await this.#shell.attempt(this.#command(args), { cwd: this.#folder })
  }

  /** Runs `swarm run`. The results land in the folder `output`. */
  async submit({ flags = [], files = {}, command = ['python', 'main.py'] }: Job): Promise<Ended & { output: string }> {
    const work = this.folderWith(files)
    const output = join(this.folderWith({}), 'result')
    const defaults = [...SMALL_JOB, '-C', work, '--output', output]
    return { ...(await this.attempt('run', ...defaults, ...flags, '--', ...command)), output }
  }

  folderWith(files: Record<string, string | Buffer>): string {
    const folder = mkdtempSync(join(this.#folder, 'files-'))
    for (const [name, content] of Object.entries(files)) writeFileSync(join(folder, name), content)
    return folder
  }

  async close(): Promise<void> {
    await this.#shell.unstoppable.attempt(this.#command(['stop', '--force']))
    await this.#node.stop()
  }

  #command(args: readonly string[]): string[] {
    return this.#lan.inside([SWARM, '--data-dir', join(this.#folder, 'node'), ...args])
  }
}
