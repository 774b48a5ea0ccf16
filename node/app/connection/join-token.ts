/** Moves a join token from the environment into the data directory, which no job can read, before a node starts. */
import { closeSync, existsSync, openSync, readFileSync, realpathSync, statSync, writeSync } from 'node:fs'
import { dirname, join } from 'node:path'
import type { Config, LoadedConfig } from '../../core/config/index.ts'
import {
  type Membership,
  readMembership,
  saveMembership,
  TOKEN_FILE_VARIABLE,
  TOKEN_VARIABLE
} from '../../core/config/membership.ts'
import { expandPath } from '../../core/config/paths.ts'
import { makeFolderSync } from '../../core/disk/folder.ts'
import { readTextFile, TextFileError } from '../../core/disk/text-file.ts'
import { checkDisk } from '../../core/disk/unwritable.ts'
import { isSameNetwork, knownNetwork } from '../../core/networks/networks.ts'
import { readToken, JOIN_TOKEN_PREFIX } from '../../jobs/tokens/token.ts'
import { networkOpenedBy } from '../../network/members/tickets.ts'
import { UsageError } from '../command/errors.ts'
import { plain, shellWord } from '../format/text.ts'
import { type Sink, warn } from '../terminal/output.ts'

/** Sandboxes expose parts of these directories to jobs, which may run as the node's user. */
const SHARED_WITH_JOBS = /^\/(?:etc|usr|opt|dev\/shm)\//

/**
 * Returns whether the token changed the settings.
 * @throws UsageError
 */
export async function takeJoinToken(loadedConfig: LoadedConfig, env: NodeJS.ProcessEnv, err: Sink): Promise<boolean> {
  const { dataDir, offer } = loadedConfig.config
  const text = joinTokenFromEnv(loadedConfig, env)
  if (text === undefined) return false
  delete env[TOKEN_VARIABLE]
  delete env[TOKEN_FILE_VARIABLE]
  eraseFromProcEnviron(TOKEN_VARIABLE)
  const token = readToken(text)
  if (token === undefined)
    throw new UsageError(
      'the join token is incomplete or mistyped',
      `copy the whole line that \`swarm token create\` printed, which starts with ${JOIN_TOKEN_PREFIX}`
    )
  if (!offer || token.owner === (await ownPeerId(dataDir))) {
    warn(err, `the join token is ignored, because this node ${offer ? 'created it' : 'is not offered'}`)
    return false
  }
  checkNetwork(token, loadedConfig)
  const saved = readMembership(dataDir)
  // Nothing to do if this token was already used to join. A machine that was rejected after joining has neither the
  // member roster nor the key, so it retries the token.
  if (saved?.token === token.token && (saved.roster ?? saved.key) !== undefined) return false
  checkDisk(dataDir)
  makeFolderSync(dataDir, 0o700)
  saveMembership(dataDir, token)
  return true
}

/**
 * Runs `swarm setup` if needed, since machines that join by token are unattended.
 * @throws SetupError
 */
export async function setUpIfFresh(config: Config, err: Sink): Promise<void> {
  if (!config.offer || config.pool !== undefined || (config.sandbox === 'full' && process.getuid?.() !== 0)) return
  const { environmentOfNode } = await import('../../lease/environment/environment.ts')
  if ((await environmentOfNode(config)) !== undefined) return
  err.line('first start: running `swarm setup`, which can take a few minutes …')
  await (await import('../setup/setup.ts')).setUp(config)
}

/**
 * Reads the join token from its environment variable or token file. Undefined if there is none.
 * @throws UsageError
 */
