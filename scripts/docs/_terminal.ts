/** A reader's terminal on one node of a testnet. The directory and exported variables last from command to command. */
import { spawn } from 'node:child_process'
import { closeSync, mkdirSync, mkdtempSync, openSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import { stripVTControlCharacters } from 'node:util'
import { inTerminal } from '../../node/app/terminal/_terminal.ts'
import { defaultDataDir } from '../../node/core/config/paths.ts'
import { cacheFolder } from '../../node/core/disk/user-folders.ts'
import { Running, withTimeout } from '../../testnet/local/_running.ts'
import { PATIENT_FLAGS } from '../../testnet/local/_stage.ts'
import type { NodePlan } from '../../testnet/local/plan.ts'
import { inNamespace, testnetEnvironment } from '../../testnet/local/process.ts'
import { ROOT } from '../root.ts'

/** Tests are root already, and their machine may be too busy for the default timeouts. */
const PROGRAMS = {
  sudo: 'exec "$@"',
  swarm: `if [ "$1" = run ]; then shift; set -- run ${PATIENT_FLAGS.join(' ')} "$@"; fi\nexec '${ROOT}/scripts/swarm' "$@"`
}

export class Terminal {
  readonly node: NodePlan
  /** A new home directory. The terminal starts in `project` there. */
  readonly home: string
  readonly #dir: string
  /** Process groups that still have members. */
  readonly #groups = new Set<number>()
  #typed = 0
  #env: Record<string, string>

  constructor(node: NodePlan, parent: string) {
    this.node = node
    this.#dir = mkdtempSync(join(parent, `${node.name}-`))
    this.home = join(this.#dir, 'home')
    for (const folder of ['bin', 'home/project']) mkdirSync(join(this.#dir, folder), { recursive: true })
    for (const [name, text] of Object.entries(PROGRAMS))
      writeFileSync(join(this.#dir, 'bin', name), `#!/bin/sh\n${text}\n`, { mode: 0o755 })
    this.#env = testnetEnvironment({
      ...node.env,
      HOME: this.home,
      // The installed environments and caches stay in use.
      XDG_DATA_HOME: dirname(defaultDataDir()),
      XDG_CACHE_HOME: cacheFolder(),
      PWD: join(this.home, 'project'),
      PATH: `${this.#dir}/bin:${ROOT}/scripts:${process.env['PATH']}`,
      NO_COLOR: '1'
    })
  }

  save(file: string, text: string): void {
    const path = resolve(this.#env['PWD'] ?? '', file.replace(/^~/, this.home))
    mkdirSync(dirname(path), { recursive: true })
    writeFileSync(path, text)
  }

  /**
   * `output` is stdout and stderr in one. It goes to a file, so that a command with `&` keeps no pipe open.
   * @param replies if given, the command runs in a pseudo-terminal, and these answer its questions
   */
  async type(
    command: string,
    replies?: ReadonlyArray<[prompt: string, input: string]>
  ): Promise<{ code: number | null; output: string }> {
    const log = join(this.#dir, `${this.#typed++}.log`)
    const script = `cd "$1"; trap "env -0 > '${log}.env'" EXIT; set -o pipefail\n${command}`
    const gpuMachine = this.node.env['GPU_MACHINE']
    const mounts = gpuMachine === undefined ? [] : [`--mount=/proc/${gpuMachine}/ns/mnt`]
    const bash = [
      ...(replies === undefined ? [] : inTerminal(replies)),
      'bash',
      '-c',
      script,
      'bash',
      this.#env['PWD'] ?? ''
    ]
    const [file = '', ...args] = inNamespace(this.node.namespace, [...mounts, ...bash])
    const out = openSync(log, 'a')
    const child = spawn(file, args, { env: this.#env, stdio: ['ignore', out, out], detached: true })
    closeSync(out)
    if (child.pid !== undefined) this.#groups.add(child.pid)
    const output = (): string => {
      const text = readFileSync(log, 'utf8').replaceAll(this.home, '/home/you')
      return replies === undefined ? text : plainLines(text)
    }
    const { code } = await withTimeout(new Running(child).ended, () => `${command}\n${output()}`)
    // Another program may get the id of one that has ended.
    for (const group of this.#groups) if (!signalGroup(group, 0)) this.#groups.delete(group)
    const variables = readFileSync(`${log}.env`, 'utf8').matchAll(/([^=]+)=([^\0]*)\0/g)
    this.#env = Object.fromEntries([...variables].map(([, name, value]) => [name, value]))
    return { code, output: output() }
  }

  /** Runs a command that the page does not show. @throws Error unless it exits with 0 */
  async run(command: string): Promise<string> {
    const { code, output } = await this.type(command)
    if (code !== 0) throw new Error(`${command} exited with ${code}:\n${output}`)
    return output
  }

  /** Ends what still runs in the background. */
  close(): void {
    for (const group of this.#groups) signalGroup(group, 'SIGKILL')
  }
}

/** What a terminal draws over a line becomes a line of its own. */
function plainLines(drawn: string): string {
  return stripVTControlCharacters(drawn.replaceAll('\u001b[1G', '\r')).replaceAll(/\r+\n?/g, '\n')
}

function signalGroup(group: number, signal: 0 | 'SIGKILL'): boolean {
  try {
    return process.kill(-group, signal)
  } catch {
    return false
  }
}
