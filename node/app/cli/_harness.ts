/** Runs `swarm` as a child process, against a node double that is served over a real unix socket. */
import { spawn } from 'node:child_process'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import type { ExecutionContext } from 'ava'
import { stateDir } from '../../core/config/paths.ts'
import { createNodeDouble, type NodeDouble } from '../http/_node-double.ts'
import { serveApi } from '../http/server.ts'
import { socketPath } from '../http/socket.ts'
import { swarmVersion } from '../../core/installation.ts'

export const MAIN = fileURLToPath(new URL('./main.ts', import.meta.url))

/** What a child process printed and how it ended. */
export interface Ended {
  code: number | null
  signal: string | null
  stdout: string
  stderr: string
}

/** A running child process. */
export interface Running {
  pid: number
  ended: Promise<Ended>
  kill: (signal: NodeJS.Signals) => void
  /** Resolves when the output matches the pattern. Rejects if the child ends before that. */
  printed: (stream: 'stdout' | 'stderr', pattern: RegExp) => Promise<void>
}

/** Makes a folder for one test, with a data folder, a home and a working directory. It is removed when the test ends. */
export function makePlace(t: { teardown: (step: () => void) => void }): {
  dir: string
  dataDir: string
  workDir: string
  env: NodeJS.ProcessEnv
} {
  const dir = mkdtempSync(join(tmpdir(), `swarm-cli-${process.pid}-`))
  t.teardown(() => rmSync(dir, { recursive: true, force: true }))
  const place = { dir, dataDir: join(dir, 'data'), workDir: join(dir, 'work') }
  for (const folder of [place.dataDir, place.workDir]) mkdirSync(folder)
  writeFileSync(join(place.workDir, 'train.py'), 'print(1)\n')
  const env = {
    PATH: process.env['PATH'],
    HOME: dir,
    NODE_COMPILE_CACHE: process.env['NODE_COMPILE_CACHE'],
    // All nodes share the copy of Swarm's files that running nodes use.
    XDG_STATE_HOME: dirname(stateDir()),
    SWARM_DATA_DIR: place.dataDir
  }
  return { ...place, env }
}

/** Serves a node double at the socket of a data folder. */
export async function serveDouble(
  t: ExecutionContext,
  dataDir: string,
  shutdown: () => Promise<void> = async () => {}
): Promise<NodeDouble> {
  const node = createNodeDouble()
  // The server runs real studies, which need a real folder.
  node.state.status.dataDir = dataDir
  const server = await serveApi(node, {
    socket: socketPath(dataDir),
    version: swarmVersion(),
    explain: async () => [],
    shutdown,
    onFault: (error) => t.log(error)
  })
  t.teardown(server.close)
  return node
}

/**
 * Starts `swarm …args`. With `unread`, nobody reads its standard output. `within` is a command that starts it. `clone` is
 * the folder of another Swarm than this one.
 */
export function start(
  args: readonly string[],
  options: {
    cwd: string
    env: NodeJS.ProcessEnv
    input?: string
    uid?: number
    unread?: boolean
    within?: readonly string[]
    clone?: string
  }
): Running {
  const main = options.clone === undefined ? MAIN : join(options.clone, 'node', 'app', 'cli', 'main.ts')
  // It begins when its input ends, which is once nobody can read its output any more.
  const waits = options.unread === true ? ['sh', '-c', 'read -r _; exec "$@"', 'sh'] : []
  const [program = '', ...words] = [...waits, ...(options.within ?? []), process.execPath, '--', main, ...args]
  const child = spawn(program, words, {
    cwd: options.cwd,
    env: options.env,
    ...(options.uid === undefined ? {} : { uid: options.uid, gid: options.uid }),
    stdio: ['pipe', 'pipe', 'pipe']
  })
  if (options.unread === true) child.stdout.destroy()
  child.stdin.end(options.input ?? '')
  const text = { stdout: '', stderr: '' }
  const listeners = new Set<() => void>()
  for (const name of ['stdout', 'stderr'] as const) {
    child[name].setEncoding('utf8').on('data', (chunk: string) => {
      text[name] += chunk
      for (const listener of [...listeners]) listener()
    })
  }
  const { promise: ended, resolve, reject } = Promise.withResolvers<Ended>()
  child.on('error', reject)
  child.on('close', (code, signal) => resolve({ code, signal, ...text }))
  return {
    pid: child.pid ?? 0,
    ended,
    kill: (signal) => void child.kill(signal),
    async printed(stream, pattern) {
      const matched = Promise.withResolvers<void>()
      const onOutput = (): void => {
        if (pattern.test(text[stream])) matched.resolve()
      }
      listeners.add(onOutput)
      onOutput()
      const over = ended.then(({ code, stderr }) => {
        if (!pattern.test(text[stream]))
          throw new Error(`ended with ${code} before ${stream} matched ${pattern}; stderr: ${stderr}`)
      })
      await Promise.race([matched.promise, over]).finally(() => listeners.delete(onOutput))
    }
  }
}

/** Runs `swarm …args` to its end. */
export function swarm(
  args: readonly string[],
  options: { cwd: string; env: NodeJS.ProcessEnv; input?: string; uid?: number; unread?: boolean; clone?: string }
): Promise<Ended> {
  return start(args, options).ended
}
