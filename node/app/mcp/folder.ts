/** Resolves the working directory of an agent's job. */
import { realpathSync } from 'node:fs'
import { isAbsolute, resolve } from 'node:path'
import { homeFolder } from '../../core/disk/user-folders.ts'
import { UsageError } from '../command/errors.ts'
import { isWithin } from '../../machine/privileged/host/within.ts'

/** Matches `/` and the usual home directories of any user, including Windows ones under WSL. */
const HOMES = /^(?:\/|\/root|(?:\/var)?\/home(?:\/[^/]+)?|(?:\/mnt\/[a-z])?\/Users(?:\/[^/]+)?)$/

/**
 * Editors start MCP servers in the home directory or in `/`, which must not be uploaded by accident. Throws a
 * UsageError for those, unless the agent gave the absolute path.
 */
export function agentFolder(requestedPath: string | undefined, env: NodeJS.ProcessEnv, cwd = process.cwd()): string {
  const folder = resolve(cwd, requestedPath ?? '.')
  if (requestedPath !== undefined && isAbsolute(requestedPath)) return folder
  const realPath = resolveSymlinks(folder)
  if (!HOMES.test(realPath) && !isWithin(resolveSymlinks(homeFolder(env)), realPath)) return folder
  throw new UsageError(
    `folder: ${folder} is a home directory or contains one, and all of it would be uploaded`,
    "set folder to the absolute path of the program's directory"
  )
}

function resolveSymlinks(path: string): string {
  try {
    return realpathSync(path)
  } catch {
    return path
  }
}
