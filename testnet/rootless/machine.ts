/** A machine that a test controls by running commands on it. */
import { mkdir, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { assignments, output, type ExecResult, run, type Variables } from './command.ts'

export interface TestMachineSpec {
  name: string
  uid: number
  /** Its home directory, as the test sees it. */
  home: string
  /** The working directory of its commands. The test sees it at the same path. */
  project: string
  env: Variables
  /** Returns the argv prefix that runs a command on this machine. */
  enter: () => string[]
}

export class TestMachine {
  /** The machine's user, directories and environment. */
  readonly place: TestMachineSpec

  constructor(place: TestMachineSpec) {
    this.place = place
  }

  /** A command line for the test's host that runs `argv` on this machine. */
  command(argv: string[], extraEnv: Variables = {}): string[] {
    const { enter, project, env } = this.place
    return [...enter(), 'env', '-i', '-C', project, ...assignments({ ...env, ...extraEnv }), ...argv]
  }

  swarm(...args: string[]): Promise<ExecResult> {
    return run(this.command(['swarm', ...args]))
  }

  /** Like `swarm`, but returns stdout and rejects if the command fails. */
  ok(...args: string[]): Promise<string> {
    return output(this.command(['swarm', ...args]))
  }

  async json<T>(command: string, ...args: string[]): Promise<T> {
    return JSON.parse(await this.ok(command, '--json', ...args)) as T
  }

  async start(...flags: string[]): Promise<this> {
    await this.ok('start', '--detach', ...flags)
    return this
  }

  /** Makes this machine the admin of a managed network, with the name of the one that its running node is in. */
  async manageNetwork(): Promise<void> {
    const { network } = await this.json<{ network: string }>('status')
    // The node cannot restart itself, since the machine does not see the clone.
    await this.ok('stop')
    await this.ok('network', 'new', network)
  }

  /** Lets the other machine run jobs on this one. Both nodes must be running. */
  async invite(friend: TestMachine): Promise<void> {
    const text = await this.ok('invite', friend.place.name)
    await friend.ok('join', /swarm-friend-\w+/.exec(text)?.[0] ?? text)
  }

  async write(files: Record<string, string>): Promise<void> {
    const { project, uid } = this.place
    for (const [path, text] of Object.entries(files)) {
      await mkdir(dirname(join(project, path)), { recursive: true })
      await writeFile(join(project, path), text)
    }
    await output(['chown', '-hR', `${uid}:${uid}`, project])
  }
}
