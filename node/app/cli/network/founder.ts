/** What the founder of a managed network needs: her name as a member, and a file for the recovery key. */
import { lstatSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { dirname } from 'node:path'
import { MEMBER_NAME } from '../../../../protocol/network/members/records.ts'
import { expandPath } from '../../../core/config/paths.ts'
import { syncToDiskSync } from '../../../core/disk/sync.ts'
import { nameKey } from '../../../core/text/only.ts'
import { newRecoveryKey, readRecoveryKey } from '../../../jobs/members/recovery-key.ts'
import type { NodeStatus } from '../../../jobs/node.ts'
import { safeName } from '../../../jobs/people/member-names.ts'
import { idOfRecoveryKey } from '../../../network/members/keys.ts'
import { UsageError } from '../../command/errors.ts'
import { plain } from '../../format/text.ts'

const OTHER_FILE_HINT = 'choose another file with --key FILE'

export interface FounderFlags {
  name?: string
  key?: string
}

export interface RecoveryKeyFile {
  file: string
  /** It may have the file's other lines too. */
  recoveryKey: string
  /** The ID of the network that this key founds. */
  id: string
  /** Returns a function that undoes it, for a key that has signed nothing. @throws UsageError */
  write: () => () => void
}

/** @throws UsageError */
export function memberName(name: string): string {
  if (MEMBER_NAME.test(nameKey(name))) return nameKey(name)
  throw new UsageError(
    `'${plain(name)}' is not accepted as a member's name`,
    'use 1 to 32 letters, digits, dots, dashes or underscores'
  )
}

/** @throws UsageError */
export function founderName({ name }: FounderFlags, env: NodeJS.ProcessEnv): string {
  const login = safeName(env['SUDO_USER'] ?? env['USER'] ?? '')
  return memberName(name ?? (login === '' || login === 'root' ? 'admin' : login))
}

/**
 * Makes a key, and does not write it yet.
 * @param note further lines of the file
 * @throws UsageError if its file is taken
 */
export function newKeyFile(network: string, flags: FounderFlags, env: NodeJS.ProcessEnv, note = ''): RecoveryKeyFile {
  const file = keyPath(network, flags, env)
  if (isTaken(file)) throw new UsageError(`${plain(file)} exists already`, OTHER_FILE_HINT)
  const recoveryKey = newRecoveryKey()
  const text = `The recovery key of the Swarm network ${network}. Whoever has it can appoint admins.\n${recoveryKey}\n${note}`
  const remove = (): void => rmSync(file, { force: true })
  const write = (): (() => void) => {
    try {
      if (!isTaken(file)) remove()
      writeFileSync(file, text, { flag: 'wx', mode: 0o600, flush: true })
      syncToDiskSync(dirname(file))
      return remove
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException
      throw new UsageError(`the recovery key cannot be written to ${plain(file)} (${code})`, OTHER_FILE_HINT)
    }
  }
  return { file, recoveryKey, id: idOfRecoveryKey(readRecoveryKey(recoveryKey)), write }
}

/**
 * The key of an interrupted upgrade, or a new one. The file says which upgrade it is for, since another network's key
 * would give both networks one ID.
 * @throws UsageError if the file is taken
 */
export function upgradeKeyFile(
  { network, networkMark, peer }: Pick<NodeStatus, 'network' | 'networkMark' | 'peer'>,
  flags: FounderFlags,
  env: NodeJS.ProcessEnv
): RecoveryKeyFile {
  const note = `It was made on ${peer}, to upgrade ${network}@${networkMark}.\n`
  const earlier = earlierKeyFile(network, flags, env)
  return earlier?.recoveryKey.includes(note) === true ? earlier : newKeyFile(network, flags, env, note)
}

/** The key that is in the file already, which may be another network's. */
export function earlierKeyFile(
  network: string,
  flags: FounderFlags,
  env: NodeJS.ProcessEnv
): RecoveryKeyFile | undefined {
  const file = keyPath(network, flags, env)
  try {
    const recoveryKey = readFileSync(file, 'utf8')
    return { file, recoveryKey, id: idOfRecoveryKey(readRecoveryKey(recoveryKey)), write: () => () => {} }
  } catch {
    return undefined
  }
}

/** The default is outside projects, and has a name that uploads leave out. */
function keyPath(network: string, { key }: FounderFlags, env: NodeJS.ProcessEnv): string {
  return expandPath(key ?? `~/swarm-${network}-recovery.key`, env)
}

/** An empty file is free, because a command that is killed while it writes the key leaves one. */
function isTaken(file: string): boolean {
  try {
    const stats = lstatSync(file)
    return !stats.isFile() || stats.size > 0
  } catch {
    return false
  }
}

export function recoveryKeyNote({ file }: RecoveryKeyFile): string {
  return `the recovery key is in ${plain(file)}. Move it off this machine: it alone can replace a lost or stolen admin`
}
