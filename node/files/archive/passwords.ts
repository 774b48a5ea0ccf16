/** Finds passwords in URLs, and join tokens, in files that are uploaded all the same, because the job may need them. */
import { readFileSync, type Stats } from 'node:fs'
import { join } from 'node:path'
import { pacer } from '../../core/disk/file-calls.ts'
import { pastedPatterns } from '../../core/text/pasted.ts'
import { someNames } from '../../core/text/some-names.ts'
import { pathIn, shownName } from './byte-names.ts'
import { isCredentialFile } from './credential-files.ts'
import { anyOf, LITERAL_LOGIN, NamedCredentials } from './credentials.ts'
import { readPatterns } from './ignore-files.ts'
import { settledAt, stampOf } from './pack-cache.ts'

/** Files of package and build tools are read first, and also if they are long. */
const OF_TOOL = anyOf(
  `*.toml *.lock *lock.json *.yml *.yaml *.cfg *.ini *.conf *.config *.properties *.gradle *.kts *.sbt *.mk *.cmake *.bazel *.bzl
  *.nix *.def *.sh .*rc Pipfile Gemfile Makefile justfile *Dockerfile* Containerfile* CMakeLists.txt WORKSPACE setup.py
  package.json npm-shrinkwrap.json pom.xml *requirements* *conda*.txt *spec*.txt .dvc/config`,
  '$'
)
/** The URLs in manuals, tests and other people's packages are examples. */
const HAS_EXAMPLES = /\.(?:md|rst|html)$|(?:^|\/)(?:tests?|docs?)\//i
const IS_INSTALLED = /(?:^|\/)(?:node_modules|site-packages)\//

const MAX_TOOL_BYTES = 16 << 20
const MAX_OTHER_BYTES = 64 << 10
/** Reading all of a large upload would cost what its cache saves. */
const MAX_FILES = 2000
const MAX_NAMES = 20

const JOIN_TOKEN = /swarm-token-[A-Za-z0-9]{64}/
/** Variables of shells, make and templates, masks, and text that only follows a URL with a port. */
const NO_PASSWORD =
  /["`{}<>]|'[,+]|^(?:\$\w+|\$+\(.*|%(?:\(\w+\))?s|%[a-z_]+%|[*x.]+|(?:your|my)?[-_]?(?:password|token|api[-_]?key))$/i

export interface PasswordOptions {
  /** How to take a file out of this kind of upload. */
  keepHere?: (name: string) => string
  /** The stamps, by path, of the files in which the last check found nothing. This check replaces them. */
  clean?: Map<string, string> | undefined
  nowAt?: number | undefined
}

/**
 * One sentence for each kind of secret, which names the files and nothing of their content.
 * @param files those of the upload. One that `.swarmignore` names with `!` is uploaded on purpose
 */
export async function passwordWarnings(
  dir: string,
  files: ReadonlyArray<{ path: string; sizeBytes: number; info?: Stats | undefined }>,
  { keepHere = ignoreAdvice, clean, nowAt = 0 }: PasswordOptions = {}
): Promise<string[]> {
  const wasClean = new Map(clean)
  const isSettled = settledAt(nowAt)
  clean?.clear()
  const candidates = files
    .map(({ path, sizeBytes, info }) => ({
      path,
      sizeBytes,
      info,
      isOfTool: OF_TOOL.test(path),
      depth: path.split('/').length
    }))
    .filter(
      ({ path, sizeBytes, isOfTool }) =>
        sizeBytes > 0 && sizeBytes <= (isOfTool ? MAX_TOOL_BYTES : MAX_OTHER_BYTES) && !IS_INSTALLED.test(path)
    )
    .sort((a, b) => Number(b.isOfTool) - Number(a.isOfTool) || a.depth - b.depth)
    .filter(({ isOfTool }, at) => isOfTool || at < MAX_FILES)
  if (candidates.length === 0) return []
  const named = new NamedCredentials(pastedPatterns(await readPatterns(join(dir, '.swarmignore'))))
  const found: Array<{ path: string; secret: string }> = []
  const pause = pacer()
  for (const { path, info, isOfTool } of candidates) {
    const stamp = info && stampOf(info)
    if (stamp !== undefined && wasClean.get(path) === stamp) {
      clean?.set(path, stamp)
      continue
    }
    await pause()
    const file = pathIn(dir, path)
    const text = textOf(file)
    const secret = secretIn(text, isOfTool || !HAS_EXAMPLES.test(path))
    if (text !== '' && secret === undefined && info !== undefined && isSettled(file, info))
      clean?.set(path, stampOf(info))
    // A credential file is only here if the user has named it.
    if (secret !== undefined && !named.has(path) && !(await isCredentialFile(join(dir, path))))
      found.push({ path, secret })
  }
  return [...Map.groupBy(found, ({ secret }) => secret)].map(([secret, group]) => {
    const names = someNames(
      group.map(({ path }) => shownName(path)),
      MAX_NAMES
    )
    const [has, name] = group.length === 1 ? ['has', names] : ['have', 'NAME']
    return `${names} ${has} ${secret}, which providers can read; remove that secret, or ${keepHere(name)} to allow its upload`
  })
}

function ignoreAdvice(name: string): string {
  return `add ${name} to .swarmignore to keep the file here, or !${name}`
}

function textOf(file: string | Buffer): string {
  try {
    // PowerShell writes UTF-16.
    return readFileSync(file, 'latin1').replaceAll('\0', '')
  } catch {
    // What cannot be read cannot be uploaded either.
    return ''
  }
}

function secretIn(text: string, checksUrls: boolean): string | undefined {
  if (JOIN_TOKEN.test(text)) return 'a join token'
  const logins = checksUrls ? (text.match(new RegExp(LITERAL_LOGIN, 'g')) ?? []) : []
  const isReal = (login: string): boolean => {
    const [user = '', ...rest] = login.slice('://'.length, -1).split(':')
    const password = rest.join(':')
    // Local services have logins such as postgres:postgres.
    return user !== password && !NO_PASSWORD.test(password)
  }
  return logins.some(isReal) ? 'a password in a URL' : undefined
}
