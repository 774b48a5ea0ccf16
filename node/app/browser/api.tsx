/** The dashboard's client for the node's JSON API. Every mutation makes all live queries refetch. */
import { useEffect, useState } from 'preact/hooks'

/** How the API reports errors. */
interface ErrorBody {
  message: string
  hint: string
}

/** An error response from the node, or a failure to reach it. */
export class Failure extends Error {
  readonly status: number
  readonly hint: string

  constructor(status: number, { message, hint }: ErrorBody) {
    super(message)
    this.status = status
    this.hint = hint
  }
}

/** Only the listener for other machines uses TLS. */
function openCommand(): string {
  return location.protocol === 'https:' ? 'swarm dashboard --listen' : 'swarm dashboard'
}

const changes = new EventTarget()

/**
 * Sends a one-off request. Any method but GET makes the live queries refetch.
 * @param path relative to `/v1/`
 * @throws Failure
 */
export async function apiRequest<T>(method: string, path: string, body?: unknown): Promise<T> {
  const result = await fetchJson<T>(method, path, body)
  if (method !== 'GET') changes.dispatchEvent(new Event('change'))
  return result
}

async function fetchJson<T>(method: string, path: string, body: unknown, signal?: AbortSignal): Promise<T> {
  const json = body === undefined ? {} : { body: JSON.stringify(body), headers: { 'content-type': 'application/json' } }
  const response = await apiFetch(`v1/${path}`, { method, ...json, ...(signal && { signal }) })
  return (await response.json()) as T
}

/** Every request goes through here, so that no view takes an error's body for data. @throws Failure */
export async function apiFetch(url: string, init: RequestInit = {}): Promise<Response> {
  const response = await fetch(url, init).catch((error: unknown) => {
    if (init.signal?.aborted === true) throw error
    throw new Failure(0, {
      message: 'the node is not responding',
      // A node that starts again serves the dashboard at another address.
      hint: `if it has restarted, run \`${openCommand()}\` for a new URL; if it has stopped, run \`swarm start\` first`
    })
  })
  if (!response.ok) throw await failureOf(response)
  return response
}

async function failureOf(response: Response): Promise<Failure> {
  const text = await response.text()
  if (response.status === 401)
    return new Failure(401, {
      message: 'this dashboard session has expired',
      hint: `run \`${openCommand()}\` to open a new one`
    })
  try {
    return new Failure(response.status, JSON.parse(text) as ErrorBody)
  } catch {
    return new Failure(response.status, { message: text.trim() || `HTTP error ${response.status}`, hint: '' })
  }
}

/** The state of a live query. `data` keeps its last value while requests fail. */
export interface Live<T> {
  data?: T
  failure?: Failure
}

/**
 * Polls an API path while the tab is visible. Sends no requests if `path` is undefined.
 * @param search the body of a search request, which is sent as a POST
 */
export function useLive<T>(path: string | undefined, intervalMs: number, search?: unknown): Live<T> {
  const [live, setLive] = useState<Live<T> & { path?: string }>({})
  const searchKey = JSON.stringify(search)
  useEffect(() => {
    if (path === undefined) return undefined
    const controller = new AbortController()
    const { signal } = controller
    let timer: ReturnType<typeof setTimeout> | undefined
    const update = async (): Promise<void> => {
      clearTimeout(timer)
      if (document.hidden) return
      try {
        const data = await fetchJson<T>(search === undefined ? 'GET' : 'POST', path, search, signal)
        if (!signal.aborted) setLive({ data, path })
      } catch (error) {
        if (!signal.aborted)
          setLive((previous) => ({ ...(previous.path === path && previous), path, failure: error as Failure }))
      }
      clearTimeout(timer)
      if (!signal.aborted) timer = setTimeout(() => void update(), intervalMs)
    }
    const refetch = (): void => void update()
    void update()
    changes.addEventListener('change', refetch, { signal })
    document.addEventListener('visibilitychange', refetch, { signal })
    return () => {
      controller.abort()
      clearTimeout(timer)
    }
  }, [path, intervalMs, searchKey])
  // Never return stale data from a previous path, such as the job viewed before.
  return live.path === path ? live : {}
}
