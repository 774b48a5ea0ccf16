/**
 * A restricted job is one that only certain providers may learn of (`--only`). Its members must not reveal its Commit
 * message to a tunnel relay, so they show a copy without the job's content, the `relayCommit`. Returns a mismatch for a
 * provider that is too old to support that (README, section 5.3).
 */
import { RefusalCode, type Requirements, type Versions } from '../messages/messages.ts'
import { type Mismatch, mismatch } from './mismatch.ts'

export function relayCommitMismatch(needs: Requirements, versions: Versions): Mismatch | undefined {
  if (needs.relayCommit !== true || versions.relayCommit === true) return undefined
  return mismatch(RefusalCode.only, 'only', 'a restricted multi-node job', 'an older version of Swarm')
}
