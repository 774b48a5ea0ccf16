/**
 * Detects an unresponsive package index early. pip and uv wait for it until the owner's timeout, which may be minutes,
 * and print nothing meanwhile. An index that responds and then sends slowly still works.
 */
import http from 'node:http'
import https from 'node:https'
import { within } from '../../../core/waiting.ts'
import { explainPip } from './explain.ts'
import { UNKNOWN_PIP_PROBLEM } from './pip-problem.ts'
import { PUBLIC_INDEX, uvEnvironment, uvFlags } from './uv.ts'

/** The index is probed only if the work takes longer than this. */
const PROBE_AFTER_MS = 3_000
const PROBE_TIMEOUT_MS = 15_000

/**
 * Runs `work`, which needs the index, and aborts it if the index does not respond to a probe.
 * @param pip pip's environment variables
 * @throws LayerError unreachable
 */
export async function withIndexWatchdog<T>(
  pip: Readonly<Record<string, string>>,
  signal: AbortSignal,
  work: (signal: AbortSignal) => Promise<T>,
  { askAfterMs = PROBE_AFTER_MS, silentMs = PROBE_TIMEOUT_MS } = {}
): Promise<T> {
  const finished = new AbortController()
  const timedOut = new AbortController()
  const probe = async (): Promise<void> => {
    if (!(await isIndexUnresponsive(pip, silentMs, finished.signal))) return
    timedOut.abort(
      explainPip(
        {
          ...UNKNOWN_PIP_PROBLEM,
          kind: 'unreachable',
          cause: `no answer in ${silentMs / 1000} s`,
          address: pip['PIP_INDEX_URL']
        },
        []
      )
    )
  }
  const timer = setTimeout(() => void probe(), askAfterMs)
  try {
    return await work(AbortSignal.any([signal, timedOut.signal]))
  } finally {
    clearTimeout(timer)
    finished.abort()
  }
}

/**
 * Whether a probe request to the index times out. A connection error is not a timeout, and pip explains it. Never
 * rejects.
 */
export async function isIndexUnresponsive(
  pip: Readonly<Record<string, string>>,
  silentMs: number,
  signal: AbortSignal
): Promise<boolean> {
  const index = pip['PIP_INDEX_URL'] ?? PUBLIC_INDEX
  if (uvFlags(pip) !== '' || !URL.canParse(index) || !/^https?:/.test(index)) return false
  const url = new URL(`${index.replace(/\/+$/, '')}/pip/`)
  // An index responds even without credentials.
  url.username = url.password = ''
  const { request, Agent } = url.protocol === 'https:' ? https : http
  const agent = new Agent({ proxyEnv: { ...pip, ...uvEnvironment(pip) } })
  const { promise, resolve } = Promise.withResolvers<string>()
  const probeRequest = request(url, { method: 'HEAD', agent, signal }, () => resolve('answered'))
  probeRequest.on('error', () => resolve('refused')).end()
  const outcome = await within(silentMs, promise)
  probeRequest.destroy()
  agent.destroy()
  return outcome === undefined
}
