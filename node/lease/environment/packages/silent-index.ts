/**
 * Finds out early that a package index does not answer. pip and uv wait for it as long as this host's owner allows them,
 * which may be minutes, and say nothing until then. An index that answers and then sends slowly still works.
 */
import http from 'node:http'
import https from 'node:https'
import { within } from '../../../core/waiting.ts'
import { explainPip } from './explain.ts'
import { NO_PROBLEM } from './pip-problem.ts'
import { PUBLIC_INDEX, uvEnvironment, uvFlags } from './uv.ts'

/** Work that is done within this time asks nothing more. */
const ASK_AFTER_MS = 3_000
const SILENT_MS = 15_000

/**
 * Does `work`, which needs the index, and aborts it if the index is silent.
 * @param pip pip's variables
 * @throws LayerError unreachable
 */
export async function unlessSilent<T>(
  pip: Readonly<Record<string, string>>,
  signal: AbortSignal,
  work: (signal: AbortSignal) => Promise<T>,
  { askAfterMs = ASK_AFTER_MS, silentMs = SILENT_MS } = {}
): Promise<T> {
  const over = new AbortController()
  const silence = new AbortController()
  const ask = async (): Promise<void> => {
    if (!(await isSilent(pip, silentMs, over.signal))) return
    silence.abort(explainPip({ ...NO_PROBLEM, kind: 'unreachable', cause: `no answer in ${silentMs / 1000} s` }, []))
  }
  const timer = setTimeout(() => void ask(), askAfterMs)
  try {
    return await work(AbortSignal.any([signal, silence.signal]))
  } finally {
    clearTimeout(timer)
    over.abort()
  }
}

/** Whether the index sends nothing within a time. One that refuses is not silent, and pip says why. Never rejects. */
export async function isSilent(
  pip: Readonly<Record<string, string>>,
  silentMs: number,
  signal: AbortSignal
): Promise<boolean> {
  const index = pip['PIP_INDEX_URL'] ?? PUBLIC_INDEX
  if (uvFlags(pip) !== '' || !URL.canParse(index) || !/^https?:/.test(index)) return false
  const url = new URL(`${index.replace(/\/+$/, '')}/pip/`)
  // Without them, too, an index says something.
  url.username = url.password = ''
  const { request, Agent } = url.protocol === 'https:' ? https : http
  const agent = new Agent({ proxyEnv: { ...pip, ...uvEnvironment(pip) } })
  const { promise, resolve } = Promise.withResolvers<string>()
  const asked = request(url, { method: 'HEAD', agent, signal }, () => resolve('answered'))
  asked.on('error', () => resolve('refused')).end()
  const heard = await within(silentMs, promise)
  asked.destroy()
  agent.destroy()
  return heard === undefined
}
