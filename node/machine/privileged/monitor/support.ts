/** Checks whether this machine can confine a node. */
import { existsSync, realpathSync, statSync } from 'node:fs'
import { dirname } from 'node:path'
import { missingTools } from '../host/command.ts'
import { helperProblem } from '../host/helper.ts'
import { isRoot } from '../host/user.ts'
import { bindFdProblem } from '../host/bind-fd.ts'
import { confinementOf, LAUNCHER_ARGS } from './launch.ts'
import { nodeFilter } from './seccomp.ts'
import { nodeUidOf } from './user.ts'
import type { ViewEntry } from './view.ts'

/**
 * Why a node with this data directory cannot be confined, or undefined. Probes in a child process, without side
 * effects.
 * @param sandbox the value of the `sandbox` setting
 */
export async function confinementProblem(dataDir: string, sandbox = 'full'): Promise<string | undefined> {
  if (process.platform !== 'linux') return `it needs Linux, and this is ${process.platform}`
  if (!isRoot()) return 'only root can confine a node; start it with sudo'
  if (sandbox !== 'full' && sandbox !== 'auto') return `it needs the full sandbox; start without --sandbox ${sandbox}`
  if (nodeFilter() === undefined) return `it needs x86-64 or arm64, and this is ${process.arch}`
  const [missing] = missingTools('python3', 'flock')
  if (missing !== undefined) return `it needs ${missing}`
  // Ignore a missing bubblewrap: a node that only acts as a relay does not need it.
  const bubblewrapProblem = await bindFdProblem().catch(() => undefined)
  if (bubblewrapProblem !== undefined) return bubblewrapProblem
  let path = dataDir
  while (!existsSync(path)) path = dirname(path)
  const { uid, gid } = statSync(path)
  if (path === dataDir && (uid !== 0 || gid !== 0))
    return `${dataDir} is not root's; run: sudo chown root:root ${dataDir}`
  const view: ViewEntry[] = [{ path: '/proc', kind: 'proc' }]
  const probeInput = { ...confinementOf(nodeUidOf(path), view), mapped: realpathSync(path) }
  return await helperProblem(['python3', ...LAUNCHER_ARGS, '--probe'], JSON.stringify(probeInput))
}
