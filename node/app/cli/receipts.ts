/** `swarm receipts`: prints the signed usage records as a table or CSV, and verifies those in a file. */
import { csvLine } from '../../core/text/csv.ts'
import { formatAmount } from '../../core/text/money.ts'
import { decodeText } from '../../core/disk/text-file.ts'
import { causeName } from '../../core/text/end-cause.ts'
import { responseJson, type ApiClient, apiClient } from '../http/client.ts'
import type { ReceiptJson } from '../schema/receipts.ts'
import { isAlive } from '../http/socket.ts'
import type { Invocation } from '../command/command.ts'
import { connect, findNode } from '../connection/connect.ts'
import { UsageError } from '../command/errors.ts'
import { ExitCode } from '../command/exit-codes.ts'
import { printTable } from '../format/table.ts'
import { plain } from '../format/text.ts'
import { count, credits, dateTime, duration, shortPeer } from '../format/units.ts'
import { readGivenBytes } from '../command/given-file.ts'
import { type Output, printJson } from '../terminal/output.ts'
import { time } from '../submit/job/values.ts'

const PAGE_SIZE = '500'

export interface ReceiptsFlags {
  since?: string
  job?: string
  csv?: true
}

/** The signed fields that also appear in plain JSON. */
const SIGNED_FIELDS = [
  'job',
  'attempt',
  'epoch',
  'provider',
  'requester',
  'units',
  'startedAt',
  'endedAt',
  'unitMs',
  'signedUnitMs',
  'priceMicroPerGpuHour',
  'amountMicro',
  'cause'
] as const

/**
 * The CSV columns. Times are in ISO 8601, amounts are in millionths of their currency, and peer IDs are not shortened.
 */
const CSV_COLUMNS = ['id', 'role', ...SIGNED_FIELDS, 'signed', 'dispute', 'currency', 'chain', 'knownAs'] as const

/** Prints the receipts, oldest first. */
export async function listReceipts(invocation: Invocation<ReceiptsFlags>): Promise<void> {
  const { flags, output } = invocation
  const client = await connect(invocation)
  const since = flags.since === undefined ? {} : { sinceAt: String(Date.now() - time('--since', flags.since)) }
  const pages = receiptPages(client, { ...since, ...(flags.job === undefined ? {} : { job: flags.job }) })
  const { out, err } = output
  if (flags.csv === true && !output.json) {
    out.line(CSV_COLUMNS.join(','))
    for await (const page of pages) for (const receipt of page) out.line(csvRow(receipt))
    return
  }
  const sorted = (await Array.fromAsync(pages)).flat()
  if (output.json) return printJson(output, { receipts: sorted })
  if (sorted.length === 0) return err.line('no receipts yet')
  const hasMoney = sorted.some(({ payment }) => payment !== undefined)
  printTable(out, sorted, [
    { head: 'ENDED', cell: ({ endedAt }) => dateTime(endedAt) },
    { head: 'JOB', cell: ({ job }) => job },
    { head: 'ROLE', leaveOut: 3, cell: ({ role }) => role },
    { head: 'PROVIDER', leaveOut: 5, cell: (receipt) => sideText(receipt, 'provider') },
    { head: 'REQUESTER', leaveOut: 4, cell: (receipt) => sideText(receipt, 'requester') },
    { head: 'UNITS', right: true, leaveOut: 2, cell: ({ units }) => units.length },
    { head: 'UNIT TIME', right: true, leaveOut: 7, cell: ({ unitMs }) => duration(unitMs) },
    hasMoney
      ? { head: 'AMOUNT', right: true, cell: amountText }
      : { head: 'CREDITS', right: true, cell: ({ amountMicro }) => credits(amountMicro) },
    { head: 'END', leaveOut: 1, cell: ({ cause }) => causeName(cause) },
    { head: 'SIGNED', leaveOut: 6, cell: signedBy }
  ])
  const inCredits = sorted.filter(({ payment }) => payment === undefined)
  const sum = (role: ReceiptJson['role']): string =>
    credits(inCredits.reduce((total, receipt) => total + (receipt.role === role ? receipt.amountMicro : 0), 0))
  err.line(
    err.colors.dim(
      `${count(sorted.length, 'receipt')}: provided ${sum('provider')}, used ${sum('requester')} credits; ${hasMoney ? '`swarm earnings` sums the money' : 'a record of use, not a payment'}`
    )
  )
}

/** Yields the receipts page by page, oldest first. */
async function* receiptPages(
  client: ApiClient,
  query: { sinceAt?: string; job?: string }
): AsyncGenerator<ReceiptJson[]> {
  const baseQuery = { ...query, order: 'oldest' as const, limit: PAGE_SIZE }
  for (let after: string | undefined; ; ) {
    const response = client.receipts.$get({ query: after === undefined ? baseQuery : { ...baseQuery, after } })
    const { receipts, next } = await responseJson(response)
    yield receipts
    if (next === undefined) return
    after = next
  }
}

