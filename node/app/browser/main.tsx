/** The page: its frame, and the view that the address names. */
import { type JSX, render } from 'preact'
import { useEffect, useState } from 'preact/hooks'
import type { NodeStatus } from '../../jobs/node.ts'
import { useLive } from './api.tsx'
import { Data } from './data/data.tsx'
import { Home } from './home/home.tsx'
import { Jobs } from './jobs/jobs.tsx'
import { Machines } from './machines/machines.tsx'
import { Network } from './network/network.tsx'
import { Failed, ONLY_LOOKS, Theirs } from './parts/layout.tsx'
import { Run } from './run/run.tsx'
import { Services } from './services/services.tsx'
import { Studies } from './studies/studies.tsx'

interface View {
  path: string
  title: string
  /** Phones and other machines do not have it. */
  isOnlyHere?: boolean
  /** An outline of 24 by 24. */
  icon: string
  show: (props: { status: NodeStatus; rest: string }) => JSX.Element
}

const VIEWS: readonly [View, ...View[]] = [
  { path: '', title: 'Home', icon: 'M4 11l8-7 8 7v9h-5v-6H9v6H4z', show: Home },
  { path: 'jobs', title: 'Jobs', icon: 'M4 6h16M4 12h16M4 18h10', show: Jobs },
  { path: 'run', title: 'Run', icon: 'M7 4l12 8-12 8z', show: Run, isOnlyHere: true },
  { path: 'studies', title: 'Studies', icon: 'M4 20V4M4 20h16M8 15l4-5 3 3 5-7', show: Studies },
  { path: 'services', title: 'Services', icon: 'M4 5h16v11H9l-5 4z', show: Services },
  { path: 'data', title: 'Data', icon: 'M4 6h6l2 2h8v11H4z', show: Data },
  { path: 'machines', title: 'Machines', icon: 'M4 5h16v6H4zM4 13h16v6H4zM7.5 8h.01M7.5 16h.01', show: Machines },
  {
    path: 'network',
    title: 'Network',
    icon: 'M12 3.5a2 2 0 100 4 2 2 0 000-4zM5.5 15.5a2 2 0 100 4 2 2 0 000-4zM18.5 15.5a2 2 0 100 4 2 2 0 000-4zM11 7.3l-4.6 8.4M13 7.3l4.6 8.4M7.5 17.5h9',
    show: Network
  }
]

/** Behind the `#` of the address, such as `jobs/j-00112233445566aa`. */
function usePlace(): string {
  const read = (): string => location.hash.replace(/^#\/?/, '')
  const [place, setPlace] = useState(read)
  useEffect(() => {
    const onChange = (): void => {
      setPlace(read())
      scrollTo(0, 0)
    }
    addEventListener('hashchange', onChange)
    return () => removeEventListener('hashchange', onChange)
  }, [])
  return place
}

function Page(): JSX.Element {
  const place = usePlace()
  const { data: status, failure } = useLive<NodeStatus>('status', 3000)
  const [name = '', ...rest] = place.split('/')
  const view = VIEWS.find(({ path }) => path === name) ?? VIEWS[0]
  const Shown = view.show
  useEffect(() => {
    document.title = `${view.title} · ${status?.name ?? 'Swarm'}`
  }, [view, status?.name])
  return (
    <>
      <nav aria-label="Views">
        <a
          class="skip"
          href="#main"
          onClick={(event) => (event.preventDefault(), document.querySelector('main')?.focus())}
        >
          Skip to content
        </a>
        <strong>
          <img src="icon.svg" alt="" width="24" height="24" /> Swarm
        </strong>
        {VIEWS.filter(({ isOnlyHere }) => !ONLY_LOOKS || isOnlyHere !== true).map(({ path, title, icon }) => (
          <a href={`#/${path}`} aria-current={path === view.path ? 'page' : undefined}>
            <svg viewBox="0 0 24 24" aria-hidden="true">
              <path d={icon} />
            </svg>
            {title}
          </a>
        ))}
        {status !== undefined && (
          <small>
            <Theirs>{status.name}</Theirs>
            <br />
            network <Theirs>{status.network}</Theirs>
          </small>
        )}
      </nav>
      <main tabIndex={-1}>
        <Failed failure={failure} />
        {status !== undefined && <Shown status={status} rest={rest.join('/')} />}
      </main>
    </>
  )
}

render(<Page />, document.body)
