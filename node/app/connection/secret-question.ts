/** Asks at the terminal whether to upload the secrets for which the node has refused a request. */
import type { Invocation } from '../command/command.ts'
import { CliError, describeFailure } from '../command/errors.ts'
import { ExitCode } from '../command/exit-codes.ts'
import { plain } from '../format/text.ts'
import { type ApiClient, responseJson } from '../http/client.ts'
import { warn } from '../terminal/output.ts'
import { askConsent, canAsk, YES_NO } from '../terminal/question.ts'

const PROMPT_TIMEOUT_MS = 10 * 60_000
const MAX_LINES = 20

/**
 * Repeats `send` after a yes, which the node remembers. With `--yes` or without a terminal, the refusal stands.
 * @param beforeAsking clears a progress line
 */
export async function withSecretQuestion<T>(
  client: ApiClient,
  { flags, output }: Pick<Invocation<{ yes?: true }>, 'flags' | 'output'>,
  send: () => Promise<T>,
  beforeAsking: () => void = () => {}
): Promise<T> {
  const allowed = new Set<string>()
  // Each step of a pipeline can have its own.
  for (;;) {
    try {
      return await send()
    } catch (error) {
      const { code, hint, secrets = [] } = describeFailure(error)
      if (secrets.every(({ id }) => allowed.has(id)) || flags.yes === true || !canAsk(output)) throw error
      beforeAsking()
      for (const { file, kinds } of secrets.slice(0, MAX_LINES))
        warn(output.err, plain(`${file} has ${kinds.join(' and ')}`))
      if (secrets.length > MAX_LINES) warn(output.err, `${secrets.length - MAX_LINES} more files have secrets`)
      const question = "Upload anyway to other people's machines, now and in later jobs? [y/N]"
      if (!(await askConsent(output.err, question, YES_NO, false, AbortSignal.timeout(PROMPT_TIMEOUT_MS))))
        throw new CliError(ExitCode.stopped, code, 'nothing was sent', hint)
      for (const { id } of secrets) allowed.add(id)
      await responseJson(client.privacy.secrets.$post({ json: { allow: [...allowed] } }))
    }
  }
}