function sideText(receipt: ReceiptJson, side: 'provider' | 'requester'): string {
  return receipt.role === side || receipt.knownAs === undefined ? shortPeer(receipt[side]) : plain(receipt.knownAs)
}

function amountText({ amountMicro, payment }: ReceiptJson): string {
  return plain(formatAmount(amountMicro, payment?.currency))
}

function paymentText({ payment }: Partial<ReceiptJson>): string {
  return `${payment?.currency ?? 'credits'}${payment?.chain === undefined ? '' : ` on ${payment.chain}`}`
}

function signedBy({ signed, dispute }: ReceiptJson): string {
  return dispute === '' ? (signed === 'both' ? 'both' : 'provider only') : `disputed: ${plain(dispute)}`
}

function csvRow(receipt: ReceiptJson): string {
  const cells = { ...receipt, ...receipt.payment, units: receipt.units.join(' ') }
  return csvLine(
    CSV_COLUMNS.map((column) =>
      column === 'startedAt' || column === 'endedAt' ? new Date(receipt[column]).toISOString() : cells[column]
    )
  )
}

interface Verdict {
  valid: boolean
  problems: string[]
  receipt?: ReceiptJson | undefined
}

/**
 * A receipt in a file: the signed bytes in base64, and an unsigned plain copy of its fields, which anyone could edit.
 */
interface FileReceipt extends Partial<ReceiptJson> {
  envelope: string
}

/** The exit code is 125 if a receipt is invalid. */
export async function verifyReceipts(invocation: Invocation<unknown>): Promise<number> {
  const { args, output } = invocation
  const receipts = readReceipts(args[0] ?? '')
  const verify = await createVerifier(invocation)
  const verdicts = await Promise.all(receipts.map(async (one) => compareFields(one, await verify(one.envelope))))
  const valid = verdicts.every((verdict) => verdict.valid)
  if (output.json) printJson(output, { valid, verdicts })
  else for (const verdict of verdicts) printVerdict(output, verdict)
  return valid ? ExitCode.ok : ExitCode.badResult
}

/**
 * Returns a receipt verifier. Signatures are bound to a network, which is taken from the running node, or else from the
 * settings.
 */
async function createVerifier({ flags, env }: Invocation<unknown>): Promise<(envelope: string) => Promise<Verdict>> {
  const { socket, config } = await findNode(flags, env)
  if (await isAlive(socket)) {
    const client = apiClient(socket)
    return async (envelope) => await responseJson(client.receipts.verify.$post({ json: { envelope } }))
  }
  const { createVerify } = await import('../../network/p2p/identity.ts')
  const { verifyReceipt } = await import('../../jobs/receipts/verify.ts')
  const { verdictJson } = await import('../schema/receipts.ts')
  const options = { network: config.network, verify: createVerify(), self: '' }
  return async (envelope) => verdictJson(verifyReceipt(new Uint8Array(Buffer.from(envelope, 'base64')), options))
}

/** Adds a problem for each plain field that differs from the signed bytes. */
function compareFields(inFile: FileReceipt, verdict: Verdict): Verdict {
  const { receipt } = verdict
  if (receipt === undefined) return verdict
  const differences = SIGNED_FIELDS.filter(
    (field) => inFile[field] !== undefined && String(inFile[field]) !== String(receipt[field])
  ).map((field) => `${field}: the file says ${String(inFile[field])}, but ${String(receipt[field])} was signed`)
  if ((inFile.payment ?? inFile.amountMicro) !== undefined && paymentText(inFile) !== paymentText(receipt))
    differences.push(`payment: the file says ${paymentText(inFile)}, but ${paymentText(receipt)} was signed`)
  return {
    ...verdict,
    valid: verdict.valid && differences.length === 0,
    problems: [...verdict.problems, ...differences]
  }
}

function printVerdict({ out }: Output, { valid, problems, receipt }: Verdict): void {
  const summary =
    receipt === undefined
      ? 'not a receipt'
      : `${receipt.job}  ${shortPeer(receipt.provider)}  ${duration(receipt.unitMs)} of unit time, ${amountText(receipt)}, signed by ${receipt.signed === 'both' ? 'both' : 'the provider only'}`
  out.line(
    `${valid ? out.colors.green('valid  ') : out.colors.red('INVALID')}  ${summary}${problems.map((problem) => `\n         ${plain(problem)}`).join('')}`
  )
}

/** Reads the output of `swarm receipts --json`, a single receipt from it, or raw signed bytes. */
function readReceipts(file: string): FileReceipt[] {
  const bytes = readGivenBytes(file)
  let value: unknown
  try {
    value = JSON.parse(decodeText(bytes, file))
  } catch {
    return [{ envelope: bytes.toString('base64') }]
  }
  const receipts = (value as { receipts?: unknown } | null)?.receipts
  const found = (
    Array.isArray(value) ? value : Array.isArray(receipts) ? receipts : [value]
  ) as Array<FileReceipt | null>
  if (found.length > 0 && found.every((one): one is FileReceipt => typeof one?.envelope === 'string')) return found
  throw new UsageError(`${file}: contains no receipts`, 'use a file with the output of `swarm receipts --json`')
}
