/**
 * A confined node can replace any of its files with a symlink at any time. So commands run as root enter a mount
 * namespace in which the node's data directory is mounted `nosymfollow`. That protects every library and tool that
 * opens a path there.
 */
import { readFileSync, realpathSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { defaultDataDir, expandPath } from '../../core/config/paths.ts'
import { hasRootSettings } from '../../core/config/root-settings.ts'
import { unconnectedDataDirs } from '../../core/disk/node-written.ts'
import { pastedValue } from '../../core/text/pasted.ts'
import { tool } from '../../machine/privileged/host/command.ts'

const NO_LINKS_SCRIPT = fileURLToPath(new URL('no_links.py', import.meta.url))
/** The environment variable that holds the path of the original mount namespace. */
const OUTER_NAMESPACE_VARIABLE = 'OUTER_MOUNTS_OF_SWARM'

interface Flags {
  dataDir?: string
  detach?: true
  dryRun?: true
  remove?: true
}

/**
 * Whether a command runs outside the `nosymfollow` namespace, because it needs the host's mounts or must work without
 * the privilege to mount. These commands refuse to run while a confined node is running.
 */
function needsHostNamespace(command: string, args: readonly string[], flags: Flags): boolean {
  if (command === 'swarm start') return flags.detach !== true && flags.dryRun !== true
  if (command === 'swarm setup') return flags.remove === true
  const line = [command, ...args].join(' ')
  return command === 'swarm key new' || ['swarm config set confine false', 'swarm config unset confine'].includes(line)
}

/**
 * Re-execs this command in the `nosymfollow` namespace. Returns if it is already in that namespace, or does not need
 * it.
 */
export async function stopFollowingLinks(command: string, args: readonly string[], flags: Flags): Promise<void> {
  const { env, execPath, execArgv, argv } = process
  // Resolve the data directory by hand, because loading the settings table would slow down every command.
  const dataDirArgument = flags.dataDir ?? env['SWARM_DATA_DIR']
  const dataDir = dataDirArgument ? expandPath(pastedValue(dataDirArgument)) : defaultDataDir()
  unconnectedDataDirs.add(dataDir)
  if (!hasRootSettings(dataDir) || needsHostNamespace(command, args, flags)) return
  const realDataDir = realpathSync(dataDir)
  if (env[OUTER_NAMESPACE_VARIABLE] !== undefined && isMountedNosymfollow(realDataDir)) return
  if (process.execve === undefined || env[OUTER_NAMESPACE_VARIABLE]?.startsWith(`/proc/${process.pid}/`))
    throw (await import('./errors.ts')).internalError(
      'ERR_DATA_DIR_LINK',
      `this command cannot be protected from links in ${dataDir}`,
      'end the node with `kill`, and run `swarm config unset confine`'
    )
  const python = tool('python3')
  const ownCommandLine = [execPath, ...execArgv.filter((word) => word !== '--'), '--', ...argv.slice(1)]
  const cwdMode = command.endsWith(' copy') ? 'plain' : 'project'
  process.execve(
    python,
    [python, '-I', '-S', NO_LINKS_SCRIPT, realDataDir, OUTER_NAMESPACE_VARIABLE, cwdMode, ...ownCommandLine],
    env
  )
}

function isMountedNosymfollow(path: string): boolean {
  const escaped = path.replaceAll(
    /[ \t\n\\]/g,
    (character) => `\\${character.charCodeAt(0).toString(8).padStart(3, '0')}`
  )
  const mounts = readFileSync('/proc/self/mountinfo', 'utf8')
    .split('\n')
    .map((line) => line.split(' '))
  return mounts.some((fields) => fields[4] === escaped && fields[5]?.includes('nosymfollow'))
}

/**
 * Wraps a command so that it runs in the original mount namespace. Jobs need symlinks, so a node must not inherit
 * `nosymfollow`.
 */
export function withHostMounts(command: readonly string[]): readonly string[] {
  const outerNamespace = process.env[OUTER_NAMESPACE_VARIABLE]
  if (outerNamespace === undefined) return command
  return [
    tool('nsenter'),
    `--mount=${outerNamespace}`,
    tool('env'),
    '-u',
    OUTER_NAMESPACE_VARIABLE,
    '-C',
    process.cwd(),
    ...command
  ]
}
