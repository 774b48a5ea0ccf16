import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { maintainer } from '../../../protocol/network/_maintainers.ts'
import { packFile } from '../../../protocol/network/file-wire.ts'
import { systemClock } from '../../core/clock.ts'
import { createVerify } from '../p2p/identity.ts'
import { scratch, version } from './_files.ts'
import { Maintainers, type MaintainersOptions } from './maintainers.ts'

const first = version(1, { seeds: [{ peer: maintainer(80).peer, address: '127.0.0.1:4101' }] })

function open(t: ExecutionContext, changes: Partial<MaintainersOptions>): Maintainers {
  return new Maintainers({
    network: 'open',
    folder: scratch(t),
    clock: systemClock,
    verify: createVerify(),
    verifyProof: () => false,
    outside: { closed: undefined },
    shipped: () => [first],
    onUnwritten: t.fail,
    isWelcome: () => false,
    ...changes
  })
}

test('seeds that come with Swarm are only known to nodes that a person has started', (t) => {
  const namesOf = (maintainers: Maintainers): string[] =>
    maintainers.sources(undefined, () => false).map(({ name }) => name)
  t.deepEqual(namesOf(open(t, {})), ['seeds'])
  const outside = { closed: 'a test has started it' }
  t.deepEqual(namesOf(open(t, { outside })), [])
  const networkFile = join(scratch(t), 'named.network')
  writeFileSync(networkFile, packFile(first))
  t.deepEqual(namesOf(open(t, { outside, networkFile })), ['seeds'], 'somebody has named these')
})

test('a node has all versions of its package, so that it can give them to nodes with an older one', (t) => {
  const maintainers = open(t, { shipped: () => [first, version(2), version(3)] })
  t.is(maintainers.view?.version, 3)
})

test('an expired file warns, and its seeds still count', (t) => {
  const clock = { ...systemClock, wallMs: () => first.file.endsAt + 1 }
  const maintainers = open(t, { clock })
  t.regex(maintainers.warnings.join(), /expired on .* The network keeps working/)
  t.is(maintainers.sources(undefined, () => false).length, 1)
  t.deepEqual(open(t, {}).warnings, [])
})
