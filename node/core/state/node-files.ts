/**
 * The table of all that a node stores in its data directory. Anything else there belongs to the user, who may have
 * chosen a directory with other files. A test checks the table against the source code.
 */
import type * as z from 'zod'
import { type DamageTest, isDamagedKey, isDamagedSecrets, isDamagedSettings } from './damage.ts'
import { isDamagedMemberLists } from './member-lists.ts'
import { SCHEMAS } from './schemas.ts'

/** Marks a directory as managed by Swarm. */
export const MARKER_FILE = 'managed-by-swarm.txt'

/**
 * - `restore`: its last good copy replaces it, and the node works only with its owner until she confirms.
 * - `refuse`: it stays as it is, and what needs it fails with advice.
 * - `reset`: a start removes it with a warning. The node learns its content again.
 * - `list`: the damaged workload is listed as such (`workloads/base`).
 * - `verify`: its reader checks a digest, checksum or signature.
 * - `none`: logs, markers and working files, from whose content no permission follows.
 */
export type DamageResponse = 'restore' | 'refuse' | 'reset' | 'list' | 'verify' | 'none'

/**
 * - `private`: it holds keys, job variables or other data that jobs must not see.
 * - `backup`: backups include it. They leave out caches, tokens, and what describes this machine.
 * - `early`: users, commands or failed starts may write it before the first start.
 * - `unsynced`: a power cut may leave it empty.
 */
type Trait = 'private' | 'backup' | 'early' | 'unsynced'

export interface StateRow {
  /** A name, or a regular expression in which a dot is only a dot. */
  name: string
  onDamage: DamageResponse
  traits: readonly Trait[]
  schema?: () => z.ZodType
  /** For a file that a schema cannot judge. */
  isDamaged?: DamageTest
  /** What a reset writes, instead of removing the file. */
  replacement?: object
}

function rows(names: string, onDamage: DamageResponse, traits: Trait[], more: Partial<StateRow> = {}): StateRow[] {
  return names.split(' ').map((name) => ({ name, onDamage, traits, ...more }))
}

