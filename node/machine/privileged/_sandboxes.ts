/** Shared by system tests of sandboxes: makes jobs with a sandbox, runs shell scripts in them, and removes them. */
import { execFileSync } from 'node:child_process'
import { chmodSync, globSync, copyFileSync, mkdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { generateWireguardKeys } from '../../network/wireguard/keys.ts'
import { MeshPorts } from '../../network/wireguard/ports.ts'
import { jobName, ownerName, sandboxSpec, tempFolder } from './_lab.ts'
import { namesOf } from './names.ts'
import { trashOf } from './teardown.ts'
import { until } from './host/wait.ts'
import { createPrivileged } from './privileged.ts'
import type { ExecSpec, SandboxSpec } from './verbs.ts'

/** The files of a job. */
interface WorkFolder {
  /** Adds further files to the folder that is sent. */
  fill?: (folder: string) => void
  /** Whether the files are in the sandbox already. Default true. */
  hasWork?: boolean
}

/** The sandboxes of one test file. */
export class Sandboxes {
  readonly owner: string
  readonly state = tempFolder()
  readonly privileged
  readonly #ports = new MeshPorts()
  readonly #names: string[] = []
  readonly #folders: Array<{ remove: () => void }> = []

  /**
   * @param letter tells the owners of the test files in one process apart
   * @param below the folder of `state` for the jobs' files
   */
  constructor(letter: string, below = '') {
    this.owner = ownerName(letter)
    this.privileged = createPrivileged({ owner: this.owner, stateDir: join(this.state.path, below) })
  }

  /** Makes a job with a sandbox whose /work has a `train.py`. */
  async create(overrides: Partial<SandboxSpec> = {}, { fill, hasWork = true }: WorkFolder = {}) {
    const name = this.newName()
    const { privateKey } = generateWireguardKeys()
    await this.privileged.createNetwork({ name, privateKey, listenPort: await this.#ports.take() })
    const work = this.newFolder()
    writeFileSync(join(work, 'train.py'), 'print("work")\n')
    fill?.(work)
    const spec = sandboxSpec(name, work, { logFile: join(this.newFolder(), 'log'), ...overrides })
    const process = await this.privileged.createSandbox(spec)
    if (hasWork) await this.privileged.attachWork(name)
    const destroy = async (): Promise<void> => await this.privileged.destroy(name)
    return { name, spec, process, destroy, names: namesOf(this.owner, name, this.state.path) }
  }

  /** A folder that everybody can read, until `close`. */
  newFolder(): string {
    const folder = tempFolder()
    this.#folders.push(folder)
    chmodSync(folder.path, 0o755)
    return folder.path
  }

  /** A name for a job or a build that `close` destroys. */
  newName(): string {
    const name = jobName()
    this.#names.push(name)
    return name
  }

  /** Runs a shell script in a sandbox. Resolves with its output, stderr included, and how it ended. */
  async sh(name: string, script: string, overrides: Partial<ExecSpec> = {}) {
    const env = { PATH: '/usr/bin:/bin' }
    const argv = ['/bin/sh', '-c', `exec 2>&1\n${script}`]
    const child = await this.privileged.exec(name, { argv, env, cwd: '/ray', stdout: 'pipe', ...overrides })
    let output = ''
    child.stdout?.on('data', (chunk: Buffer) => {
      output += chunk.toString()
    })
    child.stdin.end()
    const closed = new Promise((resolve) => child.stdout?.once('close', resolve))
    const end = await child.exited
    if (child.stdout !== undefined) await closed
    return { output, ...end }
  }

  /** Destroys all jobs and removes all folders. @param beforeFolders is called in between */
  async close(beforeFolders?: () => Promise<unknown>): Promise<void> {
    for (const name of this.#names) await this.privileged.destroy(name)
    await beforeFolders?.()
    for (const folder of this.#folders) folder.remove()
    // Large folders are deleted in the background, and a second removal at the same time leaves some.
    await until(() => globSync('*', { cwd: trashOf(this.state.path) }).length === 0, 60_000)
    this.state.remove()
  }
}

/** The output of a shell script in a sandbox of its own, or the error if there can be none. */
export async function outputIn(overrides: Partial<SandboxSpec>, script: string): Promise<string> {
  const sandboxes = new Sandboxes('o')
  try {
    const { name } = await sandboxes.create(overrides)
    return (await sandboxes.sh(name, script)).output
  } catch (error) {
    return String(error)
  } finally {
    await sandboxes.close()
  }
}

/** Puts programs of this host with their libraries into a folder. */
export function copyPrograms(folder: string, ...programs: string[]): void {
  const libraries = programs.flatMap((program) =>
    [...execFileSync('ldd', [program], { encoding: 'utf8' }).matchAll(/(\/\S+) \(0x/g)].map(([, path = '']) => path)
  )
  for (const path of new Set([...programs, ...libraries])) {
    mkdirSync(join(folder, dirname(path)), { recursive: true })
    copyFileSync(path, join(folder, path))
  }
}
