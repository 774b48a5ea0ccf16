/** A mandate for test doubles. No node can start with its key. */
import type { Mandate } from './mandate.ts'

export const EMPTY_MANDATE: Mandate = {
  key: 'key',
  friends: [],
  bans: [],
  own: [],
  memberNetworks: {},
  isUnconfirmed: false,
  only: '',
  strict: false,
  name: 'laptop',
  bootstrap: []
}
