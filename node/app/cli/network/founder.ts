/** What the founder of a managed network needs: her name as a member, and a file for the recovery key. */
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { MEMBER_NAME } from '../../../../protocol/network/members/records.ts'
import { expandPath } from '../../../core/config/paths.ts'
import { nameKey } from '../../../core/text/only.ts'
import { newRecoveryKey, readRecoveryKey } from '../../../jobs/members/recovery-key.ts'
import { safeName } from '../../../jobs/people/member-names.ts'
import { idOfRecoveryKey } from '../../../network/members/keys.ts'
import { UsageError } from '../../command/errors.ts'
import { plain } from '../../format/text.ts'

export interface FounderFlags {
  name?: string
  key?: string
}

export interface RecoveryKeyFile {
  file: string
  recoveryKey: string
  /** The ID of the network that this key founds. */
  id: string
  remove: () => void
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

/** The default is in the home, because a job would upload a file in the working directory. @throws UsageError */
export function writeRecoveryKey(
  network: string,
  { key }: FounderFlags,
  env: NodeJS.ProcessEnv,
  reusableId?: string
): RecoveryKeyFile {
  const file = expandPath(key ?? `~/swarm-${network}-recovery.key`, env)
  const remove = (): void => rmSync(file, { force: true })
  const existing = reusableId !== undefined && existsSync(file) ? readFileSync(file, 'utf8') : undefined
  if (existing !== undefined && idOfRecoveryKey(readRecoveryKey(existing)) === reusableId)
    return { file, recoveryKey: existing, id: reusableId, remove }
  const recoveryKey = newRecoveryKey()
  const id = idOfRecoveryKey(readRecoveryKey(recoveryKey))
  const text = `The recovery key of the Swarm network ${network}. Whoever has it can appoint admins.\n${recoveryKey}\n`
  try {
    writeFileSync(file, text, { flag: 'wx', mode: 0o600, flush: true })
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException
    throw new UsageError(
      code === 'EEXIST'
        ? `${plain(file)} exists already`
        : `the recovery key cannot be written to ${plain(file)} (${code})`,
      'choose another file with --key FILE'
    )
  }
  return { file, recoveryKey, id, remove }
}

export function recoveryKeyNote({ file }: RecoveryKeyFile): string {
  return `the recovery key is in ${plain(file)}. Move it off this machine: it alone can replace a lost or stolen admin`
}
