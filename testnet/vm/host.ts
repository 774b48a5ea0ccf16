/**
 * The Swarm node on the VM's host, which runs from this checkout. It submits the jobs, and is the second member of
 * two-node jobs.
 */
import { mkdtempSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { COMMANDS_FOLDER } from '../../node/core/installation.ts'
import type { NodeStatus } from '../../node/jobs/node.ts'
import { HOST, NODE_FLAGS } from './addresses.ts'
import { Daemon } from './daemon.ts'
import type { Lan } from './lan.ts'
import { type CommandResult, type Shell, assertSucceeded } from './shell.ts'

const SWARM = join(COMMANDS_FOLDER, 'swarm')

/** Flags of `swarm run`, with the deadlines that a requester would raise for a slow provider. */
export const SMALL_JOB_FLAGS = [
  ...['--yes', '--ray', 'none', '--memory', '150MB', '--max-time', '30m'],
  ...['--timeout', 'bids=50s', '--timeout', 'start=10m', '--wait', '3m']
]

export interface Job {
  /** Extra flags for `swarm run`. They override the defaults: no Ray, and little memory. */
  flags?: readonly string[]
  /** The files of the working directory, by name. */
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
    const hostFlags = ['--name', 'host', '--listen', `/ip4/${HOST}/tcp/4101`, '--event-log', join(logs, 'host.ndjson')]
    const start = this.#command([
      'start',
      ...NODE_FLAGS,
      '--only',
      'anyone',
      ...hostFlags,
      '--cpus',
      '1',
      '--memory',
      '2000MiB'
    ])
    this.#node = new Daemon(start, join(logs, 'host.log'))
  }

  /** Waits until the node has started, and returns its status. */
  async status(): Promise<NodeStatus> {
    await this.#node.until(this.#shell, "the host's node runs", () => /^running/m.test(this.#node.output))
    return JSON.parse(await this.swarm('status', '--json')) as NodeStatus
  }

  /** Returns stdout. @throws if the command fails */
  async swarm(...args: string[]): Promise<string> {
    return assertSucceeded(`swarm ${args.join(' ')}`, await this.attempt(...args)).stdout
  }

  async attempt(...args: string[]): Promise<CommandResult> {
    return await this.#shell.attempt(this.#command(args), { cwd: this.#folder })
  }

  /** Runs `swarm run`. The returned `output` is the folder with the results. */
  async submit({
    flags = [],
    files = {},
    command = ['python', 'main.py']
  }: Job): Promise<CommandResult & { output: string }> {
    const workingDir = this.folderWith(files)
    const output = join(this.folderWith({}), 'result')
    const defaults = [...SMALL_JOB_FLAGS, '-C', workingDir, '--output', output]
    return { ...(await this.attempt('run', ...defaults, ...flags, '--', ...command)), output }
  }

  folderWith(files: Record<string, string | Buffer>): string {
    const folder = mkdtempSync(join(this.#folder, 'files-'))
    for (const [name, content] of Object.entries(files)) writeFileSync(join(folder, name), content)
    return folder
  }

  async close(): Promise<void> {
    await this.#shell.uninterruptible.attempt(this.#command(['stop', '--force']))
    await this.#node.stop()
  }

  #command(args: readonly string[]): string[] {
    return this.#lan.inside([SWARM, '--data-dir', join(this.#folder, 'node'), ...args])
  }
}
