/** The tokens and masks of the fine-tuning program, for every chat template in TRL's package. */
import ava, { type ExecutionContext } from 'ava'
import { whyNot } from '../../node/machine/privileged/_lab.ts'
import type { Ranks } from '../sync/ranks.ts'
import { callPython, openRanks } from './lab.ts'

/** By template and case: "as TRL", "as the template", "refused: …" or "wrong: …". */
type Verdicts = Record<string, Record<string, string>>

const noSandbox = await whyNot()
let opened: Promise<Ranks> | undefined
ava.after.always(async () => (await opened)?.[Symbol.dispose]())

function test(title: string, run: (t: ExecutionContext) => Promise<void>): void {
  if (noSandbox) ava.serial.skip(`[${noSandbox}] ${title}`, run)
  else ava.serial(title, run)
}

async function call<T>(module: string, name: string, ...args: unknown[]): Promise<T> {
  opened ??= openRanks()
  return await callPython<T>(await opened, module, name, args)
}

/** Fails if a verdict is wrong. Returns the number of templates that are right, by case. */
async function survey(t: ExecutionContext, isKnown: boolean): Promise<Record<string, number>> {
  const verdicts = await call<Verdicts>('template_survey', 'survey', isKnown)
  const rows = Object.entries(verdicts).flatMap(([template, cases]) =>
    Object.entries(cases).map(([name, verdict]) => ({ template, name, verdict }))
  )
  t.deepEqual(
    rows.filter(({ verdict }) => verdict.startsWith('wrong')),
    []
  )
  const right: Record<string, number> = {}
  for (const [name, ofCase] of Map.groupBy(rows, (row) => row.name)) {
    const count = (start: string): number => ofCase.filter(({ verdict }) => verdict.startsWith(start)).length
    t.log(
      `${name}: ${count('as TRL')} as TRL, ${count('as the template')} as the template, ${count('refused')} refused`
    )
    right[name] = count('as ')
  }
  return right
}

test('no template is wrong, and whatever TRL gets right has its tokens and masks', async (t) => {
  t.like(await survey(t, true), { plain: 114, developer: 112, 'multi-turn': 114, reasoning: 62, 'tool result': 84 })
})

test('no template is wrong after an edit that makes it unknown to TRL', async (t) => {
  t.like(await survey(t, false), { plain: 104, 'multi-turn': 104, reasoning: 50, 'tool result': 74 })
})

test('ten times the conversations take no more memory', async (t) => {
  type Cost = { seconds: number; tokens: number; peakMib: number }
  const [, few, many] = await call<[Cost, Cost, Cost]>('preparation_cost', 'measure', [2, 500, 5000])
  t.log(`${many.tokens} tokens took ${(many.seconds / few.seconds).toFixed(1)} times as long as ${few.tokens}`)
  // As Python lists, the tokens and labels would take 16 bytes each.
  t.true((many.peakMib - few.peakMib) * 2 ** 20 < many.tokens, `${few.peakMib} and ${many.peakMib} MiB`)
})
