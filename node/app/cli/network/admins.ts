/** `swarm network admin add` and `remove`. */
import { expandPath } from '../../../core/config/paths.ts'
import { readTextFile, TextFileError } from '../../../core/disk/text-file.ts'
import { readRecoveryKey } from '../../../jobs/members/recovery-key.ts'
import type { AdminsChanged } from '../../../jobs/members/schema.ts'
import type { Invocation } from '../../command/command.ts'
import { UsageError } from '../../command/errors.ts'
import { connect } from '../../connection/connect.ts'
import { plain } from '../../format/text.ts'
import { dateTime } from '../../format/units.ts'
import { responseJson } from '../../http/client.ts'
import { time } from '../../submit/job/values.ts'
import { printJson } from '../../terminal/output.ts'
import { confirmOrThrow } from './confirm.ts'
import { subjectText } from './limit.ts'
import { machineText, printConfirmations } from './members.ts'

interface AdminFlags {
  key: string
  discard?: string
  yes?: true
}

const MAX_SHOWN_DECISIONS = 10

export async function addAdmin(invocation: Invocation<AdminFlags>): Promise<void> {
  const { args, output } = invocation
  const result = await changeAdmins(invocation, true)
  if (output.json) return printJson(output, result)
  const who = plain(args[0] ?? '')
  const peers = result.machines.map(machineText).join(', ')
  output.err.line(peers === '' ? `${who} is an admin already` : `${who} is now an admin, on ${peers}`)
  printConfirmations(output.err, result)
}

export async function removeAdmin(invocation: Invocation<AdminFlags>): Promise<void> {
  const { args, output } = invocation
  const result = await changeAdmins(invocation, false)
  if (output.json) return printJson(output, result)
  const who = plain(args[0] ?? '')
  const { err } = output
  if (result.machines.length === 0) err.line(`${who} is no admin`)
  else err.line(`${who} is no admin any more, but still a member; to remove a lost machine: swarm network remove PEER`)
  for (const machine of result.machines) err.line(`  ${machineText(machine)}`)
  const printDecisions = (heading: string, decisions: AdminsChanged['kept']): void => {
    if (decisions.length === 0) return
    err.line(heading)
    for (const decision of decisions.slice(0, MAX_SHOWN_DECISIONS))
      err.line(`  ${dateTime(decision.at)}  ${decision.action} ${subjectText(decision)}`)
    if (decisions.length > MAX_SHOWN_DECISIONS) err.line(`  and ${decisions.length - MAX_SHOWN_DECISIONS} more`)
  }
  printDecisions('discarded:', result.discarded)
  printDecisions(
    'these decisions stay valid; a thief can backdate them, so check `swarm network members`:',
    result.kept
  )
  printConfirmations(err, result)
}

async function changeAdmins(invocation: Invocation<AdminFlags>, isAdmin: boolean): Promise<AdminsChanged> {
  const { flags, args, env } = invocation
  const recoveryKey = readKeyFile(expandPath(flags.key, env))
  const discard =
    flags.discard === undefined ? {} : { discardSince: Date.now() - time('--discard', flags.discard, ['1s', '3650d']) }
  const client = await connect(invocation)
  const json = { who: args[0] ?? '', isAdmin, recoveryKey, ...discard }
  if (flags.discard !== undefined) {
    const { returning, leaving } = await responseJson(client.network.admins.$post({ json: { ...json, dryRun: true } }))
    const consequences = [
      ...returning.map((machine) => `${machineText(machine)} was removed, and becomes a member again`),
      ...leaving.map((machine) => `${machineText(machine)} is no member any more, and needs a new invitation`)
    ]
    if (consequences.length > 0) await confirmOrThrow(invocation, consequences, 'Discard these decisions?')
  }
  return await responseJson(client.network.admins.$post({ json }))
}

/** Checks the key here, so that a wrong file's content goes nowhere. */
function readKeyFile(file: string): string {
  let text: string
  try {
    text = readTextFile(file)
  } catch (error) {
    if (error instanceof TextFileError) throw error
    throw new UsageError(
      `the recovery key cannot be read from ${plain(file)} (${(error as NodeJS.ErrnoException).code})`,
      'name the file that `swarm network new` or `swarm network upgrade` wrote'
    )
  }
  readRecoveryKey(text)
  return text
}
