/** Runs the commands of the billing page. Its receipts are for whole hours, which no testnet has time for. */
import { copyFileSync, globSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { type Ended, makePlace, serveDouble, swarm } from '../../node/app/cli/_harness.ts'
import { ANNA, hour, LAB, openBooks, unsigned } from '../../node/jobs/bills/_books.ts'
import type { KnownReceipt } from '../../node/jobs/receipts/receipts.ts'
import type { Identity } from '../../node/network/p2p/identity.ts'
import { codeBlocks } from './markdown.ts'
import { missingLines } from './transcript.ts'

const PAGE = readFileSync(new URL('../../docs/providers/billing.md', import.meta.url), 'utf8')
const SHARED = [hour(LAB, ANNA, 400_000), hour(ANNA, LAB, 150_000)]

async function cliOf(
  t: ExecutionContext,
  who: Identity,
  known: KnownReceipt[],
  cwd: string
): Promise<(line: string) => Promise<Ended>> {
  t.timeout(120_000)
  const { dataDir, env } = makePlace(t)
  const { bills, receipts } = await openBooks(t, who, known, {
    spending: () => [{ month: '2026-12', currency: 'USD', micro: 150_000 }]
  })
  Object.assign(await serveDouble(t, dataDir), {
    bills,
    receipts: receipts.list.bind(receipts),
    verifyReceipt: receipts.verify.bind(receipts)
  })
  return async (line) => await swarm(line.split(' '), { cwd, env })
}

test('the commands print what the page shows', async (t) => {
  const { workDir } = makePlace(t)
  const lab = await cliOf(t, LAB, SHARED, workDir)
  const anna = await cliOf(t, ANNA, SHARED, workDir)
  const blocks = codeBlocks(PAGE).map(({ text }) => text.trim())
  const compare = async (run: typeof lab, line: string): Promise<void> => {
    const { code, stdout, stderr } = await run(line)
    const shown = blocks[blocks.indexOf(`swarm ${line}`) + 1] ?? line
    t.deepEqual([code, missingLines(shown, stdout + stderr)], [0, []], stdout + stderr)
  }
  await compare(lab, 'earnings')
  await compare(lab, 'bill anna --month 2026-12')
  await compare(lab, 'bill --all --month 2026-12')
  copyFileSync(globSync(join(workDir, 'statement-*'))[0]!, join(workDir, 'statement.json'))
  await compare(anna, 'bill check statement.json')
  await compare(lab, 'bill paid statement.json')
})

test("the CSV's due amounts add up to the debt, and a dispute stays text", async (t) => {
  const disputed = unsigned(hour(LAB, ANNA, 9), '=1+1\u001b[2J')
  const lab = await cliOf(t, LAB, [...SHARED, disputed], makePlace(t).workDir)
  const rows = (await lab('bill write anna --csv')).stdout
    .trim()
    .split('\n')
    .map((line) => line.split(','))
  t.deepEqual(
    rows.map((row) => [row[0], ...row.slice(-2)]),
    [
      ['status', 'dueMicro', 'dispute'],
      ['billed', '400000', ''],
      ['billed', '-150000', ''],
      ['disputed', '0', "'=1+1[2J"]
    ]
  )
  t.regex((await lab('bill anna')).stdout, /Disputed, not billed\n.*\n.*=1\+1\n/)
})

test('a wrong name, month or file is a usage error', async (t) => {
  const lab = await cliOf(t, LAB, SHARED, makePlace(t).workDir)
  for (const [line, message] of [
    ['bill ana', /no friend or member is named/],
    ['bill anna --month 12/2026', /such as 2026-12/],
    ['bill paid anna', /JSON file/]
  ] as const) {
    const { code, stderr } = await lab(line)
    t.is(code, 2)
    t.regex(stderr, message)
  }
})

test('receipts keep money apart from credits, and their currency is verified', async (t) => {
  const { workDir } = makePlace(t)
  const lab = await cliOf(t, LAB, [...SHARED, hour(LAB, ANNA, 2_000_000, { isCredits: true })], workDir)
  const { stdout, stderr } = await lab('receipts')
  t.regex(stdout + stderr, /0\.40 USD.*2 credits.*provided 2, used 0 credits/s)
  writeFileSync(join(workDir, 'edited'), (await lab('receipts --json')).stdout.replace('"USD"', '"EUR"'))
  t.regex((await lab('receipts verify edited')).stdout, /^INVALID.*\n.*says EUR, but USD was signed\nvalid.*\nvalid/)
})
