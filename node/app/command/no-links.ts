/**
 * A confined node can swap any of its files for a link at any time. So root's commands run in a mount namespace in which the
 * kernel follows no link in its data directory, whichever code, library or tool opens the path.
 */
import { readFileSync, realpathSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { defaultDataDir, expandPath } from '../../core/config/paths.ts'
import { hasRootSettings } from '../../core/config/root-settings.ts'
import { commandsDataDirs } from '../../core/disk/node-written.ts'
import { pastedValue } from '../../core/text/pasted.ts'
import { tool } from '../../machine/privileged/host/command.ts'

const PROGRAM = fileURLToPath(new URL('no_links.py', import.meta.url))
/** A path of the mount namespace in which the command was typed. */
const OUTSIDE = 'OUTER_MOUNTS_OF_SWARM'

interface Flags {
  dataDir?: string
  detach?: true
  dryRun?: true
  remove?: true
}

/** These need the host's own mounts, or must work without the right to mount. They refuse while a confined node runs. */
function staysOutside(command: string, args: readonly string[], flags: Flags): boolean {
  if (command === 'swarm start') return flags.detach !== true && flags.dryRun !== true
  if (command === 'swarm setup') return flags.remove === true
  return command === 'swarm key new' || (command === 'swarm config set' && args.join(' ') === 'confine false')
}

/** Starts this command again in that namespace, with the same pid. Returns if it is there already, or needs none. */
export async function stopFollowingLinks(command: string, args: readonly string[], flags: Flags): Promise<void> {
  const { env, execPath, execArgv, argv } = process
  // Loading the table of settings would slow down every command.
  const typed = flags.dataDir ?? env['SWARM_DATA_DIR']
  const dataDir = typed ? expandPath(pastedValue(typed)) : defaultDataDir()
  commandsDataDirs.add(dataDir)
  if (!hasRootSettings(dataDir) || staysOutside(command, args, flags)) return
  const real = realpathSync(dataDir)
  if (env[OUTSIDE] !== undefined && followsNoLinks(real)) return
  if (process.execve === undefined || env[OUTSIDE]?.startsWith(`/proc/${process.pid}/`))
    throw (await import('./errors.ts')).internalError(
      'ERR_DATA_DIR_LINK',
      `this command cannot be protected from links in ${dataDir}`,
      'end the node with `kill`, and run `swarm config set confine false`'
    )
  const python = tool('python3')
  const again = [execPath, ...execArgv.filter((word) => word !== '--'), '--', ...argv.slice(1)]
  const cwd = command.endsWith(' copy') ? 'plain' : 'project'
  process.execve(python, [python, '-I', '-S', PROGRAM, real, OUTSIDE, cwd, ...again], env)
}

function followsNoLinks(path: string): boolean {
  const escaped = path.replaceAll(/[ \t\n\\]/g, (sign) => `\\${sign.charCodeAt(0).toString(8).padStart(3, '0')}`)
  const mounts = readFileSync('/proc/self/mountinfo', 'utf8')
    .split('\n')
    .map((line) => line.split(' '))
  return mounts.some((fields) => fields[4] === escaped && fields[5]?.includes('nosymfollow'))
}

/** The words that run a command outside that namespace. Jobs need their links, so a node must not inherit it. */
export function withHostMounts(command: readonly string[]): readonly string[] {
  const outside = process.env[OUTSIDE]
  if (outside === undefined) return command
  return [tool('nsenter'), `--mount=${outside}`, tool('env'), '-u', OUTSIDE, '-C', process.cwd(), ...command]
}
