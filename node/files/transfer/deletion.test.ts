import test from 'ava'
import { createIdentity } from '../../network/p2p/identity.ts'
import { requestDeletion, signDeletion } from './deletion.ts'
import { checkRequest } from './wire.ts'

const provider = createIdentity()
const other = createIdentity()
const asked = { provider: provider.peer, requester: other.peer, job: 'j-0011223344556677', digests: ['ab'.repeat(32)] }
const statement = { ...asked, deletedAt: 1, remaining: [] }

test("only the provider's signed answer to this very request counts", async (t) => {
  const signed = signDeletion(statement, provider.sign)
  t.deepEqual(await requestDeletion(async () => signed, asked), { status: 'deleted', statement, signed })
  for (const wrong of [
    null,
    { ...signed, signature: '' },
    { ...signed, text: signed.text.replace('"deletedAt":1', '"deletedAt":2') },
    signDeletion(statement, other.sign),
    signDeletion({ ...statement, provider: other.peer }, other.sign),
    signDeletion({ ...statement, job: 'j-0000000000000001' }, provider.sign),
    signDeletion({ ...statement, digests: [] }, provider.sign)
  ])
    await t.throwsAsync(
      requestDeletion(async () => wrong, asked),
      { message: /no valid statement/ }
    )
})

test('a malformed request is an error', async (t) => {
  const request = { kind: 'forget', job: asked.job, attempt: 1, digests: ['../x'] }
  await t.throwsAsync(
    requestDeletion(async () => checkRequest(request), asked),
    { message: /digests/ }
  )
})
