/** `only` and `forget` for agents, who may narrow the owner's setting but never widen it. */
import * as z from 'zod'
import { withDescriptions } from '../../jobs/fields/parts.ts'
import { fileShape } from '../../jobs/fields/schema.ts'
import { isWithin } from '../../core/text/only.ts'
import { parseRule } from '../../jobs/people/audience-rules.ts'
import { responseJson } from '../http/client.ts'
import { UsageError } from '../command/errors.ts'
import type { Session } from './session.ts'

export const PrivacyShape = {
  ...fileShape(
    withDescriptions({
      only: "providers that may see it: mine, friends, or friends' names. It cannot widen the user's setting"
    })
  ),
  forget: z.boolean().optional().describe('whether providers must delete its data and logs afterwards (default: false)')
}

/**
 * Validates the `only` value of an agent's job. @throws UsageError if it allows more providers than the user's setting
 */
export async function agentOnly(session: Session, only: string | undefined): Promise<string | undefined> {
  if (only === undefined) return undefined
  const { only: setting } = await responseJson((await session.client()).privacy.$get())
  const rule = parseRule(only)
  if (!isWithin(only, setting))
    throw new UsageError(
      `only: the user restricts jobs to ${setting}, and ${only} may allow others`,
      'leave out only, or ask the user to change the setting'
    )
  // Drop `anyone`, which parses to undefined. Only the user can accept strangers, so an agent must not be able to
  // silence the warning.
  return rule && only
}
