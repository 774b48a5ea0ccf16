import test from 'ava'
import { withVerdict } from '../../jobs/hazards.ts'
import type { ApiClient } from '../http/client.ts'
import { fileListText } from './files.ts'
import { jobText } from './job-text.ts'

test('an agent learns whose files are lost, and the whole reason', async (t) => {
  const reason = 'the job continued without it, and any files that tasks wrote there are lost'
  const ben = { name: 'ben', folder: '', missing: true, reason, files: [] }
  const outcome = { cause: 'succeeded', exitCode: 0, peer: '', detail: '' }
  const reply = (body: object) => async () => Response.json(body)
  const calls = {
    $get: reply({ job: 'j-1', name: 'train', phase: 'ended', startedAt: 1, members: [], outcome }),
    result: { $post: reply(withVerdict({ providers: [ben], dropped: [{ ...ben, name: 'carl' }] } as never)) },
    files: { $get: reply({ folders: [{ name: 'anna', folder: '/out', reason: '', files: [] }, ben] }) }
  }
  const client = { jobs: { ':job': calls }, receipts: { $get: reply({ receipts: [] }) } } as unknown as ApiClient
  t.regex(await jobText(client, 'j-1', 0), /is incomplete: ben: .*\n.*lost the provider carl: /)
  t.true((await fileListText(client, 'j-1')).includes(reason))
})

test('an agent is told what the node owes, and the sum of the receipts only if no cost was recorded', async (t) => {
  const reply = (body: object) => async () => Response.json(body)
  const outcome = { cause: 'succeeded', exitCode: 0, peer: '', detail: '' }
  const textOf = async (more: object): Promise<string> => {
    const view = { job: 'j-1', name: 'train', phase: 'ended', members: [], outcome, ...more }
    const calls = { $get: reply(view), result: { $post: reply({ providers: [] }) } }
    const receipts = { $get: reply({ receipts: [{ amountMicro: 900_000, payment: { currency: 'USD' } }] }) }
    return await jobText({ jobs: { ':job': calls }, receipts } as unknown as ApiClient, 'j-1', 0)
  }
  const cost = [{ currency: 'USD', spentMicro: 100_000, microPerHour: 0 }]
  t.regex(await textOf({ isPriceCeiling: true, cost }), /^cost: 0.10 USD$/m)
  t.regex(await textOf({ isPriceCeiling: true }), /^cost: nothing$/m)
  t.regex(await textOf({}), /^cost: 0.90 USD$/m)
})
