/** The user's consent to a name in the queue of a private network: the prompt, `show-name` and `hide-name`. */
import { knownNetwork, saveShownName, shownNameIn } from '../../../core/networks/networks.ts'
import { FRIEND_NAME } from '../../../core/text/only.ts'
import { safeName } from '../../../jobs/people/member-names.ts'
import type { Invocation } from '../../command/command.ts'
import { UsageError } from '../../command/errors.ts'
import { findNode } from '../../connection/connect.ts'
import { plain } from '../../format/text.ts'
import { apiClient, responseJson } from '../../http/client.ts'
import { isAlive } from '../../http/socket.ts'
import { printJson } from '../../terminal/output.ts'
import { askConsent, canAsk, YES_NO } from '../../terminal/question.ts'

/** Short, because scripts join in unattended terminals too. */
const PROMPT_TIMEOUT_MS = 30_000

/** Asks once for each private network. `--yes` skips the prompt, but does not count as consent. */
export async function askToShowName(invocation: Invocation<object>): Promise<void> {
  const { flags, env, output } = invocation
  if (!canAsk(output) || 'yes' in flags) return
  const { dataDir, network, closed, nodeName, member } = await currentNetwork(invocation)
  if (closed === undefined || shownNameIn(dataDir, closed) !== undefined) return
  const login = safeName(env['SUDO_USER'] ?? env['USER'] ?? '')
  const proposed = member ?? (login === '' || login === 'root' ? nodeName : login)
  const question = `Show the members of ${network} your name, ${proposed}, beside your jobs in the queue? [y/N]`
  const agrees = await askConsent(output.err, question, YES_NO, false, AbortSignal.timeout(PROMPT_TIMEOUT_MS))
  const name = agrees === true ? proposed : ''
  if (agrees !== undefined) saveShownName(dataDir, network, name)
  output.err.line(choiceText(network, name))
}

export async function showName(invocation: Invocation<object>): Promise<void> {
  const [name = ''] = invocation.args
  if (!FRIEND_NAME.test(name) || safeName(name) === '')
    throw new UsageError(
      `'${plain(name)}' is not accepted as a name`,
      'use 1 to 32 letters, digits, dots, dashes or underscores'
    )
  await choose(invocation, safeName(name))
}

export async function hideName(invocation: Invocation<object>): Promise<void> {
  await choose(invocation, '')
}

async function choose(invocation: Invocation<object>, typed: string): Promise<void> {
  const { output } = invocation
  const { dataDir, network, closed, member } = await currentNetwork(invocation)
  if (closed === undefined)
    throw new UsageError(
      `your jobs are anonymous in ${network}: names show only in a private network that you joined by invitation`,
      'join one: swarm join INVITATION'
    )
  // A managed network shows the name that an admin signed.
  const name = typed && (member ?? typed)
  saveShownName(dataDir, network, name)
  if (output.json) return printJson(output, { network, shownName: name })
  output.err.line(choiceText(network, name))
}

async function currentNetwork({ flags, env }: Invocation<object>) {
  const { dataDir, socket, config } = await findNode(flags, env)
  const status = (await isAlive(socket)) ? await responseJson(apiClient(socket).status.$get()) : undefined
  const { network, name } = status ?? config
  return {
    dataDir,
    network,
    closed: knownNetwork(dataDir, network),
    nodeName: safeName(name),
    member: status?.membership?.name
  }
}

function choiceText(network: string, name: string): string {
  return name === ''
    ? `your jobs are anonymous in the queue of ${network}; to change that: swarm network show-name NAME`
    : `the queue of ${network} shows you as ${name}; to change that: swarm network hide-name`
}