export function joinTokenFromEnv({ config }: LoadedConfig, env: NodeJS.ProcessEnv): string | undefined {
  const { [TOKEN_VARIABLE]: text = '', [TOKEN_FILE_VARIABLE]: tokenFilePath = '' } = env
  if (tokenFilePath === '') return text === '' ? undefined : text
  if (text !== '') throw new UsageError(`both ${TOKEN_VARIABLE} and ${TOKEN_FILE_VARIABLE} are set`, 'unset one')
  if (tokenFilePath.startsWith(JOIN_TOKEN_PREFIX) && !existsSync(tokenFilePath))
    throw new UsageError(`${TOKEN_FILE_VARIABLE} takes the path of a file`, `put a token into ${TOKEN_VARIABLE}`)
  const file = expandPath(tokenFilePath, env)
  // The user may have deleted the token file after the first start.
  if (!existsSync(file) && readMembership(config.dataDir) !== undefined) return undefined
  let content: string
  try {
    content = readTextFile(file)
  } catch (error) {
    if (error instanceof TextFileError) throw error
    const reason = (error as NodeJS.ErrnoException).code
    throw new UsageError(
      `the join token cannot be read from ${plain(file)} (${reason})`,
      reason === 'EACCES'
        ? "let this user read it; in Kubernetes, set the pod's securityContext.fsGroup"
        : `check ${TOKEN_FILE_VARIABLE}`
    )
  }
  if (!statSync(file).isFile()) return content
  const realPath = realpathSync(file)
  const exposedMessage = `jobs could read the join token in ${plain(file)}`
  if (config.sandbox !== 'full' && SHARED_WITH_JOBS.test(realPath))
    throw new UsageError(exposedMessage, 'move it to /run/secrets or to your home directory')
  // A rootless pod cannot chmod its secret. Nor would that help, since its jobs run as the same user.
  const isRootOwnedSecret = process.geteuid?.() !== 0 && statSync(realPath).uid === 0
  if (!isRootOwnedSecret && isWorldAccessible(realPath))
    throw new UsageError(
      exposedMessage,
      `make it private: chmod 600 ${shellWord(plain(file))} (in Kubernetes: defaultMode: 0400)`
    )
  return content
}

function isWorldAccessible(path: string, permissionBit = 0o004): boolean {
  return (statSync(path).mode & permissionBit) !== 0 && (path === '/' || isWorldAccessible(dirname(path), 0o001))
}

function checkNetwork({ network, secret, key }: Membership, { config, sources }: LoadedConfig): void {
  const savedNetwork = knownNetwork(config.dataDir, network)
  const isOtherName = sources.network !== 'default' && config.network !== network
  const tokenNetwork = networkOpenedBy(secret, key) ?? {}
  if (!isOtherName && (savedNetwork === undefined || isSameNetwork(savedNetwork, tokenNetwork))) return
  throw new UsageError(
    `the join token is for the network ${plain(network)}, but this node is in ${isOtherName ? config.network : 'another one with that name'}`,
    isOtherName && sources.network !== 'file'
      ? 'start it without --network and SWARM_NETWORK'
      : 'start a separate node for the token with --data-dir'
  )
}

async function ownPeerId(dataDir: string): Promise<string | undefined> {
  const file = join(dataDir, 'identity.key')
  if (!existsSync(file) || !existsSync(join(dataDir, 'tokens.json'))) return undefined
  return (await import('../../network/p2p/identity.ts')).loadOrCreateIdentity(file).peer
}

/**
 * Overwrites a variable in /proc/PID/environ, where Linux keeps a process's initial environment even after a variable
 * is deleted.
 */
function eraseFromProcEnviron(name: string): void {
  try {
    const match = new RegExp(`(?<=^|\0)${name}=[^\0]*`).exec(readFileSync('/proc/self/environ', 'latin1'))
    if (match === null) return
    // env_start is field 50 in proc_pid_stat(5), and the command name in parentheses is field 2.
    const start = Number(readFileSync('/proc/self/stat', 'latin1').split(') ').at(-1)?.split(' ')[47])
    if (!Number.isSafeInteger(start) || start === 0) return
    const memory = openSync('/proc/self/mem', 'r+')
    try {
      writeSync(memory, Buffer.alloc(match[0].length), 0, match[0].length, start + match.index)
    } finally {
      closeSync(memory)
    }
  } catch {
    // Some kernels forbid this. A separate uid, a PID namespace or Landlock still stops jobs from reading environ.
  }
}
