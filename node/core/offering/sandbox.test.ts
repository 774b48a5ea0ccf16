import test from 'ava'
import { isolationMismatch } from '../../../protocol/fit/isolation.ts'
import type { ProviderSettings } from '../../../protocol/provider-settings.ts'
import { isWelcome } from '../../../protocol/provider/bidding/offer.ts'
import { FULL_ISOLATION, type Isolation } from '../../machine/privileged/isolation.ts'
import { narrowAudience, advertisedSandbox } from './sandbox.ts'

const STREAMS: Isolation = { ...FULL_ISOLATION, network: 'streams' }
const USERNS: Isolation = { ...FULL_ISOLATION, sandbox: 'userns', hasOwnUser: false, limitsMemory: false }
const LANDLOCK: Isolation = { ...USERNS, sandbox: 'process', network: 'streams', hasOwnNetwork: false }
const BARE: Isolation = { ...LANDLOCK, hidesFiles: false }

test('a weaker sandbox narrows whom the owner allows, and lets nobody else in', (t) => {
  const served = (isolation: Isolation, allow: string[], friends = ['laptop', 'anna']): string => {
    const settings = narrowAudience({ allow, friends }, isolation, {
      owners: ['self', 'laptop'],
      friends: ['laptop', 'anna']
    })
    return ['self', 'laptop', 'anna', 'stranger'].filter((peer) => isWelcome(settings as ProviderSettings, peer)).join()
  }
  for (const allow of [['*'], ['self', 'anna', 'stranger']]) {
    t.is(served(STREAMS, allow), 'self,laptop,anna,stranger')
    for (const weaker of [USERNS, LANDLOCK, { ...BARE, hasOwnUser: true }])
      t.is(served(weaker, allow), 'self,laptop,anna')
    t.is(served(BARE, allow), 'self,laptop')
  }
  t.is(served(USERNS, ['self', 'me'], []), 'self')
})

test('a job fits the sandboxes that give what it requires', (t) => {
  const asked = ['any', 'files', 'network,paths', 'files,memory', 'user', 'full', 'future']
  const met = (host: Isolation): string[] =>
    asked.filter((isolation) => !isolationMismatch({ isolation }, advertisedSandbox(host)))
  t.deepEqual([FULL_ISOLATION, STREAMS, USERNS, LANDLOCK, BARE].map(met), [
    asked,
    asked,
    asked.slice(0, 3),
    ['any', 'files'],
    ['any']
  ])
})

test('in user namespaces, internet access rules out network isolation and images', (t) => {
  const image = { list: '', sizeBytes: 1, diskBytes: 1, host: '', arch: 'x64' }
  for (const needs of [{ isolation: 'network' }, { image }]) {
    t.falsy(isolationMismatch(needs, advertisedSandbox(USERNS)))
    t.truthy(isolationMismatch({ ...needs, egress: 'internet' }, advertisedSandbox(USERNS)))
  }
})
