/**
 * `swarm token create`, `list` and `revoke`: manage join tokens, the reusable secrets with which machines join as the
 * user's providers.
 */
import { effectiveOnly } from '../../connection/only-setting.ts'
import { parseRule } from '../../../jobs/people/audience-rules.ts'
import { readToken } from '../../../jobs/tokens/token.ts'
import { responseJson } from '../../http/client.ts'
import type { Invocation } from '../../command/command.ts'
import { waitForAddresses } from '../../connection/background.ts'
import { requestCommand, connect, findNode } from '../../connection/connect.ts'
import { printTable } from '../../format/table.ts'
import { plain } from '../../format/text.ts'
import { count, DAY_MS, dateTime } from '../../format/units.ts'
import { time } from '../../submit/job/values.ts'
import { printJson, warn } from '../../terminal/output.ts'
import { poolLine, withoutPoolProviders } from '../../format/pools.ts'
import { warnOfRunningJobs } from './running-jobs.ts'

const DEFAULT_TOKEN_TTL_MS = 7 * DAY_MS

export async function createToken(
  invocation: Invocation<{ expires?: string; mine?: true; attested?: true }>
): Promise<void> {
  const { flags, output } = invocation
  const { err, out } = output
  const ttlMs = flags.expires === undefined ? DEFAULT_TOKEN_TTL_MS : time('--expires', flags.expires, ['1m', '365d'])
  const client = await connect(invocation)
  await waitForAddresses(client, await findNode(flags, invocation.env), err)
  const tokenOptions = {
    mine: flags.mine === true,
    ...(flags.attested && { attested: true }),
    expiresAt: Date.now() + ttlMs
  }
  const created = await responseJson(client.people.tokens.$post({ json: tokenOptions }))
  if (output.json) printJson(output, { ...created, ...tokenOptions })
  else {
    out.line(created.token)
    err.line(
      flags.attested
        ? "put this into the file `token` on each machine's FAT disk; `swarm attest` shows who is attested"
        : 'on each machine, set SWARM_JOIN_TOKEN to this and run: swarm start --sandbox auto'
    )
    err.line(
      `machines can join until ${dateTime(tokenOptions.expiresAt)}, and count for ${tokenOptions.mine ? '--only mine' : '--only friends, but not for --only mine'}`
    )
    const risk = flags.attested ? '' : 'keep it secret: its holder can receive your jobs. '
    err.line(`${risk}To revoke it: swarm token revoke ${created.id}`)
  }
  for (const warning of created.warnings) warn(err, warning)
}

export const listTokens = requestCommand((client) => client.people.tokens.$get()).telling(
  ({ tokens }, { out, err }) => {
    if (tokens.length === 0) return err.line('no join tokens; create one with: swarm token create')
    printTable(out, tokens, [
      { head: 'ID', cell: ({ id }) => id },
      { head: 'MINE', cell: ({ mine }) => (mine ? 'yes' : 'no') },
      ...(tokens.some(({ attested }) => attested)
        ? [{ head: 'ATTESTED', cell: ({ attested }: { attested?: true | undefined }) => (attested ? 'yes' : 'no') }]
        : []),
      { head: 'EXPIRES', cell: ({ expiresAt }) => (expiresAt > Date.now() ? dateTime(expiresAt) : 'expired') },
      { head: 'MACHINES', right: true, cell: ({ machines }) => withoutPoolProviders(machines).length }
    ])
    const joined = tokens.flatMap(({ id, machines }) =>
      withoutPoolProviders(machines).map((machine) => ({ id, ...machine }))
    )
    if (joined.length === 0) return
    out.line()
    printTable(out, joined, [
      { head: 'MACHINE', least: 8, cell: ({ name, pool }) => `${plain(name)}${pool === undefined ? '' : ' (pool)'}` },
      { head: 'TOKEN', cell: ({ id }) => id },
      { head: 'PEER ID', cell: ({ peer }) => peer }
    ])
    for (const { name, pool } of joined) if (pool !== undefined) err.line(`pool ${plain(name)}: ${poolLine(pool)}`)
  }
)

/**
 * In the response, `untold` lists the machines that could not be notified. In the node's status, `networkMark` is set
 * only in a private network.
 */
export async function revokeToken(invocation: Invocation<object>): Promise<void> {
  const { args, output } = invocation
  const { err } = output
  const [text = ''] = args
  const client = await connect(invocation)
  // Accept the token itself too: someone who finds a leaked token has its text, not its ID.
  const who = readToken(text)?.token ?? text.slice(0, 32)
  const { token, untold } = await responseJson(client.people.tokens[':who'].$delete({ param: { who } }))
  if (output.json) printJson(output, { token, untold })
  else {
    err.line(`revoked ${token.id} and removed ${count(token.machines.length, 'machine')}`)
    err.line('machines that have used it get none of your jobs until they join with a new token or invitation')
    if (untold.length > 0)
      err.line(`${count(untold.length, 'machine')} could not be reached, and will stop on next reaching this node`)
  }
  await warnOfRunningJobs(client, err)
  const { network, networkMark, membership } = await responseJson(client.status.$get())
  // A managed network no longer admits the token's holder under any key.
  if (membership === undefined && parseRule(await effectiveOnly(client)) === undefined)
    warn(
      err,
      'with a new key, a machine can return as a stranger; to keep your jobs from strangers: swarm only friends'
    )
  if (networkMark !== undefined && membership === undefined)
    warn(err, `the token contains the secret of the private network ${network}; to replace it: swarm network renew`)
}
