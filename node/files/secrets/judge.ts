/** Decides which findings stop an upload, and words the refusal. */
import { hash } from 'node:crypto'
import { existsSync } from 'node:fs'
import { basename, dirname, isAbsolute, join, relative } from 'node:path'
import { SwarmError } from '../../../protocol/errors.ts'
import { pastedPatterns } from '../../core/text/pasted.ts'
import { someNames } from '../../core/text/some-names.ts'
import { nameOfFormat, type TokenFormat } from '../../core/text/token-formats.ts'
import { isWithin } from '../../machine/privileged/host/within.ts'
import { bytesOf, shownName } from '../archive/byte-names.ts'
import { isCredentialFile } from '../archive/credential-files.ts'
import { IncludedCredentials, IS_REQUIREMENTS } from '../archive/credentials.ts'
import { originalPath, readPatterns } from '../archive/ignore-files.ts'
import type { Finding } from '../archive/secret-search.ts'

const MAX_NAMES = 5

const TESTS_AND_PACKAGES =
  /(?:^|\/)(?:tests?|__tests__|testdata|fixtures|node_modules|(?:site|dist)-packages)\/|(?:^|\/)test_[^/]*$|[._](?:test|spec)\.\w+$/i
const ALSO_DOCUMENTATION = new RegExp(`${TESTS_AND_PACKAGES.source}|(?:^|/)docs?/|\\.(?:md|rst|html)$|-info/`, 'i')
/** Anybody can make these formats, and in such files they are examples. The others come from a service. */
const PLACES_OF_EXAMPLES: Partial<Record<TokenFormat, RegExp>> = {
  privateKey: TESTS_AND_PACKAGES,
  jsonWebToken: ALSO_DOCUMENTATION,
  urlPassword: ALSO_DOCUMENTATION
}

/** A file whose upload needs the user's consent. */
export interface SecretFile {
  /** Relative to the working directory, if it lies there. */
  file: string
  /** Such as `an AWS key`. */
  kinds: string[]
  /** Stands for the file's name and its secrets, so that a yes outlasts other edits. */
  id: string
}

export class SecretError extends SwarmError {
  override readonly hint: string
  readonly problem: string
  readonly secrets: readonly SecretFile[]

  /** @param dirs the working directories */
  constructor(secrets: readonly SecretFile[], dirs: readonly string[] = []) {
    const names = secrets.map(({ file, kinds }) => `${file} has ${kinds.join(' and ')}`)
    const problem = `${someNames(names, MAX_NAMES)}, which other people's machines could read`
    super('SecretError', 'ERR_SECRET', `${problem}, so nothing was sent`)
    this.hint = `leave the file out, pass the secret with --env instead, or use --only mine; to send the file, ${howToSend(secrets, dirs)}`
    this.problem = problem
    this.secrets = secrets
  }
}

function howToSend([first, ...others]: readonly SecretFile[], dirs: readonly string[]): string {
  if (first === undefined || others.length > 0) return 'add !PATH to .swarmignore'
  const lineFor = (path: string): string => `!${path.replaceAll(/[[\]*?]/g, String.raw`\$&`)}`
  // Work without a directory, such as a model's service, has no `.swarmignore` of its own.
  if (dirs.length === 0 && isAbsolute(first.file))
    return `add ${lineFor(basename(first.file))} to ${join(dirname(first.file), '.swarmignore')}`
  return `add ${lineFor(first.file)} to .swarmignore`
}

export function idOf({ file, digest }: Finding): string {
  return hash('sha256', `${digest} ${basename(file)}`).slice(0, 32)
}

/**
 * Leaves out examples, and the files that the user has allowed.
 * @param dirs the working directories. Their `.swarmignore` can also name a file outside them
 * @param allowed the IDs to which the user has said yes
 */
export async function unallowedSecrets(
  findings: readonly Finding[],
  dirs: readonly string[],
  allowed: ReadonlySet<string>
): Promise<SecretFile[]> {
  const isNamed = createNameCheck()
  const secrets = new Map<string, SecretFile>()
  for (const finding of findings) {
    const { file } = finding
    const dir = dirs.find((each) => isWithin(file, each))
    const name = dir === undefined ? originalPath(file) : relative(dir, file)
    const formats = finding.formats.filter((format) => !PLACES_OF_EXAMPLES[format]?.test(dir ? name : basename(file)))
    const id = idOf(finding)
    if (formats.length === 0 || allowed.has(id) || (await isNamed(file, dirs))) continue
    // Such a file is in an upload only if the user has named it, as in `--data key=key.pem`. But who names a
    // requirements file asks for its packages.
    if (!IS_REQUIREMENTS.test(file) && existsSync(bytesOf(file)) && (await isCredentialFile(file))) continue
    secrets.set(file, { file: shownName(name), kinds: [...new Set(formats.map(nameOfFormat))], id })
  }
  return [...secrets.values()]
}

/** Whether a `!` line names a file, in a `.swarmignore` above it or in that of a working directory. */
function createNameCheck(): (file: string, dirs: readonly string[]) => Promise<boolean> {
  const linesByDir = new Map<string, IncludedCredentials>()
  const names = async (dir: string, path: string): Promise<boolean> => {
    const lines =
      linesByDir.get(dir) ?? new IncludedCredentials(pastedPatterns(await readPatterns(join(dir, '.swarmignore'))))
    linesByDir.set(dir, lines)
    return lines.has(path)
  }
  return async (file, dirs) => {
    for (let dir = dirname(file); dir !== dirname(dir); dir = dirname(dir))
      if (await names(dir, relative(dir, file))) return true
    for (const dir of dirs)
      if (!isWithin(file, dir) && (await names(dir, originalPath(file).slice('/'.length)))) return true
    return false
  }
}