export const STATE: readonly StateRow[] = [
  rows('identity.key', 'restore', ['private', 'backup', 'early'], { isDamaged: isDamagedKey }),
  rows('config.json', 'restore', ['private', 'backup', 'early'], { isDamaged: isDamagedSettings }),
  rows('networks.json', 'restore', ['private', 'backup', 'early'], { isDamaged: isDamagedSecrets }),
  rows('members.json', 'restore', ['private', 'backup'], { isDamaged: isDamagedMemberLists }),
  rows('people.json', 'restore', ['private', 'backup'], { schema: SCHEMAS.people }),
  rows('tokens.json', 'restore', ['private', 'backup'], { schema: SCHEMAS.tokens }),
  rows('guests.json', 'restore', ['private', 'backup'], { schema: SCHEMAS.guests }),
  rows('projects.json', 'restore', ['private', 'backup'], { schema: SCHEMAS.projects }),
  rows('deputy-key.json', 'restore', ['private', 'backup'], { schema: SCHEMAS.deputyKey }),
  rows('deputy.json', 'restore', ['private', 'backup'], { schema: SCHEMAS.deputy }),
  rows('trust.json', 'restore', ['private', 'backup'], { schema: SCHEMAS.trust }),
  rows('attestation.json', 'restore', ['private', 'backup'], { schema: SCHEMAS.attestation }),
  rows('traffic.json', 'restore', ['private', 'backup'], { schema: SCHEMAS.traffic }),
  rows('wallet-transaction.json', 'restore', ['private', 'backup'], { schema: SCHEMAS.transaction }),

  rows('wallet.json', 'refuse', ['private', 'backup'], { schema: SCHEMAS.wallet }),
  rows('owner.json', 'refuse', ['private', 'early'], { schema: SCHEMAS.membership }),
  rows('agents.json', 'refuse', ['backup', 'early'], { schema: SCHEMAS.agents }),
  rows('setup.json', 'refuse', ['early'], { schema: SCHEMAS.setup }),

  // The owner did ask for a pause, so a damaged one lasts until she resumes.
  rows('pause.json', 'reset', ['private', 'backup'], { schema: SCHEMAS.pause, replacement: {} }),
  // A backup would bring back a yes that the user has withdrawn.
  rows('consent.json', 'reset', ['private', 'early'], { schema: SCHEMAS.consent }),
  rows('allowed-secrets.json', 'reset', ['private'], { schema: SCHEMAS.allowedSecrets }),
  rows('mandate.json', 'reset', ['private'], { schema: SCHEMAS.mandate }),
  rows('hub-tokens.json', 'reset', ['private', 'backup'], { schema: SCHEMAS.hubTokens }),
  rows('bucket-logins.json', 'reset', ['private', 'backup'], { schema: SCHEMAS.bucketLogins }),
  rows('machines.json', 'reset', ['private', 'backup'], { schema: SCHEMAS.machines }),
  rows('member-addresses.json', 'reset', ['private', 'backup', 'unsynced'], { schema: SCHEMAS.memberAddresses }),
  rows('links.json', 'reset', ['private', 'backup', 'unsynced'], { schema: SCHEMAS.datedEntries }),
  rows('forwarded-ports.json', 'reset', ['private', 'unsynced'], { schema: SCHEMAS.ports }),
  rows('usage.json', 'reset', ['unsynced'], { schema: SCHEMAS.usage }),
  rows('measured-providers.json', 'reset', ['backup'], { schema: SCHEMAS.datedEntries }),
  rows('broken-promises.json', 'reset', ['backup'], { schema: SCHEMAS.proofs }),

  rows('services studies maps steps', 'list', ['private', 'backup']),
  rows('fine-tuning batches', 'list', ['backup']),

  // A backup has a dump of the database, and not its files.
  rows('store blob-cache hub-cache upload-cache', 'verify', ['private']),
  rows('blobs storage saved job-datasets', 'verify', ['private', 'backup']),
  rows('wallet.key identity-\\w+.key last-good', 'verify', ['private', 'backup', 'early']),
  rows('[a-z0-9-]+-\\d+.network', 'verify', ['backup', 'early']),
  rows('network-files images packages', 'verify', ['backup']),

  rows('jobs map-jobs bucket-listings dataset-listings', 'none', ['private', 'backup']),
  rows('events.ndjson(.\\d+)? restored.json restoring', 'none', ['private', 'backup']),
  rows('recovered.json', 'none', ['private', 'backup', 'early']),
  rows('node.log(.1)? swarm.sock(.token)? failed-start.json dev-sync restoring.lock', 'none', ['private', 'early']),
  // Its paths are this machine's, so a backup leaves it out.
  rows('submissions', 'none', ['private', 'early']),
  rows('store.pid offered peers volumes deputies work host page slurm', 'none', ['private']),
  rows('converted-data replicas [a-z0-9-]+-exclusions.json', 'none', ['backup']),
  rows('confined uploads image-layers environments peers-[a-z0-9-]+(@[0-9a-f]+)?', 'none', []),
  rows(MARKER_FILE, 'none', ['early'])
].flat()

/** The files that have a last good copy. */
export const RESTORED_FILES: readonly string[] = STATE.flatMap(({ name, onDamage }) =>
  onDamage === 'restore' ? name : []
)

/** A temporary file left by a crash, a lock file, or the saved content of a corrupt file. */
const LEFTOVER_SUFFIXES = [/\.(new|lock|damaged)$/, /\.[\w-]+\.new$/]

/**
 * The entries that a node creates in its `work` directory. Others belong to the user, if the data directory is one like
 * /scratch/anna.
 */
export const NODE_WORK_ENTRY: RegExp = /^([0-9a-f]{10}|swarm-check-\w{6}|removed)$/

const ROWS_BY_NAME = new Map(STATE.map((row) => [row.name, row]))
const PATTERN_ROWS = STATE.filter(({ name }) => /[+?]/.test(name)).map((row) => ({
  row,
  pattern: new RegExp(`^${row.name.replaceAll('.', '\\.')}$`)
}))

export function rowOf(name: string): StateRow | undefined {
  return ROWS_BY_NAME.get(name) ?? PATTERN_ROWS.find(({ pattern }) => pattern.test(name))?.row
}

/** A leftover has the traits of its file. Undefined for a name that is not the node's. */
function traitsOf(name: string): readonly Trait[] | undefined {
  return [name, ...LEFTOVER_SUFFIXES.map((suffix) => name.replace(suffix, ''))].map(rowOf).find(Boolean)?.traits
}

export function isNodeFileName(name: string): boolean {
  return traitsOf(name) !== undefined
}

export function mayPrecedeStart(name: string): boolean {
  return traitsOf(name)?.includes('early') === true
}

export function isPrivateToNode(name: string): boolean {
  return traitsOf(name)?.includes('private') === true
}

/** True for unknown names too, so that the state of a newer release is never forgotten. */
export function isBackedUp(name: string): boolean {
  return traitsOf(name)?.includes('backup') ?? true
}
