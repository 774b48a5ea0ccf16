import test from 'ava'
import { bidMismatch } from '../market/bid.ts'
import { bidOf, specOf, versions } from '../requester/_script.ts'

test('a bid fits only if it confirms every feature that the job needs', (t) => {
  const { needs } = specOf({}, { features: ['setup', 'conda'] })
  const having = (features: string[]) => bidOf({ versions: { ...versions, features } })
  t.like(bidMismatch(needs, bidOf()), { code: 'feature', asked: 'setup' })
  t.like(bidMismatch(needs, having(['setup'])), { code: 'feature', asked: 'conda' })
  t.is(bidMismatch(needs, having(['conda', 'later', 'setup'])), undefined)
})
