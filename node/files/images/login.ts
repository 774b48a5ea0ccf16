/**
 * Finds the user's existing registry login: from `docker login`, `podman login` and similar tools, or from their
 * credential helpers. It is sent only to that registry and its token server, never to a provider.
 */
import { execFile, type ExecFileException } from 'node:child_process'
import { readFile } from 'node:fs/promises'
import { homedir } from 'node:os'
import { join } from 'node:path'
import { decodeText } from '../../core/disk/text-file.ts'
import { tryParseJsonObject, stringOrEmpty } from '../../core/text/json.ts'
import { DOCKER_HUB, type ImageName } from './name.ts'

/** A username and password, or an identity token. */
export type Login = ({ username: string; password: string } | { identityToken: string }) & {
  /** Set if it came from a credential helper. Like the helper, Swarm keeps it off the disk. */
  isFromHelper?: true
}

type OnProblem = (problem: string) => void

/** Long, because the helpers of cloud providers may make network requests. */
const HELPER_TIMEOUT_MS = 30_000
const MAX_HELPER_BYTES = 1024 * 1024
const MAX_PROBLEM_CHARS = 300
/** The output of a working helper that has no login. */
const NO_LOGIN_PATTERN = /credentials not found in native keychain/
/** The key under which Docker stores the Docker Hub login. */
const HUB_KEY = 'https://index.docker.io/v1/'
/** The username that marks the secret as an identity token. */
const TOKEN_USER = '<token>'

/**
 * Returns undefined if the user has no login for this image.
 * @param onProblem called with a message if a credential helper fails
 */
export async function findLogin(
  { host, repository }: Pick<ImageName, 'host' | 'repository'>,
  env: NodeJS.ProcessEnv,
  onProblem: OnProblem = () => {}
): Promise<Login | undefined> {
  for (const file of loginFiles(env)) {
    const config =
      tryParseJsonObject(
        await readFile(file)
          .then((bytes) => decodeText(bytes, file))
          .catch(() => '')
      ) ?? {}
    const login = await loginFromConfig(config, host, repository, env, onProblem)
    if (login !== undefined) return login
  }
  return undefined
}

/** Serializes a login. The `helper-` prefix tells the node not to store the secret on disk. */
export function loginText(login: Login): string {
  const [kind, text] =
    'identityToken' in login ? ['identity', login.identityToken] : ['basic', `${login.username}:${login.password}`]
  return `${login.isFromHelper ? 'helper-' : ''}${kind}:${Buffer.from(text).toString('base64')}`
}

/** Parses the output of `loginText`. Returns undefined for anything else. */
export function parseLogin(text: string): Login | undefined {
  const [, helper, kind, encoded = ''] = /^(helper-)?(identity|basic):([A-Za-z0-9+/=]+)$/.exec(text) ?? []
  const login = kind === 'identity' ? { identityToken: decodeBase64(encoded) } : parseCredentials(decodeBase64(encoded))
  return login !== undefined && helper !== undefined ? { ...login, isFromHelper: true } : login
}

/** The auth files of podman, skopeo and buildah, in their lookup order. Docker's file comes last. */
function loginFiles(env: NodeJS.ProcessEnv): string[] {
  const home = env['HOME'] || homedir()
  const { REGISTRY_AUTH_FILE: authFile, XDG_RUNTIME_DIR: runtimeDir, XDG_CONFIG_HOME, DOCKER_CONFIG } = env
  return [
    ...(authFile ? [authFile] : []),
    ...(runtimeDir ? [join(runtimeDir, 'containers', 'auth.json')] : []),
    join(XDG_CONFIG_HOME || join(home, '.config'), 'containers', 'auth.json'),
    join(DOCKER_CONFIG || join(home, '.docker'), 'config.json')
  ]
}

