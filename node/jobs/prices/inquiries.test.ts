import test from 'ava'
import { refusal } from '../../../protocol/messages/make.ts'
import { type JobOffer, NO_REQUIREMENTS, RefusalCode } from '../../../protocol/messages/messages.ts'
import { signed } from '../../../protocol/requester/_script.ts'
import { PriceInquiries } from './inquiries.ts'

function setUp(silent: string[] = []) {
  const lookup = Promise.withResolvers<string[]>()
  const asked: string[] = []
  const answer = (peer: string, offer: JobOffer): boolean =>
    inquiries.take(
      signed(peer, refusal('jobOffer', offer, { code: RefusalCode.busy, price: { priceMicroPerGpuHour: 0 } }))
    )
  const inquiries: PriceInquiries = new PriceInquiries({
    jobIdOf: (trace) => `j-${trace.slice(0, 16)}`,
    send(peer, offer) {
      asked.push(peer)
      if (!silent.includes(peer)) answer(peer, offer)
    },
    lookup: async () => await lookup.promise,
    nearby: () => ['self']
  })
  const ask = async () => (await inquiries.ask(NO_REQUIREMENTS, undefined)).map(({ peer }) => peer)
  return { ask, asked, lookup }
}

test('a quick answer does not end the lookup, and equal questions are asked once', async (t) => {
  const { ask, asked, lookup } = setUp()
  const both = Promise.all([ask(), ask()])
  t.deepEqual(asked, ['self'])
  lookup.resolve(['self', 'far'])
  t.deepEqual((await both).flat(), ['self', 'far', 'self', 'far'])
  t.deepEqual(asked, ['self', 'far'])
})

test('a silent provider and a failed lookup leave the other answers', async (t) => {
  const silent = setUp(['gone'])
  silent.lookup.resolve(['gone'])
  t.deepEqual(await silent.ask(), ['self'])
  const failing = setUp()
  const answers = failing.ask()
  failing.lookup.reject(new Error('no DHT'))
  t.deepEqual(await answers, ['self'])
})
