/**
 * Warns about join tokens and URL passwords in uploaded files. The files are still uploaded, because the job may need
 * them.
 */
import { readFileSync, type Stats } from 'node:fs'
import { join } from 'node:path'
import { pacer } from '../../core/disk/file-calls.ts'
import { pastedPatterns } from '../../core/text/pasted.ts'
import { someNames } from '../../core/text/some-names.ts'
import { hasToken } from '../../core/text/token-formats.ts'
import { pathIn, shownName } from './byte-names.ts'
import { isCredentialFile } from './credential-files.ts'
import { anyOf, LITERAL_LOGIN, IncludedCredentials, scannedText } from './credentials.ts'
import { readPatterns } from './ignore-files.ts'
import { createSettledCheck, stampOf } from './pack-cache.ts'

/** Config files of package managers and build tools. They are scanned first, and have a higher size limit. */
const TOOL_CONFIG_PATTERN = anyOf(
  `*.toml *.lock *lock.json *.yml *.yaml *.cfg *.ini *.conf *.config *.properties *.gradle *.kts *.sbt *.mk *.cmake *.bazel *.bzl
  *.nix *.def *.sh .*rc Pipfile Gemfile Makefile justfile *Dockerfile* Containerfile* CMakeLists.txt WORKSPACE setup.py
  package.json npm-shrinkwrap.json pom.xml *requirements* *conda*.txt *spec*.txt .dvc/config`,
  '$'
)
/** URLs in documentation, tests and third-party packages are only examples. */
const EXAMPLE_PATH_PATTERN = /\.(?:md|rst|html)$|(?:^|\/)(?:tests?|docs?)\//i
const INSTALLED_PACKAGE_PATTERN = /(?:^|\/)(?:node_modules|site-packages)\//

const MAX_TOOL_BYTES = 16 << 20
const MAX_OTHER_BYTES = 64 << 10
/** Scanning every file of a large upload would cancel the benefit of the pack cache. */
const MAX_FILES = 2000
const MAX_NAMES = 20

/**
 * Matches non-passwords: shell, make and template variables, masked values, and text that merely follows a URL with a
 * port.
 */
const PLACEHOLDER_PATTERN =
  /["`{}<>]|'[,+]|^(?:\$\w+|\$+\(.*|%(?:\(\w+\))?s|%[a-z_]+%|[*x.]+|(?:your|my)?[-_]?(?:password|token|api[-_]?key))$/i

export interface PasswordOptions {
  /** Returns advice on how to exclude a file from this kind of upload. */
  keepHere?: (name: string) => string
  /**
   * The stamps (metadata fingerprints) of the files in which the previous scan found nothing, by path. This scan
   * updates the map in place.
   */
  clean?: Map<string, string> | undefined
  nowAt?: number | undefined
  /** Another check of each text, which saves reading it twice. A file for which it returns true is not clean. */
  alsoFinds?: (path: string, text: string) => boolean
}

/**
 * Returns one warning per kind of secret. A warning names the files but never quotes their content.
 * @param files the files of the upload. Those that `.swarmignore` includes with `!` are intentional and cause no
 * warning
 */
export async function passwordWarnings(
  dir: string,
  files: ReadonlyArray<{ path: string; sizeBytes: number; info?: Stats | undefined }>,
  { keepHere = ignoreAdvice, clean, nowAt = 0, alsoFinds }: PasswordOptions = {}
): Promise<string[]> {
  const previousCleanStamps = new Map(clean)
  const isSettled = createSettledCheck(nowAt)
  clean?.clear()
  const candidates = files
    .map(({ path, sizeBytes, info }) => ({
      path,
      sizeBytes,
      info,
      isOfTool: TOOL_CONFIG_PATTERN.test(path),
      depth: path.split('/').length
    }))
    .filter(
      ({ path, sizeBytes, isOfTool }) =>
        sizeBytes > 0 &&
        sizeBytes <= (isOfTool ? MAX_TOOL_BYTES : MAX_OTHER_BYTES) &&
        !INSTALLED_PACKAGE_PATTERN.test(path)
    )
    .sort((a, b) => Number(b.isOfTool) - Number(a.isOfTool) || a.depth - b.depth)
    .filter(({ isOfTool }, at) => isOfTool || at < MAX_FILES)
  if (candidates.length === 0) return []
  const explicitlyIncluded = new IncludedCredentials(pastedPatterns(await readPatterns(join(dir, '.swarmignore'))))
  const found: Array<{ path: string; secret: string }> = []
  const pause = pacer()
  for (const { path, info, isOfTool } of candidates) {
    const stamp = info && stampOf(info)
    if (stamp !== undefined && previousCleanStamps.get(path) === stamp) {
      clean?.set(path, stamp)
      continue
    }
    await pause()
    const file = pathIn(dir, path)
    const text = textOf(file)
    const secret = secretIn(text, isOfTool || !EXAMPLE_PATH_PATTERN.test(path))
    const isClean = alsoFinds?.(path, text) !== true && secret === undefined
    if (text !== '' && isClean && info !== undefined && isSettled(file, info)) clean?.set(path, stampOf(info))
    // A credential file is in the upload only if the user included it explicitly.
    if (secret !== undefined && !explicitlyIncluded.has(path) && !(await isCredentialFile(join(dir, path))))
      found.push({ path, secret })
  }
  return [...Map.groupBy(found, ({ secret }) => secret)].map(([secret, group]) => {
    const names = someNames(
      group.map(({ path }) => shownName(path)),
      MAX_NAMES
    )
    const [verb, name] = group.length === 1 ? ['has', names] : ['have', 'NAME']
    return `${names} ${verb} ${secret}, which providers can read; remove that secret, or ${keepHere(name)} to allow its upload`
  })
}

function ignoreAdvice(name: string): string {
  return `add ${name} to .swarmignore to keep the file here, or !${name}`
}

function textOf(file: string | Buffer): string {
  try {
    return scannedText(readFileSync(file))
  } catch {
    // An unreadable file cannot be uploaded either.
    return ''
  }
}

/** Names the kind of secret that a text contains. */
export function secretIn(text: string, checksUrls: boolean): string | undefined {
  if (hasToken(text, ['joinToken'])) return 'a join token'
  const logins = checksUrls ? (text.match(new RegExp(LITERAL_LOGIN, 'g')) ?? []) : []
  const isReal = (login: string): boolean => {
    const [user = '', ...rest] = login.slice('://'.length, -1).split(':')
    const password = rest.join(':')
    // Local services have logins such as postgres:postgres.
    return user !== password && !PLACEHOLDER_PATTERN.test(password)
  }
  return logins.some(isReal) ? 'a password in a URL' : undefined
}
