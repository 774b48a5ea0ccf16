/** The dashboard's layout components. */
import type { ComponentChildren, JSX } from 'preact'
import { useErrorBoundary } from 'preact/hooks'
import { Failure } from '../api.tsx'

export function Card(props: {
  title: string
  /** A subtitle. */
  about?: ComponentChildren
  action?: ComponentChildren
  children: ComponentChildren
}): JSX.Element {
  return (
    <section class="card">
      <header>
        <h2>{props.title}</h2>
        {props.about !== undefined && <p class="muted">{props.about}</p>}
        {props.action !== undefined && <div class="actions">{props.action}</div>}
      </header>
      <ErrorBoundary of="this card">{props.children}</ErrorBoundary>
    </section>
  )
}

/**
 * Text chosen by someone else, such as a name. It is bidi-isolated, so it cannot change the direction of the
 * surrounding text.
 */
export function UntrustedText({ children }: { children: string }): JSX.Element {
  return <bdi>{children}</bdi>
}

/** The CSS class for each state. Other states get the neutral class `rest`. */
const STATE_CLASSES: Readonly<Record<string, string>> = {
  running: 'good',
  completed: 'good',
  ready: 'good',
  starting: 'warn',
  interrupted: 'warn',
  failed: 'bad'
}

/** The state of a workload. A map can be `completed` and still have failed. */
export function State({ of, hasFailed = false }: { of: string; hasFailed?: boolean }): JSX.Element {
  return <span class={`state ${hasFailed ? 'bad' : (STATE_CLASSES[of] ?? 'rest')}`}>{of}</span>
}

/** A list of labels and their values. */
export function Facts({ of }: { of: Readonly<Record<string, ComponentChildren>> }): JSX.Element {
  return (
    <dl class="terms about">
      {Object.entries(of).map(([name, fact]) => (
        <div>
          <dt>{name}</dt>
          <dd>{fact}</dd>
        </div>
      ))}
    </dl>
  )
}

export function ErrorNotice({ failure }: { failure: Failure | undefined }): JSX.Element | null {
  if (failure === undefined) return null
  return (
    <p class="notice bad" role="alert">
      {failure.message}
      {failure.hint !== '' && <small>{failure.hint}</small>}
    </p>
  )
}

/** Keeps a rendering error to its children. Uncaught, it would stop the whole page, also its navigation. */
export function ErrorBoundary({ of, children }: { of: string; children: ComponentChildren }): JSX.Element {
  const [error] = useErrorBoundary((cause: unknown) => reportError(cause)) as [unknown, () => void]
  if (error === undefined) return <>{children}</>
  const failure = new Failure(0, {
    message: `${of} could not be shown`,
    hint: "reload the page; if that does not help, report the error in the browser's console as a bug"
  })
  return <ErrorNotice failure={failure} />
}

/** A prominent number, with its name above and details below. */
export function Metric({ name, value, more }: { name: ComponentChildren; value: string; more: string }): JSX.Element {
  return (
    <p class="sum">
      <span class="muted">{name}</span>
      <strong>{value}</strong>
      <span class="muted">{more}</span>
    </p>
  )
}

export function Empty({ children }: { children: ComponentChildren }): JSX.Element {
  return <p class="empty">{children}</p>
}

/** A collapsible table of a chart's data, for screen readers and for copying. The `of` prop is the chart's name. */
export function ChartDataTable(props: {
  of: string
  heads: string[]
  rows: () => Array<Array<string | number>>
}): JSX.Element {
  return (
    <details class="numbers">
      <summary>
        Data<span class="unseen"> for {props.of}</span>
      </summary>
      <TextTable heads={props.heads} rows={props.rows()} label={props.of} />
    </details>
  )
}

/** A table of plain values. Its rows hold no state, so their position identifies them. */
export function TextTable({
  rows,
  ...props
}: {
  label: string
  heads: string[]
  rows: Array<Array<string | number>>
}): JSX.Element {
  return <Table {...props} rows={[...rows.entries()]} keyOf={([index]) => index} cells={([, row]) => row} />
}

interface TableProps<Row> {
  label: string
  heads: string[]
  rows: readonly Row[]
  /** Identifies a row, so that its focus and its open dialog stay with it when other rows come and go. */
  keyOf: (row: Row) => string | number
  cells: (row: Row) => ComponentChildren[]
}

/** Renders nothing if there are no rows. */
export function Table<Row>(props: TableProps<Row>): JSX.Element | null {
  if (props.rows.length === 0) return null
  return (
    // A scrollable region must be focusable by keyboard.
    <div class="scrolls" role="region" aria-label={props.label} tabIndex={0}>
      <table>
        <thead>
          <tr>
            {props.heads.map((head) => (
              <th scope="col">{head === '' ? <span class="unseen">Actions</span> : head}</th>
            ))}
          </tr>
        </thead>
        <tbody>
          {props.rows.map((row) => (
            <tr key={props.keyOf(row)}>
              {props.cells(row).map((cell, column) => (
                <td data-head={props.heads[column]}>
                  <div>{cell}</div>
                </td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  )
}

/** True on a phone or another remote client, which may only view, pause and stop. */
export const IS_REMOTE_VIEWER = document.documentElement.hasAttribute('data-only-looks')

/** Renders its children only in a dashboard opened on the node's own machine. */
export function LocalOnly({ children }: { children: ComponentChildren }): JSX.Element | null {
  return IS_REMOTE_VIEWER ? null : <>{children}</>
}
