/** Asks before a change to a managed network that its user may not expect. */
import type { Invocation } from '../../command/command.ts'
import { UsageError } from '../../command/errors.ts'
import { askConsent, canAsk, YES_NO } from '../../terminal/question.ts'

/** Prints the consequences, also with `--yes`. @throws UsageError without a yes */
export async function confirmOrThrow(
  { flags, output }: Invocation<{ yes?: true }>,
  consequences: readonly string[],
  question: string
): Promise<void> {
  for (const line of consequences) output.err.line(line)
  if (flags.yes === true) return
  if (!canAsk(output)) throw new UsageError('nothing was changed, because this needs your confirmation', 'add --yes')
  if ((await askConsent(output.err, `${question} [y/N]`, YES_NO, false, new AbortController().signal)) !== true)
    throw new UsageError('nothing was changed', 'to go ahead, repeat the command and answer yes')
}
