/** The log of a job as it grows. Only the lines in sight are in the page. */
import type { JSX } from 'preact'
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks'
import type { JobView } from '../../../jobs/job.ts'
import { plain } from '../../format/text.ts'
import { count } from '../../format/units.ts'
import { labelLine } from '../../job-text/labels.ts'
import { Card, Empty } from '../parts/layout.tsx'
import { LogLines } from './log-lines.ts'

const EVERY_MS = 1000
const LINE_PX = 20
/** Lines above and below those in sight. */
const MARGIN = 20
/** Browsers limit how high a page can be. */
const MOST_LINES = 1_000_000
/** Reading and searching give way to others after this time. */
const SLICE_MS = 10

export function Log({ view }: { view: JobView }): JSX.Element | null {
  const { lines, error } = useLog(view)
  const [text, setText] = useState('')
  const found = useSearch(lines.current, lines.version, text)
  if (view.startedAt === undefined && lines.current.count === 0) return null
  const rows = text === '' ? lines.current.count : found.length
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
          textOf={(row) => labelled(lines.current.line(text === '' ? row : (found[row] ?? 0)), view)}
        />
      )}
    </Card>
  )
}

/** With the name of the provider in front, if there are several. */
function labelled(line: string, { members }: JobView): string {
  if (members.length < 2) return line
  const { provider, text } = labelLine(line, members)
  const width = Math.max(...members.map(({ name }) => name.length))
  return `${provider.padEnd(width)}  ${text}`
}

/** Reads the log, and what is new of it every second. `version` changes with it. */
function useLog({ job, phase }: JobView): { lines: { current: LogLines; version: number }; error: string } {
  const lines = useRef(new LogLines())
  const offset = useRef(0)
  const decoder = useRef(new TextDecoder())
  const [version, setVersion] = useState(0)
  const [error, setError] = useState('')
  const isOver = phase === 'ended'
  useEffect(() => {
    const ended = new AbortController()
    let timer: ReturnType<typeof setTimeout> | undefined
    const read = async (): Promise<void> => {
      if (!document.hidden) {
        const response = await fetch(`v1/jobs/${job}/logs?offset=${offset.current}`, { signal: ended.signal })
        if (!response.ok) setError(((await response.json()) as { message: string }).message)
        const reader = response.ok ? response.body?.getReader() : undefined
        let since = performance.now()
        for (let part = await reader?.read(); part?.value !== undefined; part = await reader?.read()) {
          offset.current += part.value.length
          lines.current.add(decoder.current.decode(part.value, { stream: true }))
          if (performance.now() - since < SLICE_MS) continue
          setVersion(offset.current)
          await yieldToEventLoop()
          since = performance.now()
        }
        setVersion(offset.current)
      }
      if (!isOver) timer = setTimeout(() => void read().catch(() => {}), EVERY_MS)
    }
    void read().catch(() => {})
    return () => {
      ended.abort()
      clearTimeout(timer)
    }
  }, [job, isOver])
  return { lines: { current: lines.current, version }, error }
}

async function yieldToEventLoop(): Promise<void> {
  await new Promise((resolve) => setTimeout(resolve))
}

/** The numbers of the lines that have this text. */
function useSearch(log: LogLines, version: number, text: string): readonly number[] {
  const [found, setFound] = useState<readonly number[]>([])
  useEffect(() => {
    let isOver = false
    const search = async (): Promise<void> => {
      const all: number[] = []
      let since = performance.now()
      for (const some of log.find(text)) {
        for (const number of some) all.push(number)
        if (performance.now() - since < SLICE_MS) continue
        await yieldToEventLoop()
        if (isOver) return
        since = performance.now()
      }
      if (!isOver) setFound(all)
    }
    if (text !== '') void search()
    return () => {
      isOver = true
    }
  }, [text, version])
  return found
}

function Lines({ rows, textOf }: { rows: number; textOf: (row: number) => string }): JSX.Element {
  const box = useRef<HTMLDivElement>(null)
  const [top, setTop] = useState(0)
  const isAtEnd = useRef(true)
  const hidden = Math.max(0, rows - MOST_LINES)
  const shown = rows - hidden
  useLayoutEffect(() => {
    if (isAtEnd.current && box.current !== null) box.current.scrollTop = box.current.scrollHeight
  }, [shown])
  const onScroll = ({ currentTarget }: { currentTarget: HTMLDivElement }): void => {
    const { scrollTop, scrollHeight, clientHeight } = currentTarget
    isAtEnd.current = scrollTop + clientHeight > scrollHeight - 2 * LINE_PX
    setTop(scrollTop)
  }
  const height = box.current?.clientHeight ?? 400
  const first = Math.max(0, Math.floor(top / LINE_PX) - MARGIN)
  const last = Math.min(shown, Math.ceil((top + height) / LINE_PX) + MARGIN)
  return (
    <div class="log" ref={box} onScroll={onScroll} role="region" aria-label="Log lines" tabIndex={0}>
      <div style={{ height: `${shown * LINE_PX}px` }}>
        <pre style={{ transform: `translateY(${first * LINE_PX}px)` }}>
          {Array.from({ length: Math.max(0, last - first) }, (_, at) => `${plain(textOf(hidden + first + at))}\n`).join(
            ''
          )}
        </pre>
      </div>
    </div>
  )
}
