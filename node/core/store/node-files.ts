/**
 * The file names that nodes use in their data directory. Anything else there belongs to the user, who may have chosen a
 * directory with other files. A test checks these lists against the source code.
 */

/** Marks a directory as managed by Swarm. */
export const MARKER_FILE = 'managed-by-swarm.txt'

/** Entries that hold keys, job variables or other data private to this node. */
const PRIVATE_NAMES = `
  identity(?:-\\w+)?\\.key config\\.json networks\\.json hub-tokens\\.json bucket-logins\\.json (?:bucket|dataset)-listings
  people\\.json guests\\.json projects\\.json tokens\\.json trust\\.json owner\\.json swarm\\.sock\\.token
  wallet\\.key wallet\\.json wallet-transaction\\.json
  events\\.ndjson(?:\\.\\d+)? node\\.log(?:\\.1)? store store\\.pid swarm\\.sock offered pause\\.json forwarded-ports\\.json traffic\\.json
  peers blobs blob-cache jobs studies maps map-jobs steps services storage saved volumes work host page last-good recovered\\.json
  upload-cache dev-sync slurm restoring restored\\.json failed-start\\.json links\\.json machines\\.json
  attestation\\.json`

/** Models, results, caches and statistics, which jobs may need or which are harmless to expose. */
const NON_PRIVATE_NAMES = `
  confined converted-data fine-tuning replicas batches uploads images image-layers packages environments managed-by-swarm\\.txt
  usage\\.json agents\\.json setup\\.json broken-promises\\.json measured-providers\\.json
  peers-[a-z0-9-]+(?:@[0-9a-f]+)? [a-z0-9-]+-\\d+\\.network [a-z0-9-]+-exclusions\\.json`

/**
 * The subset of the above that can exist before the first start, written by users, by commands that need no node, or by
 * failed starts.
 */
const PRE_START_NAMES = `
  identity(?:-\\w+)?\\.key wallet\\.key (?:config|networks|owner|setup|agents|recovered|failed-start)\\.json last-good dev-sync
  node\\.log(?:\\.1)? swarm\\.sock(?:\\.token)? restoring\\.lock [a-z0-9-]+-\\d+\\.network managed-by-swarm\\.txt`

/** Optional suffixes: a temporary file left by a crash, a lock file, or the saved content of a corrupt file. */
const LEFTOVER_SUFFIX = '(?:(?:\\.[\\w-]+)?\\.new|\\.lock|\\.damaged)?'

/**
 * The entries that a node creates in its `work` directory. Others belong to the user, if the data directory is one like
 * /scratch/anna.
 */
export const NODE_WORK_ENTRY: RegExp = /^([0-9a-f]{10}|swarm-check-\w{6}|removed)$/

function anyOf(list: string): RegExp {
  return new RegExp(`^(?:${list.trim().split(/\s+/).join('|')})${LEFTOVER_SUFFIX}$`)
}

const PRIVATE_PATTERN = anyOf(PRIVATE_NAMES)
const NON_PRIVATE_PATTERN = anyOf(NON_PRIVATE_NAMES)
const PRE_START_PATTERN = anyOf(PRE_START_NAMES)

export function isNodeFileName(name: string): boolean {
  return PRIVATE_PATTERN.test(name) || NON_PRIVATE_PATTERN.test(name)
}

export function mayPrecedeStart(name: string): boolean {
  return PRE_START_PATTERN.test(name)
}

export function isPrivateToNode(name: string): boolean {
  return PRIVATE_PATTERN.test(name)
}
