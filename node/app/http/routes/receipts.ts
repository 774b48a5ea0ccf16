/** Routes below `/v1/receipts`: the signed receipts of this node, as a requester and as a provider. */
import { Hono } from 'hono'
import type { TypedResponse } from 'hono/types'
import type { ReceiptView } from '../../../jobs/job.ts'
import type { Parties } from '../../../jobs/people/parties.ts'
import { timeKey } from '../../../jobs/receipts/times.ts'
import type { ApiContext } from '../context.ts'
import { givenTaken } from '../../../jobs/receipts/given-taken.ts'
import { GivenTakenQuery, ReceiptsQuery } from '../../schema/jobs.ts'
import { namedReceiptJson, type ReceiptsJson, VerifySchema, verdictJson } from '../../schema/receipts.ts'
import { accept } from '../validate.ts'
import { streamed } from './streamed.ts'

const CHUNK_CHARACTERS = 64 * 1024

export function receiptRoutes(context: ApiContext) {
  const { node } = context
  return new Hono()
    .get('/', accept('query', ReceiptsQuery), (c) => {
      const { order, ...query } = c.req.valid('query')
      const receipts = node.receipts({ ...query, oldestFirst: order === 'oldest' })
      c.header('content-type', 'application/json')
      const response = streamed(
        context,
        c,
        receiptsText(receipts, node.people.parties, query.limit),
        new AbortController()
      )
      return response as Response & TypedResponse<ReceiptsJson, 200, 'json'>
    })
    .get('/sum', accept('query', GivenTakenQuery), async (c) =>
      c.json(await givenTaken(node.receipts(c.req.valid('query'))))
    )
    .post('/verify', accept('json', VerifySchema), (c) => {
      const envelope = Buffer.from(c.req.valid('json').envelope, 'base64')
      return c.json(verdictJson(node.verifyReceipt(new Uint8Array(envelope))))
    })
}

/** Serializes a `ReceiptsSchema` response in chunks, since years of receipts are too large for one string. */
async function* receiptsText(
  receipts: AsyncIterable<ReceiptView>,
  parties: Parties,
  limit = Infinity
): AsyncGenerator<string> {
  let text = '{"receipts":['
  let count = 0
  let last: ReceiptView | undefined
  for await (const receipt of receipts) {
    text += `${count++ === 0 ? '' : ','}${JSON.stringify(namedReceiptJson(receipt, parties))}`
    last = receipt
    if (text.length < CHUNK_CHARACTERS) continue
    yield text
    text = ''
  }
  const next = last === undefined || count < limit ? '' : `,"next":${JSON.stringify(timeKey(last))}`
  yield `${text}]${next}}`
}
