/** Waits until an admin has admitted this node to a managed network. */
import { setTimeout as delay } from 'node:timers/promises'
import type { Membership } from '../../../jobs/members/schema.ts'
import { internalError } from '../../command/errors.ts'
import { plain } from '../../format/text.ts'
import { type ApiClient, responseJson } from '../../http/client.ts'
import type { Sink } from '../../terminal/output.ts'
import { createSteps } from '../../format/steps.ts'

/** Long enough for the public DHT, a relay, and one more dial. */
const ADMISSION_TIMEOUT_MS = 45_000
const POLL_MS = 200

/** @throws CliError */
export async function waitForAdmission(client: ApiClient, err: Sink): Promise<Membership> {
  const progress = createSteps(err, Date.now())
  const deadline = performance.now() + ADMISSION_TIMEOUT_MS
  try {
    for (;;) {
      const { membership, network, joinFailures } = await responseJson(client.status.$get())
      if (membership?.role === 'member') return membership
      const { problem = `this node could not join ${network}`, isRefused = false, role } = membership ?? {}
      if (isRefused || performance.now() > deadline) {
        const failures = isRefused ? [] : joinFailures.map(({ address, reason }) => `\n  ${address}: ${plain(reason)}`)
        const hint = isRefused ? '' : 'the invitation is still valid; repeat this command while its admin is online'
        throw internalError('ERR_NETWORK_JOIN', problem + failures.join(''), hint)
      }
      progress.now(role === 'newcomer' ? 'looking for the admin who invited you' : `looking for a member of ${network}`)
      await delay(POLL_MS)
    }
  } finally {
    progress.close()
  }
}
