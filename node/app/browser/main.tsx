/** The dashboard's entry point: navigation, and the view selected by the URL hash. */
import { type JSX, render } from 'preact'
import { useEffect, useState } from 'preact/hooks'
import type { NodeStatus } from '../../jobs/node.ts'
import type { PeopleView } from '../../jobs/people/people.ts'
import { useLive } from './api.tsx'
import { Data } from './data/data.tsx'
import { Home } from './home/home.tsx'
import { Jobs } from './jobs/jobs.tsx'
import { Machines } from './machines/machines.tsx'
import { Network } from './network/network.tsx'
import { Empty, ErrorBoundary, ErrorNotice, IS_REMOTE_VIEWER, UntrustedText } from './parts/layout.tsx'
import { Queue } from './queue/queue.tsx'
import { Run } from './run/run.tsx'
import { Services } from './services/services.tsx'
import { Studies } from './studies/studies.tsx'
import { ViewerContext } from './parts/viewer.ts'

const PEOPLE_POLL_MS = 5000

interface View {
  path: string
  title: string
  /** Hides the view from phones and other remote clients. */
  isLocalOnly?: boolean
  /** SVG path data for a 24×24 outline icon. */
  icon: string
  /** Its "rest" prop is the part of the route after the view's path. */
  component: (props: { status: NodeStatus; rest: string }) => JSX.Element
}

const VIEWS: readonly [View, ...View[]] = [
  { path: '', title: 'Home', icon: 'M4 11l8-7 8 7v9h-5v-6H9v6H4z', component: Home },
  { path: 'jobs', title: 'Jobs', icon: 'M4 6h16M4 12h16M4 18h10', component: Jobs },
  { path: 'queue', title: 'Queue', icon: 'M4 6h8M9 12h11M6 18h9', component: Queue },
  { path: 'run', title: 'Run', icon: 'M7 4l12 8-12 8z', component: Run, isLocalOnly: true },
  { path: 'studies', title: 'Studies', icon: 'M4 20V4M4 20h16M8 15l4-5 3 3 5-7', component: Studies },
  { path: 'services', title: 'Services', icon: 'M4 5h16v11H9l-5 4z', component: Services },
  { path: 'data', title: 'Data', icon: 'M4 6h6l2 2h8v11H4z', component: Data },
  { path: 'machines', title: 'Machines', icon: 'M4 5h16v6H4zM4 13h16v6H4zM7.5 8h.01M7.5 16h.01', component: Machines },
  {
    path: 'network',
    title: 'Network',
    icon: 'M12 3.5a2 2 0 100 4 2 2 0 000-4zM5.5 15.5a2 2 0 100 4 2 2 0 000-4zM18.5 15.5a2 2 0 100 4 2 2 0 000-4zM11 7.3l-4.6 8.4M13 7.3l4.6 8.4M7.5 17.5h9',
    component: Network
  }
]

/** Returns the route: the URL hash without its `#/`, such as `jobs/j-00112233445566aa`. */
function useRoute(): string {
  const readRoute = (): string => location.hash.replace(/^#\/?/, '')
  const [route, setRoute] = useState(readRoute)
  useEffect(() => {
    const onChange = (): void => {
      setRoute(readRoute())
      scrollTo(0, 0)
    }
    addEventListener('hashchange', onChange)
    return () => removeEventListener('hashchange', onChange)
  }, [])
  return route
}

function isAvailable({ isLocalOnly }: View): boolean {
  return !IS_REMOTE_VIEWER || isLocalOnly !== true
}

function NotAvailable(): JSX.Element {
  return (
    <>
      <h1>Not on this device</h1>
      <Empty>
        This device can view, pause and stop. To run something, open <code>swarm dashboard</code> on the node's own
        machine.
      </Empty>
    </>
  )
}

function Dashboard(): JSX.Element {
  const route = useRoute()
  const { data: status, failure } = useLive<NodeStatus>('status', 3000)
  const people = useLive<PeopleView>('people', PEOPLE_POLL_MS)
  const [name = '', ...rest] = route.split('/')
  const view = VIEWS.find(({ path }) => path === name) ?? VIEWS[0]
  const CurrentView = isAvailable(view) ? view.component : NotAvailable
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
        {VIEWS.filter(isAvailable).map(({ path, title, icon }) => (
          <a href={`#/${path}`} aria-current={path === view.path ? 'page' : undefined}>
            <svg viewBox="0 0 24 24" aria-hidden="true">
              <path d={icon} />
            </svg>
            {title}
          </a>
        ))}
        {status !== undefined && (
          <small>
            <UntrustedText>{status.name}</UntrustedText>
            <br />
            network <UntrustedText>{status.network}</UntrustedText>
          </small>
        )}
      </nav>
      <main tabIndex={-1}>
        <ErrorNotice failure={failure} />
        {status !== undefined && (
          <ViewerContext.Provider value={{ peer: status.peer, people }}>
            <ErrorBoundary key={route} of="this view">
              <CurrentView status={status} rest={rest.join('/')} />
            </ErrorBoundary>
          </ViewerContext.Provider>
        )}
      </main>
    </>
  )
}

render(<Dashboard />, document.body)
