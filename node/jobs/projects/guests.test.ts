import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { createIdentity, createVerify } from '../../network/p2p/identity.ts'
import { type Grant, verifyPass, signGrant, signPass } from './grant.ts'
import { GUEST_TTL_MS, Guests } from './guests.ts'

const [olga, project, self, runner, other] = [1, 2, 3, 4, 5].map((seed) => createIdentity(Buffer.alloc(32, seed)))

function household(t: ExecutionContext) {
  const dir = mkdtempSync(join(tmpdir(), 'swarm-guests-'))
  t.teardown(() => rmSync(dir, { recursive: true, force: true }))
  let nowAt = 1000
  const options = { file: join(dir, 'guests.json'), self: self?.peer ?? '', network: 'swarm', now: () => nowAt }
  const open = () =>
    new Guests({ ...options, isKnown: () => false, isFriend: (owner) => owner === olga?.peer || owner === other?.peer })
  const grant: Grant = {
    id: project?.peer ?? '',
    owner: olga?.peer ?? '',
    name: 'ci',
    network: 'swarm',
    machines: [self?.peer ?? ''],
    unitMs: 1000,
    endsAt: 10 * GUEST_TTL_MS
  }
  return { open, grant, wait: (ms: number) => void (nowAt += ms) }
}

test('a pass is of no use to another node, and nobody can change what its owner has granted', (t) => {
  const { grant } = household(t)
  if (olga === undefined || project === undefined || runner === undefined || other === undefined) return t.fail()
  const signed = signGrant(grant, olga.sign)
  const pass = { ...signed, pass: signPass(project.peer, runner.peer, project.sign) }
  const verify = createVerify()
  t.deepEqual(verifyPass(pass, runner.peer, verify), grant)
  t.is(verifyPass(pass, other.peer, verify), undefined)
  t.is(verifyPass({ ...pass, grant: pass.grant.replace('1000', '9000') }, runner.peer, verify), undefined)
  t.is(verifyPass({ ...pass, ...signGrant(grant, other.sign) }, runner.peer, verify), undefined)
})

test('what a project has used counts over restarts, and while a job runs for days', (t) => {
  const { open, grant, wait } = household(t)
  const guests = open()
  t.is(guests.admit(grant, 'runner-1'), undefined)
  guests.recordUsage('runner-1', 600)
  const later = open()
  t.deepEqual(later.peers, ['runner-1'])
  for (let day = 0; day < 3; day++) {
    t.deepEqual(later.overLimit([{ peer: 'runner-1', unitMs: 300 }]), [])
    wait(0.9 * GUEST_TTL_MS)
    t.is(later.admit(grant, 'runner-2'), undefined)
  }
  t.deepEqual(later.overLimit([{ peer: 'runner-1', unitMs: 400 }]), ['runner-1'])
  later.recordUsage('runner-1', 400)
  t.deepEqual(later.peers, [])
  t.regex(open().admit(grant, 'runner-3') ?? '', /has used all its hours/)
})

test('a machine takes projects of friends alone, for itself alone, and none that was withdrawn', (t) => {
  const { open, grant, wait } = household(t)
  const guests = open()
  t.regex(guests.admit({ ...grant, owner: 'stranger' }, 'runner') ?? '', /is not a friend/)
  t.regex(guests.admit({ ...grant, machines: ['another'] }, 'runner') ?? '', /not valid for this machine/)
  t.is(guests.admit(grant, 'runner'), undefined)
  t.deepEqual(guests.withdraw(grant.id, other?.peer ?? '', grant.endsAt), [], 'by somebody else')
  t.deepEqual(guests.peers, ['runner'])
  t.deepEqual(guests.withdraw(grant.id, grant.owner, grant.endsAt), ['runner'])
  t.deepEqual(guests.peers, [])
  t.regex(open().admit(grant, 'runner') ?? '', /has revoked/)
  wait(20 * GUEST_TTL_MS)
  t.regex(guests.admit({ ...grant, id: 'next' }, 'runner') ?? '', /has expired/)
})

test('jobs that still run when the key of their project expires have to end', (t) => {
  const { open, grant, wait } = household(t)
  const guests = open()
  const running = [{ peer: 'runner', unitMs: 1 }]
  t.is(guests.admit({ ...grant, endsAt: 2000 }, 'runner'), undefined)
  t.deepEqual(guests.overLimit(running), [])
  wait(1000)
  t.is(guests.admit({ ...grant, id: 'next' }, 'another'), undefined)
  t.deepEqual(guests.overLimit(running), ['runner'])
  t.is(guests.admit({ ...grant, id: 'next' }, 'runner'), undefined)
  t.deepEqual(guests.overLimit(running), [], 'it has another key now')
})
