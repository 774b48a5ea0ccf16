import test from 'ava'
import { SETTINGS } from '../../../protocol/provider/_fixtures.ts'
import { isWelcome } from '../../../protocol/provider/bidding/offer.ts'
import { isExempt } from '../../../protocol/provider/price.ts'
import type { ProviderSettings } from '../../../protocol/provider-settings.ts'
import { withDeputies } from './deputy-access.ts'

interface Case {
  settings: Partial<ProviderSettings>
  user?: string
  isRevoked?: boolean
  isOwnerOnly?: boolean
}

const OWNER = { allow: ['olga'], owners: ['olga'] }
const CASES: Array<[string, Case, 'refused' | 'free' | 'priced']> = [
  ['a stranger', { settings: {} }, 'refused'],
  ['anybody', { settings: { allow: ['*'] } }, 'priced'],
  ['a user who is allowed by peer ID', { settings: { allow: ['olga'] } }, 'priced'],
  ['a friend', { settings: { friends: ['olga'] } }, 'free'],
  ['a charged friend', { settings: { friends: ['olga'], chargeFriends: true } }, 'priced'],
  ['a banned friend', { settings: { allow: ['*'], friends: ['olga'], banned: ['olga'] } }, 'refused'],
  ["the owner's other machine", { settings: OWNER }, 'free'],
  ['this machine', { settings: { owners: ['self'] }, user: 'self' }, 'free'],
  ['the owner, if jobs would have her rights', { settings: OWNER, isOwnerOnly: true }, 'refused'],
  ['anybody, after its revocation', { settings: { allow: ['*'] }, isRevoked: true }, 'refused']
]

for (const [who, { settings, user = 'olga', isRevoked = false, isOwnerOnly = false }, expected] of CASES)
  test(`the deputy of ${who} is ${expected}`, (t) => {
    const deputies = [{ peer: 'deputy', user, isRevoked }]
    const effective = withDeputies({ ...SETTINGS, allow: [], ...settings }, { self: 'self', deputies, isOwnerOnly })
    const price = isExempt(effective, 'deputy') ? 'free' : 'priced'
    t.is(isWelcome(effective, 'deputy') ? price : 'refused', expected)
  })
