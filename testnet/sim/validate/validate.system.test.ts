import test from 'ava'
import { runValidationCheck } from './check.ts'
import { CHECKS } from './validate.ts'

const seed = Number(process.env['SWARM_SEED'] ?? 1)

/** Rows that must pass after every change. The others take longer, or are known to fail for a documented reason. */
const REQUIRED = ['V1', 'V2', 'V6', 'V9', 'V10', 'V11', 'V12', 'V13', 'V14', 'V16', 'V17']

for (const check of CHECKS.filter(({ id }) => REQUIRED.includes(id))) {
  test(`${check.id}: ${check.what}`, async (t) => {
    const row = await runValidationCheck(check, seed)
    t.log(`seed ${seed}; published ${row.published}; ours ${row.ours}`)
    t.is(row.pass, true, row.reason || row.ours)
  })
}

test('a check that throws fails with its error message as the reason', async (t) => {
  const check = {
    id: 'V0',
    what: '',
    source: '',
    published: '1',
    tolerance: '',
    run: () => Promise.reject(new Error('no data'))
  }
  const { pass, reason } = await runValidationCheck(check, seed)
  t.deepEqual({ pass, reason }, { pass: false, reason: 'no data' })
})
