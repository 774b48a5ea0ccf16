/**
 * Reads which package index this host's owner has configured. Environments are built by a pip without privileges, which
 * cannot read the owner's home. So pip is asked for its settings as the owner, and they are passed on as variables.
 * They can contain credentials, and so never go into a command line.
 */
import { execFile } from 'node:child_process'
import { existsSync } from 'node:fs'
import { dirname } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { HELPER_MS } from '../../../machine/privileged/host/awake.ts'
import type { PythonEnvironment } from '../python.ts'

const run = promisify(execFile)

/** The settings of pip that say where packages come from. */
const INDEX_SETTINGS =
  /^((extra-)?index-url|find-links|no-index|trusted-host|(client-)?cert|proxy|(default-)?timeout|retries|constraint)$/

/** Only a resolution has constraints. With them, pip would refuse to install a lock. */
const CONSTRAINT = 'PIP_CONSTRAINT'

/** Variables besides pip's own that decide how it reaches an index. */
const NETWORK_VARIABLES = /^(https?_proxy|all_proxy|no_proxy|ssl_cert_(file|dir)|requests_ca_bundle|curl_ca_bundle)$/i

/** The settings for a pip on this host. */
export interface PipSettings {
  env: Record<string, string>
  /** Host paths that the variables contain. */
  readOnly: string[]
  /** Files or addresses with the versions that the owner allows. */
  constraints?: string[]
}

/** Asks pip for the owner's settings. @param env the node's own environment */
export async function pipSettings(
  environment: Pick<PythonEnvironment, 'python'>,
  env: NodeJS.ProcessEnv
): Promise<PipSettings> {
  const { stdout } = await run(environment.python, ['-I', '-m', 'pip', 'config', 'list'], { env, timeout: HELPER_MS })
  const network = Object.entries(env).filter(([name, value]) => NETWORK_VARIABLES.test(name) && value !== undefined)
  const variables = { ...(Object.fromEntries(network) as Record<string, string>), ...parsePipConfig(stdout) }
  const { [CONSTRAINT]: constraint = '', ...rest } = variables
  return {
    env: rest,
    readOnly: hostPaths(variables).filter((path) => existsSync(path)),
    constraints: constraint.split(' ').filter((file) => file !== '')
  }
}

/** How long the answer of pip is used. It takes half a second of a core, and each build needs it several times. */
const FRESH_MS = 60_000

/** Asks for settings again only if the last answer is older than a minute. */
export function cachedSettings(ask: () => Promise<PipSettings>): () => Promise<PipSettings> {
  let last: { settings: Promise<PipSettings>; askedAt: number } | undefined
  return async () => {
    if (last === undefined || performance.now() - last.askedAt > FRESH_MS)
      last = { settings: ask(), askedAt: performance.now() }
    try {
      return await last.settings
    } catch (error) {
      last = undefined
      throw error
    }
  }
}

/**
 * Turns the output of `pip config list` into variables. Settings for `install` override general ones, and pip's own
 * variables override both.
 */
export function parsePipConfig(text: string): Record<string, string> {
  const found = text.split('\n').flatMap((line) => {
    const [, section = '', key = '', quote = '', raw = ''] =
      /^(.+?)\.([a-z-]+)=(['"])(.*)\3$/.exec(line.trimEnd()) ?? []
    const rank = ['global', 'install', ':env:'].indexOf(section)
    return rank < 0 || !INDEX_SETTINGS.test(key) ? [] : [{ rank, key, value: unquote(raw, quote) }]
  })
  return Object.fromEntries(
    found
      .sort((a, b) => a.rank - b.rank)
      .map(({ key, value }) => [`PIP_${key.replaceAll('-', '_').toUpperCase()}`, value])
  )
}

/**
 * Reads a string as Python writes it. In pip's files each of several values has a line of its own, and in a variable
 * spaces separate them.
 */
function unquote(raw: string, quote: string): string {
  return raw
    .replaceAll(/\\(.)/g, (_, letter: string) => (letter === 'n' ? '\n' : letter))
    .replaceAll(`\\${quote}`, quote)
    .trim()
    .split(/\s+/)
    .join(' ')
}

/**
 * The folders and files of this host that settings name. For a local index it is the parent folder, because its pages
 * link to files beside them.
 */
export function hostPaths(env: Record<string, string>): string[] {
  const paths = Object.entries(env).flatMap(([name, value]) => {
    const isIndex = name.endsWith('INDEX_URL')
    return value.split(' ').flatMap((word) => {
      const path = word.startsWith('file://') ? pathOf(word) : word
      if (!path.startsWith('/')) return []
      return [isIndex && dirname(dirname(path)) !== '/' ? dirname(path) : path]
    })
  })
  return [...new Set(paths)].filter((path) => path !== '/' && !path.startsWith('/etc/'))
}

function pathOf(url: string): string {
  try {
    return fileURLToPath(url).replace(/(?<=.)\/+$/, '')
  } catch {
    return ''
  }
}
