/** Asks the node, whose answers are JSON. Each change makes everything that is shown ask again. */
import { useEffect, useState } from 'preact/hooks'

/** How the API reports errors. */
interface ErrorBody {
  message: string
  hint: string
}

/** What the node said, or why there is no answer. */
export class Failure extends Error {
  readonly status: number
  readonly hint: string

  constructor(status: number, { message, hint }: ErrorBody) {
    super(message)
    this.status = status
    this.hint = hint
  }
}

const changes = new EventTarget()

/** Asks for a change, or for something once. @param path below `/v1/` @throws Failure */
export async function ask<T>(method: string, path: string, body?: unknown): Promise<T> {
  const answer = await read<T>(method, path, body)
  if (method !== 'GET') changes.dispatchEvent(new Event('change'))
  return answer
}

async function read<T>(method: string, path: string, body: unknown, signal?: AbortSignal): Promise<T> {
  const json = body === undefined ? {} : { body: JSON.stringify(body), headers: { 'content-type': 'application/json' } }
  const response = await fetch(`v1/${path}`, { method, ...json, ...(signal && { signal }) }).catch((error: unknown) => {
    if (signal?.aborted === true) throw error
    throw new Failure(0, {
      message: 'the node is not responding',
      hint: 'check that it is running, or start it with `swarm start`'
    })
  })
  if (!response.ok) throw await failureOf(response)
  return (await response.json()) as T
}

export async function failureOf(response: Response): Promise<Failure> {
  const text = await response.text()
  if (response.status === 401)
    return new Failure(401, {
      message: 'this dashboard session has expired',
      hint: 'run `swarm dashboard` to open a new one'
    })
  try {
    return new Failure(response.status, JSON.parse(text) as ErrorBody)
  } catch {
    return new Failure(response.status, { message: text.trim(), hint: '' })
  }
}

/** `data` stays while the node does not answer. */
export interface Live<T> {
  data?: T
  failure?: Failure
}

/**
 * An answer that is kept up to date while somebody looks at the page. Without a path, nothing is asked.
 * @param search the body of a search, which the API takes as a POST
 */
export function useLive<T>(path: string | undefined, everyMs: number, search?: unknown): Live<T> {
  const [live, setLive] = useState<Live<T> & { path?: string }>({})
  const sought = JSON.stringify(search)
  useEffect(() => {
    if (path === undefined) return undefined
    const ended = new AbortController()
    const { signal } = ended
    let timer: ReturnType<typeof setTimeout> | undefined
    const update = async (): Promise<void> => {
      clearTimeout(timer)
      if (document.hidden) return
      try {
        const data = await read<T>(search === undefined ? 'GET' : 'POST', path, search, signal)
        if (!signal.aborted) setLive({ data, path })
      } catch (error) {
        if (!signal.aborted) setLive((before) => ({ ...before, failure: error as Failure }))
      }
      clearTimeout(timer)
      if (!signal.aborted) timer = setTimeout(() => void update(), everyMs)
    }
    const again = (): void => void update()
    void update()
    changes.addEventListener('change', again, { signal })
    document.addEventListener('visibilitychange', again, { signal })
    return () => {
      ended.abort()
      clearTimeout(timer)
    }
  }, [path, everyMs, sought])
  // Of the job that was looked at before, nothing is shown.
  return live.path === path || live.path === undefined ? live : {}
}
