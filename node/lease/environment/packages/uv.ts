/**
 * Helpers for running uv, which installs the same wheels as pip in a fraction of the time. It ignores pip's settings,
 * so they are translated. pip is the fallback on hosts without uv, and when uv fails; its messages then explain why.
 */
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import type { PythonEnvironment } from '../python.ts'
import { LayerError, PACKAGE_PROBLEMS } from '../errors.ts'
import { explainPip } from './explain.ts'
import type { PipSettings } from './pip-settings.ts'
import { UNKNOWN_PIP_PROBLEM } from './pip-problem.ts'

/** The shell command that runs uv, in a script whose `$0` is the environment's Python. */
export const UV = '"$(dirname "$0")/uv"'

/** The default index of uv and pip. */
export const PUBLIC_INDEX = 'https://pypi.org/simple'

/** Caps uv's threads on hosts with many cores. More do not make it faster, and each counts toward the process limit. */
const THREADS = '8'

/**
 * How much of the start and of the end of a long error is kept. uv can list hundreds of releases, and a job's error is
 * limited to 1,000 characters.
 */
const REASON_END_CHARS = 370

/** Maps pip's environment variables to uv's. Multiple values stay space-separated unless `separator` is given. */
const PIP_TO_UV_VARIABLES: ReadonlyArray<readonly [pip: string, uv: readonly string[], separator?: string]> = [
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

/**
 * Returns the environment variables that make uv use the same package sources as pip.
 * @param pip pip's environment variables, see `PipSettings`
 */
export function uvEnvironment(pip: Readonly<Record<string, string>>): Record<string, string> {
  const translated = PIP_TO_UV_VARIABLES.flatMap(([name, names, separator = ' ']) => {
    const value = pip[name]
    return value === undefined ? [] : names.map((each) => [each, value.split(' ').join(separator)] as const)
  })
  return {
    ...Object.fromEntries(translated),
    // Like pip, pick the best version across all indexes, not just from the first one.
    UV_INDEX_STRATEGY: 'unsafe-best-match',
    UV_NO_CONFIG: '1',
    UV_PYTHON_DOWNLOADS: 'never',
    TOKIO_WORKER_THREADS: THREADS,
    RAYON_NUM_THREADS: THREADS
  }
}

/** uv's flags for the pip settings that have no equivalent environment variable. */
export function uvFlags(pip: Readonly<Record<string, string>>): string {
  return /^(1|true|yes|on|y|t)$/i.test(pip['PIP_NO_INDEX'] ?? '') ? ' --no-index' : ''
}

/** The outcome of a uv run: its result, or its output if it failed. */
export type UvOutcome<T> = { result: T } | { output: string }

/**
 * Runs `work` with uv. If uv is missing or fails, reports why and falls back to `withPip`.
 * @param work receives the flags that uv must be started with
 * @throws LayerError unreachable if the only index does not respond, since pip would just wait for it again, or if one
 * of several does not respond and pip then fails too
 */
export async function withUv<T>(
  host: { environment: PythonEnvironment; settings: () => Promise<PipSettings> },
  onProgress: (line: string) => void,
  work: (flags: string) => Promise<UvOutcome<T>>,
  withPip: () => Promise<T>
): Promise<T> {
  const noUvReason = whyNoUv(host.environment)
  if (noUvReason !== undefined) {
    onProgress(`using pip, which is slower: ${noUvReason}`)
    return await withPip()
  }
  const { env } = await host.settings()
  const outcome = await work(uvFlags(env))
  if ('result' in outcome) return outcome.result
  if (env['PIP_EXTRA_INDEX_URL'] === undefined) throwIfIndexUnreachable(outcome.output)
  onProgress(`uv failed, falling back to pip: ${reasonOf(outcome.output)}`)
  return await withPip().catch((error: unknown) => {
    // pip reports the packages of an unreachable index as missing.
    if (error instanceof LayerError && PACKAGE_PROBLEMS.includes(error.code)) throwIfIndexUnreachable(outcome.output)
    throw error
  })
}

/** @throws LayerError unreachable, with the network error or HTTP status, if that is why uv failed */
export function throwIfIndexUnreachable(output: string): void {
  const [cause = output.includes('Failed to fetch') ? '' : undefined] =
    /Connection refused|Network is unreachable|No route to host|Name or service not known|Temporary failure in name resolution|timed out|connection closed|[45]\d\d [A-Z][\w ]+(?=\) for url)/.exec(
      output
    ) ?? []
  const address = /(?:Failed to fetch:? `|for url \()([^`)\s]+)/.exec(output)?.[1]
  if (cause !== undefined) throw explainPip({ ...UNKNOWN_PIP_PROBLEM, kind: 'unreachable', cause, address }, [])
}

/** Extracts uv's reason: its last `error: …` or `cause: …` paragraph. URLs are redacted. */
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
