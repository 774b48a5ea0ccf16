import { duplexPair } from 'node:stream'
import test from 'ava'
import type { Section } from '../../core/store/database.ts'
import { respondTo } from '../peer-requests/request.ts'
import { MemberNames, type MemberNamesOptions } from './member-names.ts'

const JOB = { requester: 'anna', job: 'j-1' }

/** A provider, and a requester whose consent and presence a test can change. */
function setUp(isPrivate = true) {
  const anna = { shownName: '', jobs: ['j-1'], isOnline: true }
  const options: Omit<MemberNamesOptions, 'self'> = {
    section: { put: async () => {} } as unknown as Section,
    isPrivate,
    ownName: () => 'laptop',
    shownName: () => anna.shownName,
    unrestrictedJobs: () => anna.jobs,
    client: {
      async service() {
        if (!anna.isOnline) throw new Error('no connection')
        const [near, far] = duplexPair()
        respondTo('ben', { respond: () => requester.ownNames() })(far)
        return near
      }
    }
  }
  const requester: MemberNames = new MemberNames({ ...options, self: 'anna' })
  const provider = new MemberNames({ ...options, self: 'ben' })
  const namesOf = async (job = JOB) => {
    await provider.refresh(['anna'])
    return [provider.agreedName(job), requester.agreedName(job)]
  }
  return { anna, provider, namesOf }
}

test('a name shows from the consent until its withdrawal, also while its user is offline', async (t) => {
  const { anna, provider, namesOf } = setUp()
  t.deepEqual(await namesOf(), [undefined, undefined])
  t.is(provider.all.get('anna'), 'laptop', 'bills still name the node')
  anna.shownName = 'Anna'
  t.deepEqual(await namesOf(), ['Anna', 'Anna'])
  anna.isOnline = false
  t.deepEqual(await namesOf(), ['Anna', 'Anna'])
  Object.assign(anna, { isOnline: true, shownName: '' })
  t.deepEqual(await namesOf(), [undefined, undefined])
})

test('outside a private network, consent shows no name', async (t) => {
  const { anna, namesOf } = setUp(false)
  anna.shownName = 'Anna'
  t.deepEqual(await namesOf(), [undefined, undefined])
})

test('only listed jobs are named, with safe characters, however many there are', async (t) => {
  const { anna, namesOf } = setUp()
  anna.shownName = 'An\x1b[2Jna'
  anna.jobs.push(...Array.from({ length: 1000 }, () => 'j-00112233445566aa'))
  t.is((await namesOf())[0], 'An-2Jna')
  t.deepEqual(await namesOf({ ...JOB, job: 'j-2' }), [undefined, undefined])
})

test("a restricted job has its user's name for the machine's owner, and for nobody else", async (t) => {
  const { anna, provider, namesOf } = setUp()
  const seenBy = (viewer: string) => provider.agreedName({ ...JOB, job: 'j-restricted' }, viewer)
  await namesOf()
  t.is(seenBy('ben'), undefined, 'without consent')
  anna.shownName = 'Anna'
  await namesOf()
  t.deepEqual(['ben', 'carl'].map(seenBy), ['Anna', undefined])
})
