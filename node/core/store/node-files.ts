/**
 * The names that nodes use in their data folder. Anything else there belongs to the user, who may have chosen a folder with other
 * files. A test compares these lists with the sources.
 */

/** Says that a directory is Swarm's. */
export const MARKER_FILE = 'managed-by-swarm.txt'

/** They have keys, variables of jobs, or what only this node may know. */
const PRIVATE = `
  identity(?:-\\w+)?\\.key config\\.json networks\\.json hub-tokens\\.json bucket-logins\\.json (?:bucket|dataset)-listings
  people\\.json guests\\.json projects\\.json tokens\\.json trust\\.json owner\\.json swarm\\.sock\\.token
  wallet\\.key wallet\\.json wallet-transaction\\.json
  events\\.ndjson(?:\\.\\d+)? node\\.log(?:\\.1)? store store\\.pid swarm\\.sock offered pause\\.json forwarded-ports\\.json traffic\\.json
  peers blobs blob-cache jobs studies maps map-jobs steps services storage saved volumes work host page last-good recovered\\.json
  upload-cache dev-sync slurm restoring restored\\.json failed-start\\.json links\\.json machines\\.json
  attestation\\.json`

/** Models, results, caches and statistics, which jobs may need or which do no harm. */
const OTHERS = `
  confined converted-data fine-tuning replicas batches uploads images image-layers packages environments managed-by-swarm\\.txt
  usage\\.json agents\\.json setup\\.json broken-promises\\.json measured-providers\\.json
  peers-[a-z0-9-]+(?:@[0-9a-f]+)? [a-z0-9-]+-\\d+\\.network [a-z0-9-]+-exclusions\\.json`

/** Those of the above that people, commands without a node, or failed starts write before the first start. */
const BEFORE_START = `
  identity(?:-\\w+)?\\.key wallet\\.key (?:config|networks|owner|setup|agents|recovered|failed-start)\\.json last-good dev-sync
  node\\.log(?:\\.1)? swarm\\.sock(?:\\.token)? restoring\\.lock [a-z0-9-]+-\\d+\\.network managed-by-swarm\\.txt`

/** What a crash leaves of a file that was being replaced, the lock of a file, and the remains of a damaged one. */
const LEFTOVER = '(?:(?:\\.[\\w-]+)?\\.new|\\.lock|\\.damaged)?'

/** What a node makes in its work folder. The rest is the user's, if the data directory is one like /scratch/anna. */
export const OWN_WORK: RegExp = /^([0-9a-f]{10}|swarm-check-\w{6}|removed)$/

function anyOf(list: string): RegExp {
  return new RegExp(`^(?:${list.trim().split(/\s+/).join('|')})${LEFTOVER}$`)
}

const IS_PRIVATE = anyOf(PRIVATE)
const IS_OTHER = anyOf(OTHERS)
const IS_BEFORE_START = anyOf(BEFORE_START)

export function isOfNode(name: string): boolean {
  return IS_PRIVATE.test(name) || IS_OTHER.test(name)
}

export function mayPrecedeStart(name: string): boolean {
  return IS_BEFORE_START.test(name)
}

export function isPrivateToNode(name: string): boolean {
  return IS_PRIVATE.test(name)
}
