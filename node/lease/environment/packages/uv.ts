/**
 * uv installs the same wheels as pip in a fraction of the time. It reads none of pip's settings, so they are translated
 * for it. pip remains for hosts without uv, and for what uv cannot do: then its messages explain why.
 */
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import type { PythonEnvironment } from '../python.ts'
import { LayerError, PACKAGE_PROBLEMS } from '../errors.ts'
import { explainPip } from './explain.ts'
import type { PipSettings } from './pip-settings.ts'
import { NO_PROBLEM } from './pip-problem.ts'

/** Starts uv in a script whose `$0` is the environment's Python. */
export const UV = '"$(dirname "$0")/uv"'

/** The index of uv and pip if the owner names none. */
export const PUBLIC_INDEX = 'https://pypi.org/simple'

/** Threads of uv on hosts with many cores. More do not make it faster, and each counts as a process. */
const THREADS = '8'

/** uv can list hundreds of releases, and a job's error has 1,000 characters. This much of each end is kept. */
const REASON_END_CHARS = 370

/** uv's variable for each of pip's. Values with several words keep their blanks unless `separator` says otherwise. */
const VARIABLES: ReadonlyArray<readonly [pip: string, uv: readonly string[], separator?: string]> = [
  ['REQUESTS_CA_BUNDLE', ['SSL_CERT_FILE']],
  ['PIP_INDEX_URL', ['UV_DEFAULT_INDEX']],
  ['PIP_EXTRA_INDEX_URL', ['UV_INDEX']],
  ['PIP_FIND_LINKS', ['UV_FIND_LINKS'], ','],
  ['PIP_TRUSTED_HOST', ['UV_INSECURE_HOST']],
  ['PIP_CERT', ['SSL_CERT_FILE']],
  ['PIP_CLIENT_CERT', ['SSL_CLIENT_CERT']],
  ['PIP_PROXY', ['HTTP_PROXY', 'HTTPS_PROXY']],
  ['PIP_DEFAULT_TIMEOUT', ['UV_HTTP_TIMEOUT']],
  ['PIP_TIMEOUT', ['UV_HTTP_TIMEOUT']],
  ['PIP_RETRIES', ['UV_HTTP_RETRIES']]
]

/** Why uv cannot be used with an environment. Undefined if it can. */
export function whyNoUv({ path }: Pick<PythonEnvironment, 'path'>): string | undefined {
  return existsSync(join(path, 'bin', 'uv'))
    ? undefined
    : 'the managed environment was created without uv; run setup again to install it'
}

/** The variables with which uv takes packages from where pip takes them. @param pip pip's variables, see `PipSettings` */
export function uvEnvironment(pip: Readonly<Record<string, string>>): Record<string, string> {
  const translated = VARIABLES.flatMap(([name, names, separator = ' ']) => {
    const value = pip[name]
    return value === undefined ? [] : names.map((each) => [each, value.split(' ').join(separator)] as const)
  })
  return {
    ...Object.fromEntries(translated),
    // Like pip, it takes the best version of all indexes, and not that of the first one.
    UV_INDEX_STRATEGY: 'unsafe-best-match',
    UV_NO_CONFIG: '1',
    UV_PYTHON_DOWNLOADS: 'never',
    TOKIO_WORKER_THREADS: THREADS,
    RAYON_NUM_THREADS: THREADS
  }
}

/** Flags for settings of pip that have no variable. */
export function uvFlags(pip: Readonly<Record<string, string>>): string {
  return /^(1|true|yes|on|y|t)$/i.test(pip['PIP_NO_INDEX'] ?? '') ? ' --no-index' : ''
}

/** What uv did: its result, or its output if it failed. */
export type UvEnd<T> = { result: T } | { output: string }

/**
 * Does `work` with uv, or `withPip` if uv cannot do it, and reports why.
 * @param work gets the flags with which uv has to be started
 * @throws LayerError unreachable, if an index does not answer and pip would only wait for it again, or does without it in vain
 */
export async function withUv<T>(
  host: { environment: PythonEnvironment; settings: () => Promise<PipSettings> },
  onProgress: (line: string) => void,
  work: (flags: string) => Promise<UvEnd<T>>,
  withPip: () => Promise<T>
): Promise<T> {
  const missing = whyNoUv(host.environment)
  if (missing !== undefined) {
    onProgress(`using pip, which is slower: ${missing}`)
    return await withPip()
  }
  const { env } = await host.settings()
  const end = await work(uvFlags(env))
  if ('result' in end) return end.result
  if (env['PIP_EXTRA_INDEX_URL'] === undefined) checkReached(end.output)
  onProgress(`uv failed, falling back to pip: ${reasonOf(end.output)}`)
  return await withPip().catch((error: unknown) => {
    // If an index was silent, pip takes its packages for missing.
    if (error instanceof LayerError && PACKAGE_PROBLEMS.includes(error.code)) checkReached(end.output)
    throw error
  })
}

/** @throws LayerError unreachable, with the network's error or the index's status, if that is why uv failed */
export function checkReached(output: string): void {
  const [cause = output.includes('Failed to fetch') ? '' : undefined] =
    /Connection refused|Network is unreachable|No route to host|Name or service not known|Temporary failure in name resolution|timed out|connection closed|[45]\d\d [A-Z][\w ]+(?=\) for url)/.exec(
      output
    ) ?? []
  if (cause !== undefined) throw explainPip({ ...NO_PROBLEM, kind: 'unreachable', cause }, [])
}

/** uv's own reason: its last paragraph `error: …` or `cause: …`. Addresses in it are nobody else's business. */
export function reasonOf(output: string): string {
  const reasons = [...output.matchAll(/^ *(?:error|cause): (.+(?:\n +(?!cause: |hint: )\S.*)*)/gm)].map(
    ([, text = '']) => text
  )
  const reason = (reasons.at(-1) ?? 'no reason given')
    .replaceAll(/\s+/g, ' ')
    .replaceAll(/[a-z+]{1,20}:\/\/[^\s'",)]+/g, '(an address)')
  if (reason.length <= 2 * REASON_END_CHARS) return reason
  return `${reason.slice(0, REASON_END_CHARS).replace(/\S*$/, '')}…${reason.slice(-REASON_END_CHARS).replace(/^\S*/, '')}`
}
