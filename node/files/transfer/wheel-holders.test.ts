import test from 'ava'
import { BlobError, BlobErrorCode } from '../blob/errors.ts'
import type { BlobSource } from '../blob/source.ts'
import { findWheels } from './wheel-holders.ts'

test('only members that have a wheel are named, whatever the others answer', async (t) => {
  const closed: string[] = []
  const member = (id: string, code?: BlobErrorCode): BlobSource => ({
    id,
    manifest: async () => new Uint8Array(),
    have: async (address) => {
      if (code !== undefined && address !== 'known') throw new BlobError(code, id)
      return new Uint8Array()
    },
    async *read() {},
    close: () => void closed.push(id)
  })
  const members = [
    member('has all'),
    member('has one', BlobErrorCode.gone),
    member('not yet', BlobErrorCode.refused),
    member('faulty', BlobErrorCode.malformed)
  ]
  const found = await findWheels(members, ['x', 'known'], new AbortController().signal)
  t.deepEqual(
    found,
    new Map([
      ['x', ['has all']],
      ['known', ['has all', 'has one']]
    ])
  )
  t.is(closed.length, 4)
})
