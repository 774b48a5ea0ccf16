/**
 * The privacy arguments of the MCP tools. `only` limits the providers that may see a job: agents may narrow the user's
 * setting, but never widen it. `forget` makes providers delete the job afterwards.
 */
import * as z from 'zod'
import { withDescriptions } from '../../jobs/fields/parts.ts'
import { fileShape } from '../../jobs/fields/schema.ts'
import { asTyped, keptWithin } from '../../core/text/only.ts'
import { parseRule } from '../../jobs/people/audience-rules.ts'
import { effectiveOnly } from '../connection/only-setting.ts'
import { UsageError } from '../command/errors.ts'
import type { Session } from './session.ts'

export const PrivacyShape = {
  ...fileShape(
    withDescriptions({
      only: "providers that may see it: mine, friends, names of friends and members, or attested. It cannot widen the user's setting"
    })
  ),
  forget: z.boolean().optional().describe('whether providers must delete its data and logs afterwards (default: false)')
}

/**
 * Validates the `only` value of an agent's job.
 * @throws UsageError if it allows more providers than the user's setting
 */
export async function agentOnly(session: Session, only: string | undefined): Promise<string | undefined> {
  if (only === undefined) return undefined
  const setting = await effectiveOnly(await session.client())
  const kept = keptWithin(only, asTyped(setting))
  if (kept === undefined)
    throw new UsageError(
      `only: the user restricts jobs to ${setting}, and ${only} may allow others`,
      'leave out only, or ask the user to change the setting'
    )
  // Drop `anyone`, which parses to undefined. It would silence the warning that strangers may see the job, and only the
  // user may accept that.
  return parseRule(only) && kept
}
