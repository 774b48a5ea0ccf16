/** The committed and staged versions of changed files, which `git diff` compares with. */
import { basename, dirname, join } from 'node:path'
import { someNames } from '../../../core/text/some-names.ts'
import { isWithin } from '../../../machine/privileged/host/within.ts'
import { resolveLinks } from '../../../machine/privileged/monitor/grants/paths.ts'
import { bytesOf, shownName } from '../byte-names.ts'
import { isCredential, scannedText } from '../credentials.ts'
import { readRules } from '../ignore-files.ts'
import type { IgnoreRules } from '../ignore-rules.ts'
import { hadSecret } from '../include/included.ts'
import type { GitReader } from './reader.ts'
import type { GitObject, GitState } from './state.ts'

const MAX_BYTES = 32 << 20
const MAX_NAMES = 5

export interface Version {
  path: string
  id: string
  /** Whether the index still has the file. */
  isTracked: boolean
}

/** @param excluded absolute paths that the job does not upload */
export async function readOldContent(
  reader: GitReader,
  versions: readonly Version[],
  excluded: readonly string[]
): Promise<Pick<GitState, 'objects' | 'warnings'>> {
  const { root } = reader
  const sizes = await reader.sizes(versions.map(({ id }) => id))
  const sizeOf = ({ id }: Version): number => sizes.get(id) ?? Infinity
  const filtered = await filteredPaths(reader, versions)
  const ignores = createIgnoreCheck(root)
  // A dataset or an output directory around the project excludes nothing of it.
  const inner = excluded.map((path) => resolveLinks(path).path).filter((path) => !isWithin(root, path))
  // By ID, so that what stays out is not sent under the name that it had before a move.
  const reasons = new Map<string, string>()
  const wanted: Version[] = []
  let roomBytes = MAX_BYTES
  for (const version of versions.toSorted((a, b) => sizeOf(a) - sizeOf(b))) {
    const { path, id, isTracked } = version
    if (inner.some((each) => isWithin(join(root, path), each)) || (await ignores(path, isTracked)))
      reasons.set(id, 'is excluded from the upload')
    // The job lacks the filter, so its git would compare a pointer of Git LFS with the file itself.
    else if (filtered.has(path)) reasons.set(id, 'needs a filter, such as Git LFS')
    else if (sizeOf(version) > roomBytes) reasons.set(id, 'is too large')
    else {
      roomBytes -= sizeOf(version)
      wanted.push(version)
    }
  }
  const objects: GitObject[] = []
  for (const [at, object] of (await reader.objects(wanted.map(({ id }) => id))).entries()) {
    const { path } = wanted[at] as Version
    if (await isSecret(join(root, path), object)) reasons.set(object.id, 'may contain secrets')
    objects.push({ ...object, path })
  }
  const withheld = versions.filter(({ id }) => reasons.has(id))
  const warnings = [...Map.groupBy(withheld, ({ id }) => reasons.get(id))].map(([reason, group]) => {
    const names = [...new Set(group.map(({ path }) => shownName(path)))]
    return `\`git diff\` fails in the job for ${someNames(names, MAX_NAMES)}, whose old content ${reason}`
  })
  return { objects: objects.filter(({ id }) => !reasons.has(id)), warnings }
}

async function filteredPaths(reader: GitReader, versions: readonly Version[]): Promise<Set<string>> {
  const input = bytesOf(versions.map(({ path }) => `${path}\0`).join(''))
  // Each path has three records: itself, the attribute and its value.
  const records = await reader.records(['check-attr', '-z', '--stdin', 'filter'], input)
  return new Set(records.filter((_, at) => at % 3 === 0 && !['unspecified', 'unset'].includes(records[at + 2] ?? '')))
}

/** Whether the ignore files exclude a path, which need not exist. */
function createIgnoreCheck(root: string): (path: string, isTracked: boolean) => Promise<boolean> {
  const rulesByFolder = new Map<string, IgnoreRules>()
  const rulesIn = async (folder: string): Promise<IgnoreRules> => {
    const parent = folder === '.' ? undefined : { rules: await rulesIn(dirname(folder)), name: basename(folder) }
    const rules = rulesByFolder.get(folder) ?? (await readRules(join(root, folder), parent))
    rulesByFolder.set(folder, rules)
    return rules
  }
  const ignores = async (path: string, isTracked: boolean, isFolder = false): Promise<boolean> => {
    if (path === '.') return false
    if (await ignores(dirname(path), isTracked, true)) return true
    const rules = await rulesIn(dirname(path))
    // As in the upload, git's rules do not apply to a tracked file.
    return rules.ignores(basename(path), isFolder, isTracked ? false : undefined)
  }
  return ignores
}

/** Stricter than for an upload: the user cannot see this content, and may have changed the file to remove a secret. */
async function isSecret(file: string, { content }: GitObject): Promise<boolean> {
  const text = scannedText(Buffer.from(content, 'base64'))
  return hadSecret(file, text) || (await isCredential(file, async () => text))
}
