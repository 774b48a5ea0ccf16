/** The mandate that a deputy's node follows. It is stored, so that a restarted deputy obeys it from its first offer. */
import { join } from 'node:path'
import type { Contacts } from '../../../protocol/contacts.ts'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import { type ProjectKey, readProjectKey } from '../../core/config/project-key.ts'
import { readState, writeState } from '../../core/state/state-files.ts'
import { PeopleError, PeopleErrorCode } from '../people/errors.ts'
import { readGrant } from './grant.ts'
import { type Mandate, MandateSchema } from './mandate.ts'

export class AdoptedMandate {
  /** The machine that issues the mandates. */
  readonly user: PeerId
  readonly #file: string
  readonly #self: PeerId
  #current: Mandate | undefined

  constructor(file: string, self: PeerId, user: PeerId) {
    this.user = user
    this.#file = file
    this.#self = self
    const stored = MandateSchema.safeParse(readState(file)).data
    this.#current = stored && userOfKey(readProjectKey(stored.key)) === user ? stored : undefined
  }

  get current(): Mandate | undefined {
    return this.#current
  }

  /** What a deputy adds to the contacts that it has from her friends and bans. */
  get contacts(): Pick<Contacts, 'members' | 'onlyIfNamed' | 'confinedTo'> {
    const { members, isUnconfirmed = true } = this.#current ?? {}
    return { onlyIfNamed: this.user, ...(members && { members }), ...(isUnconfirmed && { confinedTo: this.#self }) }
  }

  /** @throws PeopleError if the mandate is another user's */
  replace(mandate: Mandate): void {
    if (userOfKey(readProjectKey(mandate.key)) !== this.user)
      throw new PeopleError(PeopleErrorCode.unknown, "the mandate is not from this deputy's user")
    this.#current = mandate
    try {
      writeState(this.#file, mandate)
    } catch {
      // A full disk must not hold back a ban. The host passes the mandate again at each start.
    }
  }
}

/** Undefined unless this node is a deputy. */
export function openAdoptedMandate(node: {
  config: { dataDir: string }
  self: PeerId
  projectKey: ProjectKey | undefined
}): AdoptedMandate | undefined {
  const user = userOfKey(node.projectKey)
  return user === undefined ? undefined : new AdoptedMandate(join(node.config.dataDir, 'mandate.json'), node.self, user)
}

/** Undefined unless the key is a deputy's. */
function userOfKey(key: ProjectKey | undefined): PeerId | undefined {
  const grant = key && readGrant(key.grant)
  return grant?.isDeputy === true ? grant.owner : undefined
}
