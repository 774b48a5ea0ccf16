/**
 * The login that a person already has for a registry: from `docker login`, `podman login` and others, or from the helper
 * programs that these use. It goes to that registry and its token server, and to no provider.
 */
import { execFile, type ExecFileException } from 'node:child_process'
import { readFile } from 'node:fs/promises'
import { homedir } from 'node:os'
import { join } from 'node:path'
import { decodeText } from '../../core/disk/text-file.ts'
import { fieldsIn, textIn } from '../../core/text/json.ts'
import { DOCKER_HUB, type ImageName } from './name.ts'

/** With a password, or with an identity token, which stands for one. */
export type Login = ({ username: string; password: string } | { identityToken: string }) & {
  /** A credential helper keeps it off the disk, and so does Swarm. */
  isFromHelper?: true
}

type OnProblem = (problem: string) => void

/** Helpers of clouds may ask a server. */
const HELPER_MS = 30_000
const MAX_HELPER_BYTES = 1024 * 1024
const MAX_PROBLEM_CHARS = 300
/** How a helper that works says that it has no login. */
const NO_LOGIN = /credentials not found in native keychain/
/** What Docker calls its own registry. */
const HUB_KEY = 'https://index.docker.io/v1/'
/** The user name that stands before an identity token. */
const TOKEN_USER = '<token>'

/**
 * Undefined if the person has none for this image.
 * @param onProblem gets a sentence about a credential helper that does not work
 */
export async function findLogin(
  { host, repository }: Pick<ImageName, 'host' | 'repository'>,
  env: NodeJS.ProcessEnv,
  onProblem: OnProblem = () => {}
): Promise<Login | undefined> {
  for (const file of loginFiles(env)) {
    const config =
      fieldsIn(
        await readFile(file)
          .then((bytes) => decodeText(bytes, file))
          .catch(() => '')
      ) ?? {}
    const login = await loginIn(config, host, repository, env, onProblem)
    if (login !== undefined) return login
  }
  return undefined
}

/** As one text, in which it can be passed on. Nodes of 0.3.0 would store a helper's secret, and do not accept its text. */
export function loginText(login: Login): string {
  const [kind, text] =
    'identityToken' in login ? ['identity', login.identityToken] : ['basic', `${login.username}:${login.password}`]
  return `${login.isFromHelper ? 'helper-' : ''}${kind}:${Buffer.from(text).toString('base64')}`
}

/** Reads what `loginText` wrote. Undefined for anything else. */
export function parseLogin(text: string): Login | undefined {
  const [, helper, kind, coded = ''] = /^(helper-)?(identity|basic):([A-Za-z0-9+/=]+)$/.exec(text) ?? []
  const login = kind === 'identity' ? { identityToken: decoded(coded) } : passwordIn(decoded(coded))
  return login !== undefined && helper !== undefined ? { ...login, isFromHelper: true } : login
}

/** Where podman, skopeo and buildah look, in their order. Docker's own file is the last. */
function loginFiles(env: NodeJS.ProcessEnv): string[] {
  const home = env['HOME'] || homedir()
  const { REGISTRY_AUTH_FILE: named, XDG_RUNTIME_DIR: runtime, XDG_CONFIG_HOME, DOCKER_CONFIG } = env
  return [
    ...(named ? [named] : []),
    ...(runtime ? [join(runtime, 'containers', 'auth.json')] : []),
    join(XDG_CONFIG_HOME || join(home, '.config'), 'containers', 'auth.json'),
    join(DOCKER_CONFIG || join(home, '.docker'), 'config.json')
  ]
}

async function loginIn(
  config: Record<string, unknown>,
  host: string,
  repository: string,
  env: NodeJS.ProcessEnv,
  onProblem: OnProblem
): Promise<Login | undefined> {
  const { auths, credHelpers, credsStore } = config
  const helpers = (credHelpers ?? {}) as Record<string, unknown>
  const names = namesOf(host)
  const helper = textIn(names.map((name) => helpers[name]).find((each) => each !== undefined) ?? credsStore)
  const helped =
    helper === '' ? undefined : await askHelper(helper, host === DOCKER_HUB ? HUB_KEY : host, env, onProblem)
  if (helped !== undefined) return { ...helped, isFromHelper: true }
  const stored = new Map(
    Object.entries((auths ?? {}) as Record<string, unknown>).map(([key, value]) => [plainKey(key), value])
  )
  // Podman can have logins for a part of a registry, such as `quay.io/owner`. The nearest one counts.
  const path = repository.split('/')
  for (let length = path.length; length >= 0; length--)
    for (const name of names) {
      const login = storedLogin(stored.get([name, ...path.slice(0, length)].join('/')))
      if (login !== undefined) return login
    }
  return undefined
}

function namesOf(host: string): string[] {
  return host === DOCKER_HUB ? [DOCKER_HUB, 'index.docker.io', 'registry-1.docker.io', HUB_KEY] : [host]
}

/** Docker's own keys may be whole addresses, of which only the host counts. */
function plainKey(key: string): string {
  const [, host] = /^https?:\/\/([^/]+)/.exec(key) ?? []
  return host ?? key.replace(/\/+$/, '')
}

function storedLogin(value: unknown): Login | undefined {
  const { auth, identitytoken, username, password } = (value ?? {}) as Record<string, unknown>
  if (textIn(identitytoken) !== '') return { identityToken: textIn(identitytoken) }
  if (textIn(username) !== '' && textIn(password) !== '')
    return { username: textIn(username), password: textIn(password) }
  return passwordIn(decoded(textIn(auth)))
}

function passwordIn(text: string): Login | undefined {
  const colon = text.indexOf(':')
  if (colon <= 0) return undefined
  const username = text.slice(0, colon)
  const password = text.slice(colon + 1)
  return username === TOKEN_USER ? { identityToken: password } : { username, password }
}

function decoded(text: string): string {
  // Docker fills some up with zeros.
  return Buffer.from(text, 'base64').toString().replace(/\0+$/, '')
}

/** Undefined if the helper knows no login, or does not work here: most images can be had without one. */
async function askHelper(
  helper: string,
  server: string,
  env: NodeJS.ProcessEnv,
  onProblem: OnProblem
): Promise<Login | undefined> {
  if (!/^[\w.-]+$/.test(helper)) return undefined
  const { promise, resolve } = Promise.withResolvers<string>()
  const options = { env, timeout: HELPER_MS, maxBuffer: MAX_HELPER_BYTES }
  const program = `docker-credential-${helper}`
  const child = execFile(program, ['get'], options, (error, out, err) => {
    if (error !== null && !NO_LOGIN.test(out + err))
      onProblem(`The credential helper ${program} ${failureOf(error, out, err)}`)
    resolve(error === null ? out : '')
  })
  child.stdin?.on('error', () => {})
  child.stdin?.end(server)
  const { Username, Secret } = fieldsIn(await promise) ?? {}
  return textIn(Secret) === '' ? undefined : passwordIn(`${textIn(Username)}:${textIn(Secret)}`)
}

function failureOf({ code, killed, signal }: ExecFileException, out: string, err: string): string {
  if (code === 'ENOENT') return 'is not installed, or not on PATH'
  if (killed === true) return `did not answer within ${HELPER_MS / 1000} s`
  // Helpers print their errors on either stream, but stdout may also have a secret.
  const said = `${/secret"/i.test(out) ? '' : out} ${err}`.replace(/[\s\p{Cc}]+/gu, ' ').trim()
  return `failed: ${said.slice(0, MAX_PROBLEM_CHARS) || (signal ?? `exit code ${code}`)}`
}
