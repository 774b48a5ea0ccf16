/**
 * Runs the host's tools by absolute path and with a fixed environment. Their input goes to stdin and never into argv.
 */
import { execFile } from 'node:child_process'
import { accessSync, constants } from 'node:fs'
import { isAbsolute, join } from 'node:path'
import { PrivilegedError } from '../error.ts'
import { isRoot } from './user.ts'

/** Where tools are looked up. The list is fixed, so that the caller's PATH cannot choose what runs as root. */
export const TOOL_FOLDERS = ['/usr/sbin', '/usr/bin', '/sbin', '/bin', '/usr/local/sbin', '/usr/local/bin']

/** The whole environment of every tool. */
export const TOOL_ENVIRONMENT: Readonly<Record<string, string>> = { LC_ALL: 'C', PATH: TOOL_FOLDERS.join(':') }

/** Debian packages whose names differ from their tools, for install hints. */
const PACKAGES: Record<string, string> = {
  ip: 'iproute2',
  nft: 'nftables',
  bwrap: 'bubblewrap',
  nsenter: 'util-linux',
  setpriv: 'util-linux',
  unshare: 'util-linux',
  prlimit: 'util-linux',
  fallocate: 'util-linux',
  mknod: 'coreutils',
  wg: 'wireguard-tools',
  sh: 'dash',
  env: 'coreutils',
  ldconfig: 'libc-bin'
}

const toolPaths = new Map<string, string>()

/**
 * Absolute path of a tool, or undefined if this host lacks it. Misses are not cached, so a tool that is installed later
 * is found.
 */
export function findTool(name: string): string | undefined {
  const cachedPath = toolPaths.get(name)
  if (cachedPath !== undefined) return cachedPath
  // A user without root installs tools elsewhere, for example with conda.
  const userFolders = isRoot() ? [] : (process.env['PATH'] ?? '').split(':').filter(isAbsolute)
  for (const folder of [...TOOL_FOLDERS, ...userFolders]) {
    const path = join(folder, name)
    try {
      accessSync(path, constants.X_OK)
      toolPaths.set(name, path)
      return path
    } catch {}
  }
  return undefined
}

/** Absolute path of a tool. Throws `missing-tool` with the command that installs it. */
export function tool(name: string): string {
  const path = findTool(name)
  if (path !== undefined) return path
  throw new PrivilegedError('missing-tool', `${name} is not installed: ${installCommand(name)}`)
}

/** One install hint for each of these tools that this host lacks. */
export function missingTools(...names: string[]): string[] {
  return names.filter((name) => findTool(name) === undefined).map((name) => `${name}: ${installCommand(name)}`)
}

function installCommand(name: string): string {
  return `apt-get install ${PACKAGES[name] ?? name}`
}

/** The result of a tool that has exited. */
export interface CommandResult {
  code: number | null
  stdout: string
  stderr: string
}

/**
 * Runs a tool to completion and returns its result, whatever the exit code. Rejects only if the tool cannot be started,
 * or if the signal aborts, which ends it.
 */
export function runUnchecked(
  [file, ...args]: [string, ...string[]],
  input = '',
  signal?: AbortSignal
): Promise<CommandResult> {
  return new Promise((resolve, reject) => {
    const options = { cwd: '/', env: TOOL_ENVIRONMENT, maxBuffer: Infinity, signal }
    const child = execFile(tool(file), args, options, (error, stdout, stderr) => {
      if (error?.name === 'AbortError')
        return reject(new PrivilegedError('tool-failed', `${file} did not finish in time`, error))
      const code = error === null ? 0 : (error.code ?? null)
      if (typeof code !== 'string') return resolve({ code, stdout, stderr })
      reject(new PrivilegedError('tool-failed', `cannot start ${file}: ${error?.message}`, error))
    })
    child.stdin?.on('error', () => {}).end(input)
  })
}

/**
 * Runs a tool and returns its standard output. If it does not exit 0, rejects with `tool-failed` and its last lines.
 */
export async function run(argv: [string, ...string[]], input?: string): Promise<string> {
  const result = await runUnchecked(argv, input)
  if (result.code !== 0) {
    throw new PrivilegedError(
      'tool-failed',
      `${argv.slice(0, 4).join(' ')} exited ${result.code}: ${lastLines(result.stderr)}`
    )
  }
  return result.stdout
}

/** The last four lines of a tool's output as one line, for an error message. */
export function lastLines(output: string): string {
  return output.trim().split('\n').slice(-4).join(' | ')
}

/** Runs a tool inside the network namespace at `namespacePath`. */
export function runIn(namespacePath: string, argv: [string, ...string[]], input?: string): Promise<string> {
  return run(['nsenter', `--net=${namespacePath}`, tool(argv[0]), ...argv.slice(1)], input)
}
