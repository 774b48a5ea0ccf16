/**
 * Reads the package index settings that this host's owner has configured. Environments are built by an unprivileged
 * pip, which cannot read the owner's home directory. So pip is queried for its settings as the owner, and they are
 * passed on as environment variables. They can contain credentials, so they never appear on a command line.
 */
import { execFile } from 'node:child_process'
import { existsSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { homeFolder } from '../../../core/disk/user-folders.ts'
import { HELPER_TIMEOUT_MS } from '../../../machine/privileged/host/awake.ts'
import type { PythonEnvironment } from '../python.ts'

const execFileAsync = promisify(execFile)

/** The pip settings that determine where packages come from. */
const INDEX_SETTINGS =
  /^((extra-)?index-url|find-links|no-index|trusted-host|(client-)?cert|proxy|(default-)?timeout|retries|constraint)$/

/** Constraints apply only during resolution. With them, pip would refuse to install a lock. */
const CONSTRAINT = 'PIP_CONSTRAINT'

/** Other environment variables that affect how pip reaches an index. */
const NETWORK_VARIABLES = /^(https?_proxy|all_proxy|no_proxy|ssl_cert_(file|dir)|requests_ca_bundle|curl_ca_bundle)$/i

/** The settings for a pip on this host. */
export interface PipSettings {
  env: Record<string, string>
  /** Host paths that the variables contain. */
  readOnly: string[]
  /** Constraint files or URLs with the versions that the owner allows. */
  constraints?: string[]
}

type Python = Pick<PythonEnvironment, 'python'>

/**
 * Queries pip for the owner's settings.
 * @param env the node's environment variables
 */
export async function pipSettings(environment: Python, env: NodeJS.ProcessEnv): Promise<PipSettings> {
  return settingsIn(await listConfig(environment, env), env)
}

async function listConfig({ python }: Python, env: NodeJS.ProcessEnv): Promise<string> {
  return (await execFileAsync(python, ['-I', '-m', 'pip', 'config', 'list'], { env, timeout: HELPER_TIMEOUT_MS }))
    .stdout
}

function settingsIn(configOutput: string, env: NodeJS.ProcessEnv): PipSettings {
  const network = Object.entries(env).filter(([name, value]) => NETWORK_VARIABLES.test(name) && value !== undefined)
  const variables = { ...(Object.fromEntries(network) as Record<string, string>), ...parsePipConfig(configOutput) }
  const { [CONSTRAINT]: constraint = '', ...rest } = variables
  return {
    env: rest,
    readOnly: hostPaths(variables).filter((path) => existsSync(path)),
    constraints: constraint.split(' ').filter((file) => file !== '')
  }
}

/**
 * Like `pipSettings`, but queries pip again only if one of its config files has changed, since a query takes half a
 * second of CPU time.
 */
export function cachedSettings(environment: Python, env: NodeJS.ProcessEnv): () => Promise<PipSettings> {
  let last: { files: string; listed: Promise<string> } | undefined
  const textOf = async (file: string): Promise<string> => await readFile(file, 'latin1').catch(() => '')
  return async () => {
    const files = JSON.stringify(await Promise.all(configFiles(environment, env).map(textOf)))
    if (last?.files !== files) last = { files, listed: listConfig(environment, env) }
    try {
      return settingsIn(await last.listed, env)
    } catch (error) {
      last = undefined
      throw error
    }
  }
}

/** Where pip looks for its settings on Linux, as `pip config debug` lists them. */
export function configFiles({ python }: Python, env: NodeJS.ProcessEnv): string[] {
  const home = homeFolder(env)
  const xdg = [...(env['XDG_CONFIG_DIRS'] || '/etc/xdg').split(':'), env['XDG_CONFIG_HOME'] || join(home, '.config')]
  const dirs = [...xdg.map((dir) => join(dir, 'pip')), '/etc', join(home, '.pip'), dirname(dirname(python))]
  return [...dirs.map((dir) => join(dir, 'pip.conf')), ...(env['PIP_CONFIG_FILE'] ? [env['PIP_CONFIG_FILE']] : [])]
}

/**
 * Turns the output of `pip config list` into environment variables. The `install` section overrides `global`, and pip's
 * own environment variables override both.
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
 * Parses a Python string literal. Multiple values are separated by newlines in pip's files, and are converted to the
 * spaces that an environment variable uses.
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
 * The host paths that the settings refer to. For a local index, returns the parent folder, because its pages link to
 * sibling files.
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
