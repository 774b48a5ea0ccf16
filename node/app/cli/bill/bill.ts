/** `swarm bill`: writes a monthly billing statement, checks one, and marks it as paid. */
import { existsSync } from 'node:fs'
import { replaceFile } from '../../../core/disk/replace-file.ts'
import { tryParseJsonObject } from '../../../core/text/json.ts'
import { StatementSchema } from '../../../jobs/bills/schema.ts'
import type { Statement } from '../../../jobs/bills/statement.ts'
import type { Invocation } from '../../command/command.ts'
import { UsageError } from '../../command/errors.ts'
import { ExitCode } from '../../command/exit-codes.ts'
import { readGivenText } from '../../command/given-file.ts'
import { connect } from '../../connection/connect.ts'
import { balanceText, statementFileName } from '../../format/earnings.ts'
import { plain } from '../../format/text.ts'
import { count } from '../../format/units.ts'
import { responseJson } from '../../http/client.ts'
import { printJson } from '../../terminal/output.ts'
import { printBalances, printStatement, printStatementCsv, printStatementsCsv } from './statement-text.ts'

const FILE_HINT = 'use the JSON file that `swarm bill NAME` wrote'
const SEND_HINT = 'for `swarm bill check FILE`; after the payment, both sides run `swarm bill paid FILE`'
const MONTHS_HINT = '`swarm earnings` lists the months with unpaid receipts'

interface WriteFlags {
  month?: string
  csv?: true
  all?: true
}

export async function writeStatement(invocation: Invocation<WriteFlags>): Promise<void> {
  const { args, flags, output } = invocation
  const [counterparty] = args
  if ((counterparty === undefined) !== (flags.all === true))
    throw new UsageError('give either a name or --all', '`swarm earnings` lists who has unpaid receipts')
  const month = flags.month === undefined ? {} : { month: flags.month }
  if (counterparty === undefined) return await writeAll(invocation, month)
  const statement = await responseJson(
    (await connect(invocation)).statement.$get({ query: { who: counterparty, ...month } })
  )
  const file = await save(statement)
  if (output.json) return printJson(output, { ...statement, file })
  if (flags.csv === true) printStatementCsv(output.out, statement)
  else printStatement(output.out, statement)
  if (file === undefined) return output.err.line(MONTHS_HINT)
  output.err.line(`saved ${file}`)
  output.err.line(`send it ${SEND_HINT}`)
}

async function writeAll(invocation: Invocation<WriteFlags>, query: { month?: string }): Promise<void> {
  const { flags, output } = invocation
  const { month, statements } = await responseJson((await connect(invocation)).statements.$get({ query }))
  const saved: Array<Statement & { file: string | undefined }> = []
  for (const statement of statements) saved.push({ ...statement, file: await save(statement) })
  if (output.json) return printJson(output, { month, statements: saved })
  if (flags.csv === true) printStatementsCsv(output.out, statements)
  else printBalances(output.out, month, statements)
  const files = saved.flatMap(({ file }) => file ?? [])
  for (const file of files) output.err.line(`saved ${file}`)
  output.err.line(files.length === 0 ? MONTHS_HINT : `send each ${SEND_HINT}`)
}

async function save(statement: Statement): Promise<string | undefined> {
  if (statement.receipts.length === 0) return undefined
  const file = statementFileName(statement)
  await replaceFile(file, `${JSON.stringify(statement, null, 2)}\n`, { mode: 0o644 }).catch(
    (cause: NodeJS.ErrnoException) => {
      throw new UsageError(`${file}: cannot be written (${cause.code})`, 'run this in another directory', { cause })
    }
  )
  return file
}

export async function checkStatement(invocation: Invocation<unknown>): Promise<number> {
  const { args, output } = invocation
  const statement = readStatement(args[0] ?? '')
  const verdict = await responseJson((await connect(invocation)).statement.check.$post({ json: statement }))
  const { valid, problems, warnings, name, totals } = verdict
  const { out } = output
  if (output.json) printJson(output, verdict)
  else {
    const summary = `${statement.month}, ${count(statement.receipts.length, 'receipt')}`
    out.line(
      valid
        ? `${out.colors.green('valid')}  ${summary}: ${plain(balanceText(name, totals))}`
        : `${out.colors.red('INVALID')}  ${summary}`
    )
    for (const text of [...problems, ...warnings.map((warning) => `warning: ${warning}`)]) out.line(`  ${plain(text)}`)
  }
  return valid ? ExitCode.ok : ExitCode.badResult
}

export async function markStatement(invocation: Invocation<{ undo?: true }>): Promise<void> {
  const { args, flags, output } = invocation
  const json = { statement: readStatement(args[0] ?? ''), paid: flags.undo !== true }
  const marked = await responseJson((await connect(invocation)).statement.mark.$post({ json }))
  if (output.json) return printJson(output, marked)
  const state = json.paid ? 'paid' : 'unpaid'
  output.out.line(
    marked.changed === 0
      ? `already marked as ${state}`
      : `marked ${count(marked.changed, 'receipt')} with ${plain(marked.name)} as ${state}`
  )
}

function readStatement(file: string): Statement {
  if (!existsSync(file)) throw new UsageError(`${file}: no such file`, FILE_HINT)
  const { data, error } = StatementSchema.safeParse(tryParseJsonObject(readGivenText(file)))
  if (data !== undefined) return data
  const field = error.issues[0]?.path.join('.')
  throw new UsageError(
    `${file}: not a statement (${field ? `wrong or missing ${field}` : 'not a JSON object'})`,
    FILE_HINT
  )
}