async function loginFromConfig(
  config: Record<string, unknown>,
  host: string,
  repository: string,
  env: NodeJS.ProcessEnv,
  onProblem: OnProblem
): Promise<Login | undefined> {
  const { auths, credHelpers, credsStore } = config
  const helpers = (credHelpers ?? {}) as Record<string, unknown>
  const names = hostAliases(host)
  const helper = stringOrEmpty(names.map((name) => helpers[name]).find((each) => each !== undefined) ?? credsStore)
  const helperLogin =
    helper === '' ? undefined : await runHelper(helper, host === DOCKER_HUB ? HUB_KEY : host, env, onProblem)
  if (helperLogin !== undefined) return { ...helperLogin, isFromHelper: true }
  const stored = new Map(
    Object.entries((auths ?? {}) as Record<string, unknown>).map(([key, value]) => [normalizeAuthKey(key), value])
  )
  // Podman can scope a login to a part of a registry, such as `quay.io/owner`. The most specific one wins.
  const path = repository.split('/')
  for (let length = path.length; length >= 0; length--)
    for (const name of names) {
      const login = storedLogin(stored.get([name, ...path.slice(0, length)].join('/')))
      if (login !== undefined) return login
    }
  return undefined
}

function hostAliases(host: string): string[] {
  return host === DOCKER_HUB ? [DOCKER_HUB, 'index.docker.io', 'registry-1.docker.io', HUB_KEY] : [host]
}

/** Normalizes a key of `auths`. Docker's keys may be full URLs, of which only the host matters. */
function normalizeAuthKey(key: string): string {
  const [, host] = /^https?:\/\/([^/]+)/.exec(key) ?? []
  return host ?? key.replace(/\/+$/, '')
}

function storedLogin(value: unknown): Login | undefined {
  const { auth, identitytoken, username, password } = (value ?? {}) as Record<string, unknown>
  if (stringOrEmpty(identitytoken) !== '') return { identityToken: stringOrEmpty(identitytoken) }
  if (stringOrEmpty(username) !== '' && stringOrEmpty(password) !== '')
    return { username: stringOrEmpty(username), password: stringOrEmpty(password) }
  return parseCredentials(decodeBase64(stringOrEmpty(auth)))
}

function parseCredentials(text: string): Login | undefined {
  const colon = text.indexOf(':')
  if (colon <= 0) return undefined
  const username = text.slice(0, colon)
  const password = text.slice(colon + 1)
  return username === TOKEN_USER ? { identityToken: password } : { username, password }
}

function decodeBase64(text: string): string {
  // Docker pads some values with NUL bytes.
  return Buffer.from(text, 'base64').toString().replace(/\0+$/, '')
}

/** Returns undefined if the helper has no login or fails, since most images can be pulled without one. */
async function runHelper(
  helper: string,
  server: string,
  env: NodeJS.ProcessEnv,
  onProblem: OnProblem
): Promise<Login | undefined> {
  if (!/^[\w.-]+$/.test(helper)) return undefined
  const { promise, resolve } = Promise.withResolvers<string>()
  const options = { env, timeout: HELPER_TIMEOUT_MS, maxBuffer: MAX_HELPER_BYTES }
  const program = `docker-credential-${helper}`
  const child = execFile(program, ['get'], options, (error, out, err) => {
    if (error !== null && !NO_LOGIN_PATTERN.test(out + err))
      onProblem(`The credential helper ${program} ${describeFailure(error, out, err)}`)
    resolve(error === null ? out : '')
  })
  child.stdin?.on('error', () => {})
  child.stdin?.end(server)
  const { Username, Secret } = tryParseJsonObject(await promise) ?? {}
  return stringOrEmpty(Secret) === ''
    ? undefined
    : parseCredentials(`${stringOrEmpty(Username)}:${stringOrEmpty(Secret)}`)
}

function describeFailure({ code, killed, signal }: ExecFileException, out: string, err: string): string {
  if (code === 'ENOENT') return 'is not installed, or not on PATH'
  if (killed === true) return `did not answer within ${HELPER_TIMEOUT_MS / 1000} s`
  // Helpers print their errors on either stream, but stdout may also have a secret.
  const output = `${/secret"/i.test(out) ? '' : out} ${err}`.replace(/[\s\p{Cc}]+/gu, ' ').trim()
  return `failed: ${output.slice(0, MAX_PROBLEM_CHARS) || (signal ?? `exit code ${code}`)}`
}
