/** Checks the files that say who a node is and whom it serves. */
import { basename } from 'node:path'
import { type Damage, damageIn, missingFileWarnings } from '../../core/disk/last-good.ts'
import { CONFIRM, recoveryWarnings } from '../../core/disk/recoveries.ts'
import { TYPED } from '../../core/installation.ts'
import { checkOf, fail, type Finding, warn } from './check.ts'

export const savedState = checkOf(
  'saved-state',
  'saved state',
  'requester',
  async ({ config: { dataDir }, status }) => [
    ...damageIn(dataDir).flatMap(findingsOf),
    ...missingFileWarnings(dataDir).flatMap((text) => warn(text, '')),
    // The warnings of a running node are shown already.
    ...(status === undefined ? recoveryWarnings(dataDir) : []).flatMap((text) => warn(text, CONFIRM))
  ]
)

function findingsOf({ file, copy }: Damage): Finding[] {
  if (copy === undefined && basename(file) === 'identity.key')
    return fail(
      `${file} is damaged and has no good copy`,
      'restore it from a backup, or move it away to start as a new peer'
    )
  const next =
    copy === undefined
      ? 'has no good copy, so the next start goes on without it'
      : 'the next start restores its last good copy'
  return warn(
    `${file} is damaged and ${next}; the node then serves only you until you confirm its friends and bans`,
    `${TYPED.swarm} start --detach   (then: ${CONFIRM})`
  )
}
