/**
 * The formats of well-known secrets. They are complete, so that data does not match. The search of uploads looks only
 * at URLs with a login, at its `KEY_MARKERS`, and around 20 letters, digits, dashes or underscores in a row.
 */
import { tryParseJson } from './json.ts'

interface Format {
  /** For messages. */
  name: string
  pattern: RegExp
  /** Whether a match is of no use to anybody. */
  isHarmless?: (token: string) => boolean
}

const TOKEN_FORMATS = {
  huggingFace: {
    name: 'a Hugging Face token',
    pattern: /hf_(?:oauth_[\w.-]{20,}|[A-Za-z0-9]{20,})/,
    isHarmless: isIdentifier
  },
  openAi: { name: 'an OpenAI key', pattern: /sk-(?:\w+-){0,2}[A-Za-z0-9]{20,}/ },
  openAiProjectOrAnthropic: { name: 'an OpenAI or Anthropic key', pattern: /sk-(?:proj|svcacct|admin|ant)-[\w-]{40,}/ },
  gitHubClassic: { name: 'a GitHub token', pattern: /ghp_[A-Za-z0-9]{20,}/ },
  gitHubApp: { name: 'a GitHub token', pattern: /gh[osur]_(?:[A-Za-z0-9]{36,}|\d+_eyJ[\w.-]{30,})/ },
  gitHubFineGrained: { name: 'a GitHub token', pattern: /github_pat_[A-Za-z0-9]{22}_[A-Za-z0-9]{59}/ },
  gitLab: { name: 'a GitLab token', pattern: /glpat-[\w-]{20,}/ },
  slack: { name: 'a Slack token', pattern: /xox[a-z]-\d+-[A-Za-z0-9-]{13,}/ },
  // A presigned URL has only the key's ID.
  aws: {
    name: 'an AWS key',
    pattern: /A[KS]IA(?<!(?:Credential|AWSAccessKeyId)=....)[A-Z0-9]{16}\b/,
    isHarmless: isPeptide
  },
  awsSecret: {
    name: 'an AWS key',
    pattern: /(?:aws_secret_access_key|AWS_SECRET_ACCESS_KEY)[\\"' \]]{0,4}[=:][\\"' ]{0,4}[A-Za-z0-9+/]{40}(?![\w+/])/
  },
  google: { name: 'a Google key', pattern: /AIza[\w-]{35}(?![\w-])/ },
  gemini: { name: 'a Gemini key', pattern: /AQ\.[\w-]{40,}/ },
  wandb: { name: 'a W&B key', pattern: /wandb_v1_[\w-]{40,}/ },
  wandbLogin: {
    name: 'a W&B key',
    pattern: /(?:wandb[. ]login|WANDB_API_KEY|wandb(?:_|:\s{1,10})(?:api_)?key)\b.{1,20}\b[0-9a-f]{40}\b/
  },
  jsonWebToken: {
    name: 'a JSON Web Token',
    pattern: /eyJ[\w-]{8,1024}\.eyJ[\w-]{8,}\.[\w-]{20,}/,
    isHarmless: isSpentJwt
  },
  // Programs that parse keys have the first line too, so the base64 must follow.
  privateKey: {
    name: 'a private key',
    pattern:
      /PRIVATE KEY(?: BLOCK)?-----(?:[\s"',+]|\\[nr]?|(?:Version|Comment): [^\n\\]{1,80}[\n\\]n?){0,40}[A-Za-z0-9+/]{40}[\w+/\s\\]{0,200}/
  },
  urlPassword: {
    name: 'a password in a URL',
    // In data, an email address can follow a host's name or port. An image's digest and Sentry's DSN are no logins.
    pattern:
      /:\/\/(?:[\w.~%+@$*=!{}<>-]{0,256}:(?!\d{2,5}[,;|\\])[^\s/@]{1,4096}|[\w-]{16,256}:|[\w-]{32,256})@(?!sha256:|[\w.]{0,64}sentry\.io)/,
    isHarmless: isPlaceholderLogin
  },
  // The file of a node's key is binary, and the search converts it to base64.
  nodeKey: { name: "a Swarm node's key", pattern: /CAESQ[A-Za-z0-9+/]{86}(?![A-Za-z0-9+/])/ },
  recoveryKey: { name: "a Swarm network's recovery key", pattern: /swarm-recovery-[A-Za-z0-9]{40,}/ },
  joinToken: { name: 'a Swarm join token', pattern: /swarm-token-[A-Za-z0-9]{56,}/ },
  invitation: { name: 'a Swarm invitation', pattern: /swarm-friend-[A-Za-z0-9]{56,}/ },
  serviceInvitation: { name: 'an invitation to a Swarm service', pattern: /swarm-invitation-eyJ[\w.-]{64,}/ },
  projectKey: { name: 'a Swarm project key', pattern: /swarm-project-eyJ[\w-]{64,}/ },
  apiToken: { name: "a Swarm node's API token", pattern: /swarm-api-[\w-]{43}(?![\w-])/, isHarmless: isName },
  serviceKey: { name: "a Swarm service's API key", pattern: /swarm-[\w-]{32}(?![\w-])/, isHarmless: isName }
} satisfies Record<string, Format>

export type TokenFormat = keyof typeof TOKEN_FORMATS

export interface Token {
  format: TokenFormat
  text: string
  index: number
}

const FORMATS = Object.entries(TOKEN_FORMATS) as Array<[TokenFormat, Format]>

/** One pass rules out nearly all texts. Its source also tells whether a cached search used the same table. */
export const ANY_FORMAT: RegExp = new RegExp(FORMATS.map(([, { pattern }]) => pattern.source).join('|'))

/** Placeholders, the examples in the manuals of AWS, GitHub, Google and Slack, and the CI token in transformers. */
const EXAMPLE =
  /example|x{12}|0{12}|1{12}|1234567890abc|your[-_]?(?:\w+[-_])?(?:token|key)|_16C7e42F292c|_1B4a2e778383|AIzaSyDaGmWKa4JsXZ|-17653672481-|hf_94wBhPGp6Krr/i
/** Also escapes such as `\n` and `\u003d` in JSON, `%3D` in a URL, and the colors of a log or a notebook's traceback. */
const WORD_BOUNDARY = /(?:^|[^a-z\d]|\\(?:\w|x[\da-f]{2}|u[\da-f]{4})|%[\da-f]{2}|\[[\d;]*[mK])$/i
const MAX_ESCAPE_LENGTH = 24
const RECORD_DIGEST_LENGTH = ',sha256=,'.length + 43

export function tokensIn(text: string, formats?: readonly TokenFormat[]): Token[] {
  if (!ANY_FORMAT.test(text)) return []
  return FORMATS.filter(([format]) => formats?.includes(format) ?? true).flatMap(([format, { pattern, isHarmless }]) =>
    [...text.matchAll(new RegExp(pattern, 'g'))]
      .filter(({ index }) => format === 'urlPassword' || (startsWord(text, index) && !isInDigest(text, index)))
      .filter(([token]) => !EXAMPLE.test(token) && isHarmless?.(token) !== true)
      .map(({ 0: token, index }) => ({ format, text: token, index }))
  )
}

export function hasToken(text: string, formats?: readonly TokenFormat[]): boolean {
  return tokensIn(text, formats).length > 0
}

function startsWord(text: string, index: number): boolean {
  return WORD_BOUNDARY.test(text.slice(Math.max(0, index - MAX_ESCAPE_LENGTH), index))
}

/** A wheel's RECORD has thousands of digests in URL-safe base64, so some begin as a token does. */
function isInDigest(text: string, index: number): boolean {
  const start = Math.max(0, index - RECORD_DIGEST_LENGTH)
  const digests = text.slice(start, index + RECORD_DIGEST_LENGTH).matchAll(/,sha256=[\w-]{43},/g)
  return [...digests].some(
    (digest) => start + digest.index < index && index < start + digest.index + RECORD_DIGEST_LENGTH
  )
}

export function nameOfFormat(format: TokenFormat): string {
  return TOKEN_FORMATS[format].name
}

/** One in 2,000 keys has only the letters of amino acids. */
function isPeptide(token: string): boolean {
  return /^[AC-IK-NP-TV-WY]+$/.test(token)
}

/** Such as `hf_AutoModelForCausalLM`. A random token has one of these words about once in ten million. */
function isIdentifier(token: string): boolean {
  return /^hf_[^_]*(?:Model|Config|Tokenizer|Processor|Pipeline|Causal|Classification|Generation)/.test(token)
}

/** Such as `swarm-results-of-the-second-long-run`. Random text has both cases. */
function isName(token: string): boolean {
  return !/[A-Z].*[A-Z]/.test(token)
}

/** Whether it has expired, or is the example of jwt.io. */
function isSpentJwt(token: string): boolean {
  const payload = Buffer.from(token.split('.')[1] ?? '', 'base64url').toString()
  const { exp = Infinity, sub } = (tryParseJson(payload) ?? {}) as { exp?: number; sub?: string }
  return exp * 1000 < Date.now() || sub === '1234567890'
}

/** Shell, make and template variables, masked values, and text that merely follows a URL with a port. */
const PLACEHOLDER =
  /["`{}<>[\]]|'[,+]|^(?:\$\w+|\$+\(.*|%(?:\(\w+\))?s|%[a-z_]+%|[*x.]+|x-oauth-basic|(?:your|my)?[-_]?(?:pass(?:word|wd)?|pwd|secret|token|api[-_]?key))$/i

/** Manuals are full of logins such as `foo:bar`. */
const MIN_PASSWORD_LENGTH = 6

function isPlaceholderLogin(login: string): boolean {
  const [user = '', ...rest] = login.slice('://'.length, -1).split(':')
  const password = rest.join(':')
  // A token can take the place of the user's name.
  if (/^[\w-]{32,}$/.test(user)) return false
  // Local services have logins such as postgres:postgres.
  return user === password || (password !== '' && password.length < MIN_PASSWORD_LENGTH) || PLACEHOLDER.test(password)
}
