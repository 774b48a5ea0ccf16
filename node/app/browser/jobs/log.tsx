/** A job's live log, as a virtualized list: only the visible lines are in the DOM. */
import type { JSX } from 'preact'
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks'
import type { JobView } from '../../../jobs/job.ts'
import { plain } from '../../format/text.ts'
import { count } from '../../format/units.ts'
import { labelLine } from '../../job-text/labels.ts'
import { apiFetch, Failure } from '../api.tsx'
import { Card, Empty } from '../parts/layout.tsx'
import { LogLines } from './log-lines.ts'
import { LogCursor } from '../../../core/text/log-gap.ts'

const POLL_INTERVAL_MS = 1000
const LINE_PX = 20
/** Extra lines rendered above and below the viewport. */
const OVERSCAN_LINES = 20
/** Browsers limit the height of an element. */
const MAX_LINES = 1_000_000
/** Reading and searching yield to the event loop after this long. */
const TIME_SLICE_MS = 10

export function Log({ view }: { view: JobView }): JSX.Element | null {
  const { lines, error } = useLog(view)
  const [text, setText] = useState('')
  const matchingLines = useSearch(lines.current, lines.version, text)
  if (view.startedAt === undefined && lines.current.count === 0) return null
  const rows = text === '' ? lines.current.count : matchingLines.length
  return (
    <Card
      title="Log"
      about={text === '' ? count(rows, 'line') : `${count(rows, 'line')} of ${lines.current.count}`}
      action={
        <>
          <label>
            <span class="unseen">Search the log</span>
            <input type="search" placeholder="Search" onInput={({ currentTarget }) => setText(currentTarget.value)} />
          </label>
          <a class="button" href={`v1/jobs/${view.job}/logs`} download={`${view.name}.log`}>
            Download<span class="unseen"> the log</span>
          </a>
        </>
      }
    >
      {error !== '' && <Empty>{error}</Empty>}
      {rows === 0 && error === '' ? (
        <Empty>{text === '' ? 'No output yet.' : 'No matching lines.'}</Empty>
      ) : (
        <Lines
          rows={rows}
          textOf={(row) => withProviderLabel(lines.current.line(text === '' ? row : (matchingLines[row] ?? 0)), view)}
        />
      )}
    </Card>
  )
}

/** Prefixes the line with its provider's name, if the job has several providers. */
function withProviderLabel(line: string, { members }: JobView): string {
  if (members.length < 2) return line
  const { provider, text } = labelLine(line, members)
  const width = Math.max(...members.map(({ name }) => name.length))
  return `${provider.padEnd(width)}  ${text}`
}

/** Fetches the log, then polls for new output every second. `version` changes whenever the log grows. */
function useLog({ job, phase }: JobView): { lines: { current: LogLines; version: number }; error: string } {
  const lines = useRef(new LogLines())
  const cursor = useRef(new LogCursor())
  const decoder = useRef(new TextDecoder())
  const [version, setVersion] = useState(0)
  const [error, setError] = useState('')
  const hasEnded = phase === 'ended'
  useEffect(() => {
    const controller = new AbortController()
    const { signal } = controller
    let timer: ReturnType<typeof setTimeout> | undefined
    const read = async (): Promise<void> => {
      const response = await apiFetch(`v1/jobs/${job}/logs?offset=${cursor.current.offset}`, { signal })
      setError('')
      const reader = response.body?.getReader()
      let sliceStart = performance.now()
      for (let part = await reader?.read(); part?.value !== undefined; part = await reader?.read()) {
        cursor.current.advance(part.value)
        lines.current.add(decoder.current.decode(part.value, { stream: true }))
        if (performance.now() - sliceStart < TIME_SLICE_MS) continue
        setVersion(cursor.current.offset)
        await yieldToEventLoop()
        sliceStart = performance.now()
      }
    }
    const poll = async (): Promise<void> => {
      // An ended job's log is read until it is complete, or the node refuses it.
      let isDone = hasEnded && !document.hidden
      try {
        if (!document.hidden) await read()
      } catch (error) {
        if (!signal.aborted) setError((error as Error).message)
        isDone &&= error instanceof Failure && error.status >= 400 && error.status < 500
      }
      setVersion(cursor.current.offset)
      if (!isDone && !signal.aborted) timer = setTimeout(() => void poll(), POLL_INTERVAL_MS)
    }
    void poll()
    return () => {
      controller.abort()
      clearTimeout(timer)
    }
  }, [job, hasEnded])
  return { lines: { current: lines.current, version }, error }
}

async function yieldToEventLoop(): Promise<void> {
  await new Promise((resolve) => setTimeout(resolve))
}

/** Returns the numbers of the lines that contain `text`. */
function useSearch(log: LogLines, version: number, text: string): readonly number[] {
  const [matchingLines, setMatchingLines] = useState<readonly number[]>([])
  useEffect(() => {
    let isCancelled = false
    const search = async (): Promise<void> => {
      const matches: number[] = []
      let sliceStart = performance.now()
      for (const batch of log.find(text)) {
        for (const number of batch) matches.push(number)
        if (performance.now() - sliceStart < TIME_SLICE_MS) continue
        await yieldToEventLoop()
        if (isCancelled) return
        sliceStart = performance.now()
      }
      if (!isCancelled) setMatchingLines(matches)
    }
    if (text !== '') void search()
    return () => {
      isCancelled = true
    }
  }, [text, version])
  return matchingLines
}

function Lines({ rows, textOf }: { rows: number; textOf: (row: number) => string }): JSX.Element {
  const viewport = useRef<HTMLDivElement>(null)
  const [top, setTop] = useState(0)
  const isAtEnd = useRef(true)
  const droppedRows = Math.max(0, rows - MAX_LINES)
  const keptRows = rows - droppedRows
  useLayoutEffect(() => {
    if (isAtEnd.current && viewport.current !== null) viewport.current.scrollTop = viewport.current.scrollHeight
  }, [keptRows])
  const onScroll = ({ currentTarget }: { currentTarget: HTMLDivElement }): void => {
    const { scrollTop, scrollHeight, clientHeight } = currentTarget
    isAtEnd.current = scrollTop + clientHeight > scrollHeight - 2 * LINE_PX
    setTop(scrollTop)
  }
  const height = viewport.current?.clientHeight ?? 400
  const first = Math.max(0, Math.floor(top / LINE_PX) - OVERSCAN_LINES)
  const last = Math.min(keptRows, Math.ceil((top + height) / LINE_PX) + OVERSCAN_LINES)
  return (
    <div class="log" ref={viewport} onScroll={onScroll} role="region" aria-label="Log lines" tabIndex={0}>
      <div style={{ height: `${keptRows * LINE_PX}px` }}>
        <pre style={{ transform: `translateY(${first * LINE_PX}px)` }}>
          {Array.from(
            { length: Math.max(0, last - first) },
            (_, at) => `${plain(textOf(droppedRows + first + at))}\n`
          ).join('')}
        </pre>
      </div>
    </div>
  )
}
