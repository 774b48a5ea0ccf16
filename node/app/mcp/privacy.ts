/** `only` and `forget` for agents, who may narrow the owner's setting but never widen it. */
import * as z from 'zod'
import { reworded } from '../../jobs/fields/parts.ts'
import { fileShape } from '../../jobs/fields/schema.ts'
import { isWithin } from '../../core/text/only.ts'
import { parseRule } from '../../jobs/people/audience-rules.ts'
import { answer } from '../http/client.ts'
import { UsageError } from '../command/errors.ts'
import type { Session } from './session.ts'

export const PrivacyShape = {
  ...fileShape(
    reworded({
      only: "providers that may see it: mine, friends, or friends' names. It cannot widen the user's setting"
    })
  ),
  forget: z.boolean().optional().describe('whether providers must delete its data and logs afterwards (default: false)')
}

/** The `only` of an agent's job. @throws UsageError if it allows more than the setting */
export async function agentOnly(session: Session, only: string | undefined): Promise<string | undefined> {
  if (only === undefined) return undefined
  const { only: setting } = await answer((await session.client()).privacy.$get())
  const asked = parseRule(only)
  if (!isWithin(only, setting))
    throw new UsageError(
      `only: the user restricts jobs to ${setting}, and ${only} may allow others`,
      'leave out only, or ask the user to change the setting'
    )
  // Only the owner can accept strangers, so an agent's `anyone` does not silence the warning.
  return asked && only
}
