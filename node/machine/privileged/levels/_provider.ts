/** A provider at one sandbox level, with a private home, in a process of its own. Its tests run as root. */
import { type ChildProcess, execFileSync, spawn } from 'node:child_process'
import { randomBytes, randomInt } from 'node:crypto'
import { once } from 'node:events'
import { chmodSync, cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { MeshPorts } from '../../../network/wireguard/ports.ts'
import { jobName, sandboxSpec } from '../_lab.ts'
import type { Isolation } from '../isolation.ts'
import type { SandboxProcess, SandboxSpec } from '../verbs.ts'

export interface Level {
  sandbox: Isolation['sandbox']
  isRoot: boolean
  maxLandlock?: number
}

export type Ran = Awaited<SandboxProcess['exited']> & { output: string }

export interface TestJob {
  name: string
  root: string
  /** Of its supervisor, or of bwrap. */
  pid: number
  sh: (script: string, env?: Record<string, string>) => Promise<Ran>
}

/** What root has in a default container, as far as it matters here. */
const CONTAINER = '--bounding-set=-all,+chown,+dac_override,+fowner,+fsetid,+kill,+setgid,+setuid,+setpcap'

export class Provider {
  /** Every user can read it. */
  readonly folder = mkdtempSync('/var/tmp/level-')
  readonly home = join(this.folder, 'home')
  readonly uid: number
  node: ChildProcess
  readonly #level: Level
  readonly #owner = jobName()
  readonly #ports = new MeshPorts()

  constructor(level: Level) {
    this.#level = level
    // The limit of processes counts all of a user, so tests that run at the same time need different ones.
    this.uid = level.isRoot ? 0 : randomInt(34_000, 54_000)
    chmodSync(this.folder, 0o755)
    mkdirSync(this.home, 0o700)
    // The clone may be in a directory that only root can enter.
    cpSync(dirname(import.meta.dirname), join(this.folder, 'code'), { recursive: true })
    execFileSync('sh', ['-c', 'ln "$0" "$1" 2> /dev/null || cp "$0" "$1"', process.execPath, join(this.folder, 'node')])
    writeFileSync(join(this.folder, 'package.json'), '{"type": "module"}')
    this.write({ 'sent/train.py': 'print("work")\n' })
    this.node = this.start()
  }

  /** Arguments of setpriv for the node's user. */
  get user(): string[] {
    if (this.uid !== 0) return [`--reuid=${this.uid}`, `--regid=${this.uid}`, '--clear-groups']
    return this.#level.sandbox === 'process' ? [CONTAINER] : []
  }

  start(): ChildProcess {
    const options = JSON.stringify({ ...this.#level, owner: this.#owner, stateDir: join(this.home, 'state') })
    this.node = spawn('setpriv', [...this.user, './node', 'code/levels/_node.ts', options], {
      cwd: this.folder,
      env: { PATH: '/usr/bin:/bin:/usr/sbin', HOME: this.home, NODE_SECRET: 'secret' },
      stdio: ['ignore', 'inherit', 'inherit', 'ipc'],
      serialization: 'advanced'
    })
    return this.node
  }

  /** Writes files of the owner below the home. */
  write(files: Record<string, string>): void {
    for (const [path, text] of Object.entries(files)) {
      mkdirSync(dirname(join(this.home, path)), { recursive: true })
      writeFileSync(join(this.home, path), text, { mode: 0o755 })
    }
    execFileSync('chown', ['-hR', `${this.uid}:${this.uid}`, this.home])
  }

  /** One call at a time. */
  async call<T>(verb: string, ...args: unknown[]): Promise<T> {
    this.node.send([verb, args])
    const answer = await once(this.node, 'message', { signal: AbortSignal.timeout(120_000) })
    const { value, error } = answer[0] as { value: T; error?: string }
    if (error !== undefined) throw new Error(error)
    return value
  }

  async job(overrides: Partial<SandboxSpec> = {}): Promise<TestJob> {
    const name = jobName()
    const root = (await this.call<string | undefined>('sandboxRoot', name)) ?? ''
    await this.call('createNetwork', { name, privateKey: randomBytes(32), listenPort: await this.#ports.take() })
    const spec = sandboxSpec(name, join(this.home, 'sent'), { logFile: join(this.home, `${name}.log`), ...overrides })
    const pid = await this.call<number>('createSandbox', spec)
    await this.call('attachWork', name)
    const sh: TestJob['sh'] = (script, more) => {
      const env = { PATH: `${root}/env/bin:/usr/bin:/bin`, TMPDIR: `${root}/tmp`, ...more }
      const argv = ['/bin/sh', '-c', `exec 2>&1\n${script}`]
      return this.call('exec', name, { argv, env, cwd: `${root}/work`, stdout: 'pipe' })
    }
    return { name, root, pid, sh }
  }

  async close(): Promise<void> {
    try {
      await this.call('sweep', [])
      await this.call('keepReady', 0)
    } finally {
      this.node.kill()
      rmSync(this.folder, { recursive: true, force: true, maxRetries: 5 })
    }
  }
}

/** The output of a script in the only job of a new provider. */
export async function outputAt(
  level: Level,
  spec: Partial<SandboxSpec>,
  ...script: Parameters<TestJob['sh']>
): Promise<string> {
  const provider = new Provider(level)
  try {
    return (await (await provider.job(spec)).sh(...script)).output
  } finally {
    await provider.close()
  }
}
