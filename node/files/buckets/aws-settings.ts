/**
 * Reads a shell's `AWS_*` variables and profiles, with the same precedence as the AWS CLI. It never queries instance
 * metadata.
 */
import { readFile } from 'node:fs/promises'
import { homedir } from 'node:os'
import { resolve } from 'node:path'
import { execa } from 'execa'
import { searchableText } from '../../core/disk/text-file.ts'
import { tryParseJsonObject } from '../../core/text/json.ts'
import { refused } from './errors.ts'
import type { BucketKeys, BucketLogin } from './logins.ts'

const HELPER_TIMEOUT_MS = 60_000
/** Only the AWS CLI can get the keys of profiles with these settings. */
const CLI_ONLY_SETTINGS = ['role_arn', 'sso_session', 'sso_start_url', 'login_session']
const EXPORT_CREDENTIALS_COMMAND = 'aws configure export-credentials --format process'

type Section = Record<string, string | undefined>
type Sections = Record<string, Section | undefined>

/** @throws BucketError */
export async function readAwsSettings(env: NodeJS.ProcessEnv): Promise<BucketLogin> {
  const pathOf = (file: string): string => resolve(file.replace(/^~(?=\/)/, () => env['HOME'] || homedir()))
  const config = await readSections(pathOf(env['AWS_CONFIG_FILE'] || '~/.aws/config'))
  const credentials = await readSections(pathOf(env['AWS_SHARED_CREDENTIALS_FILE'] || '~/.aws/credentials'))
  const profile = profileOf(env['AWS_PROFILE'] || env['AWS_DEFAULT_PROFILE'] || 'default', config, credentials)
  const service = config[`services ${profile['services']}`]
  const endpoints = [env['AWS_ENDPOINT_URL_S3'], env['AWS_ENDPOINT_URL'], service?.['s3/endpoint_url']]
  const caBundle = env['AWS_CA_BUNDLE'] || profile['ca_bundle']
  return {
    endpoint: checkedEndpoint([...endpoints, profile['s3/endpoint_url'], profile['endpoint_url']].find(Boolean)),
    region: [env['AWS_REGION'], env['AWS_DEFAULT_REGION'], profile['region']].find(Boolean) ?? 'us-east-1',
    keys: readKeys((name) => env[name]) ?? (await profileKeys(profile, env)),
    addressing: (['path', 'virtual'] as const).find((style) => style === profile['s3/addressing_style']),
    caBundle: caBundle ? pathOf(caBundle) : undefined
  }
}

function profileOf(name: string, config: Sections, credentials: Sections): Section {
  const configured = config[`profile ${name}`] ?? (name === 'default' ? (config[name] ?? {}) : undefined)
  if ((configured ?? credentials[name]) === undefined)
    throw refused(`the AWS profile '${name}' does not exist: check AWS_PROFILE, or run \`aws configure\``)
  return { ...configured, ...credentials[name] }
}

function checkedEndpoint(text = ''): string {
  if (text === '' || (/^https?:\/\/[^\s?#@]+$/.test(text) && URL.canParse(text))) return text.replace(/\/+$/, '')
  throw refused('AWS_ENDPOINT_URL, or endpoint_url in the AWS profile, must be a URL like https://s3.example.com')
}

function readKeys(valueOf: (name: string) => string | undefined): BucketKeys | undefined {
  const names = ['AWS_ACCESS_KEY_ID', 'AWS_SECRET_ACCESS_KEY', 'AWS_SESSION_TOKEN']
  const [accessKeyId, secretAccessKey, sessionToken] = names.map((name) => valueOf(name)?.trim() || undefined)
  if (accessKeyId && secretAccessKey) return { accessKeyId, secretAccessKey, sessionToken }
  if (accessKeyId || secretAccessKey) throw refused(`only one of ${names[0]} and ${names[1]} is set: set both`)
  return undefined
}

async function profileKeys(profile: Section, env: NodeJS.ProcessEnv): Promise<BucketKeys | undefined> {
  if (env['AWS_WEB_IDENTITY_TOKEN_FILE'] || CLI_ONLY_SETTINGS.some((name) => name in profile))
    return await helperKeys(EXPORT_CREDENTIALS_COMMAND, `\`${EXPORT_CREDENTIALS_COMMAND}\``, env)
  const keys = readKeys((name) => profile[name.toLowerCase()])
  const helper = profile['credential_process']
  return keys ?? (helper ? await helperKeys(helper, "the AWS profile's credential_process", env) : undefined)
}

async function helperKeys(command: string, name: string, shellEnv: NodeJS.ProcessEnv): Promise<BucketKeys> {
  const env = { ...shellEnv, AWS_EC2_METADATA_DISABLED: 'true' }
  const options = {
    env,
    extendEnv: false,
    shell: true,
    stdin: 'ignore',
    reject: false,
    timeout: HELPER_TIMEOUT_MS
  } as const
  const { stdout, failed } = await execa(command, { ...options, stderr: 'inherit' })
  const {
    AccessKeyId: accessKeyId,
    SecretAccessKey: secretAccessKey,
    SessionToken: token
  } = tryParseJsonObject(stdout) ?? {}
  if (failed || typeof accessKeyId !== 'string' || typeof secretAccessKey !== 'string')
    throw refused(`${name} returned no keys: log in again, or set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY`)
  return { accessKeyId, secretAccessKey, sessionToken: typeof token === 'string' ? token : undefined }
}

async function readSections(file: string): Promise<Sections> {
  const text = await readFile(file).then(searchableText, ({ code }: NodeJS.ErrnoException) => {
    if (code === 'ENOENT' || code === 'ENOTDIR') return ''
    throw refused(`${file} cannot be read (${code}): check its permissions`)
  })
  return parseSections(text)
}

/**
 * A custom parser, because INI libraries truncate values at `#` and do not support nested settings. Those get keys such
 * as `s3/endpoint_url`.
 */
function parseSections(text: string): Sections {
  const sections = Object.create(null) as Sections
  let section: Section = {}
  let parent: { name: string; depth: number } | undefined
  for (const line of text.split('\n')) {
    const [, indent = '', title, key, value = ''] = /^(\s*)(?:\[(.*?)\]|([\w-]+)\s*[=:](.*))/.exec(line) ?? []
    if (title !== undefined) {
      section = sections[title.trim().replace(/\s+/, ' ').replace(/["']/g, '')] ??= {}
      parent = undefined
    }
    if (key === undefined) continue
    const name = key.toLowerCase()
    if (parent !== undefined && indent.length > parent.depth) section[`${parent.name}/${name}`] = value.trim()
    else {
      section[name] = value.trim()
      parent = section[name] === '' ? { name, depth: indent.length } : undefined
    }
  }
  return sections
}
