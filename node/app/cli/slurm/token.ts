/** Keeps the providers' join token in a private file, since Slurm stores scripts, arguments and variables. */
import { readdir, readFile, rm } from 'node:fs/promises'
import { join } from 'node:path'
import type { LoadedConfig } from '../../../core/config/index.ts'
import { TOKEN_FILE_VARIABLE } from '../../../core/config/membership.ts'
import { replaceFile } from '../../../core/disk/replace-file.ts'
import { DAY_MS } from '../../../core/text/duration.ts'
import { readToken } from '../../../jobs/tokens/token.ts'
import { responseJson } from '../../http/client.ts'
import type { Invocation } from '../../command/command.ts'
import { UsageError } from '../../command/errors.ts'
import { ensureNode, waitForAddresses } from '../../connection/background.ts'
import { findNode } from '../../connection/connect.ts'
import { joinTokenFromEnv } from '../../connection/join-token.ts'

/** Long, because a pool admits providers for as long as it runs. */
const TOKEN_TTL_MS = 365 * DAY_MS

export interface TokenFile {
  path: string
  write: () => Promise<void>
}

/**
 * Uses the join token from the environment, or else a token issued by the user's node on this machine.
 * @throws UsageError
 */
export function tokenFile(invocation: Invocation<object>, loaded: LoadedConfig, folder: string): TokenFile {
  const text = joinTokenFromEnv(loaded, invocation.env)
  if (text === undefined && !invocation.env[TOKEN_FILE_VARIABLE]) {
    const path = join(folder, 'own-token')
    return { path, write: () => writeOwnToken(invocation, path) }
  }
  const token = readToken(text ?? '')
  if (token === undefined)
    throw new UsageError('the join token is incomplete or mistyped', 'copy the whole line from `swarm token create`')
  const path = join(folder, token.token)
  return { path, write: () => replaceFile(path, `${text}\n`) }
}

async function writeOwnToken(invocation: Invocation<object>, path: string): Promise<void> {
  const { flags, env, output } = invocation
  const nodeLocation = await findNode(flags, env)
  const client = await ensureNode(nodeLocation, invocation)
  await waitForAddresses(client, nodeLocation, output.err)
  const saved = readToken(await readFile(path, 'utf8').catch(() => ''))
  const { tokens } = await responseJson(client.people.tokens.$get())
  const { addrs, network } = await responseJson(client.status.$get())
  const isValid = tokens.some(({ id, expiresAt }) => id === saved?.token && expiresAt > Date.now() + TOKEN_TTL_MS / 2)
  if (isValid && saved?.network === network && saved.bootstrap.some((address) => addrs.includes(address))) return
  const json = { mine: true, expiresAt: Date.now() + TOKEN_TTL_MS }
  const { id, token } = await responseJson(client.people.tokens.$post({ json }))
  await replaceFile(path, `${token}\n`)
  output.err.line(`providers join your node on this machine with ${id}; for another node, set SWARM_JOIN_TOKEN`)
}

/** Deletes the copies of other nodes' tokens. */
export async function removeCopiedTokens(folder: string): Promise<void> {
  for (const name of await readdir(folder).catch(() => []))
    if (/^token-[0-9a-f]{8}$/.test(name)) await rm(join(folder, name), { force: true })
}
