/**
 * The members of a restricted job must not reveal its Commit message to a tunnel relay. Returns a mismatch for a
 * provider that is too old to support that (README, section 5.3).
 */
import { RefusalCode, type Requirements, type Versions } from '../messages/messages.ts'
import { type Mismatch, mismatch } from './mismatch.ts'

export function relayCommitMismatch(needs: Requirements, versions: Versions): Mismatch | undefined {
  if (needs.relayCommit !== true || versions.relayCommit === true) return undefined
  return mismatch(RefusalCode.only, 'only', 'a restricted multi-node job', 'an older version of Swarm')
}
