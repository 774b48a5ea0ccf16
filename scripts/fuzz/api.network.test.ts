import test from 'ava'
import { fuzzApi, formatApiFuzzReport } from './api.ts'

const REQUESTS = 200
const seed = Number(process.env['SWARM_FUZZ_SEED'] ?? Date.now() % 2 ** 31)

test('no request is answered with a fault of the node, and none is left waiting', async (t) => {
  t.log(`seed ${seed}`)
  const sent = await fuzzApi({ requests: REQUESTS, seed })
  t.deepEqual(sent.failures, [], formatApiFuzzReport(sent))
  t.true((sent.statuses.get(200) ?? 0) > REQUESTS / 10, 'most requests were refused, so they tried little')
})

test('the same holds for the admin of a managed network', async (t) => {
  t.log(`seed ${seed}`)
  const sent = await fuzzApi({ requests: REQUESTS, seed, isManaged: true })
  t.deepEqual(sent.failures, [], formatApiFuzzReport(sent))
})
