import { PassThrough } from 'node:stream'
import test from 'ava'
import { TransferError, TransferErrorCode } from '../../files/transfer/errors.ts'
import { type ReportResponse, requestMachineReport } from './ask.ts'

const REPORT = { name: 'Büro-🖥', version: '0.6.0', units: [], warnings: ['a-later-code'] }

async function answerTo(sent: string | Error): Promise<ReportResponse> {
  const service = async (): Promise<PassThrough> => {
    if (sent instanceof Error) throw sent
    const bytes = Buffer.from(`${sent}\n`)
    // The first piece ends inside a character.
    const connection = new PassThrough()
    connection.write(bytes.subarray(0, 11))
    setImmediate(() => connection.end(bytes.subarray(11)))
    return connection
  }
  return await requestMachineReport({ service }, 'peer', new AbortController().signal)
}

test('a report arrives whole, without the fields of later versions', async (t) => {
  t.deepEqual(await answerTo(JSON.stringify({ ...REPORT, later: 1 })), REPORT)
})

test('a report beyond the limits is dropped, and its machine is online', async (t) => {
  const reports = [
    { ...REPORT, name: 'x'.repeat(201) },
    { ...REPORT, name: 'x'.repeat(1_000_000) },
    { ...REPORT, warnings: ['Visit example.com for a fix'] },
    { ...REPORT, notOffered: '\u001b[2J' },
    { ...REPORT, units: Array.from({ length: 257 }, () => ({ model: 'h100', memoryGb: 80, claimed: false })) },
    { ...REPORT, price: { microPerHour: -1 } },
    null
  ]
  for (const report of reports) t.is(await answerTo(JSON.stringify(report)), 'none')
})

test('a refusal shows that a machine is online', async (t) => {
  t.is(await answerTo(new TransferError(TransferErrorCode.refused, 'no')), 'none')
  t.is(await answerTo(new TransferError(TransferErrorCode.busy, 'no')), 'busy')
  t.is(await answerTo(new TransferError(TransferErrorCode.unreachable, 'no')), 'offline')
})
