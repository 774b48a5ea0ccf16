/** Frames for what the page shows. */
import type { ComponentChildren, JSX } from 'preact'
import type { Failure } from '../api.tsx'

export function Card(props: {
  title: string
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
      {props.children}
    </section>
  )
}

/** What others chose, such as a name. It cannot turn the direction of the text around it. */
export function Theirs({ children }: { children: string }): JSX.Element {
  return <bdi>{children}</bdi>
}

/** How states look. All others are at rest. */
const LOOKS: Readonly<Record<string, string>> = {
  running: 'good',
  completed: 'good',
  ready: 'good',
  starting: 'warn',
  interrupted: 'warn',
  failed: 'bad'
}

/** The state of a map, a study or a service. */
export function State({ of }: { of: string }): JSX.Element {
  return <span class={`state ${LOOKS[of] ?? 'rest'}`}>{of}</span>
}

/** What there is to know, by its name. */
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

export function Failed({ failure }: { failure: Failure | undefined }): JSX.Element | null {
  if (failure === undefined) return null
  return (
    <p class="notice bad" role="alert">
      {failure.message}
      {failure.hint !== '' && <small>{failure.hint}</small>}
    </p>
  )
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

/** The numbers behind a chart, for those who cannot see it or want to copy them. */
export function Numbers(props: {
  of: string
  heads: string[]
  rows: () => Array<Array<string | number>>
}): JSX.Element {
  return (
    <details class="numbers">
      <summary>
        Data<span class="unseen"> for {props.of}</span>
      </summary>
      <Table heads={props.heads} rows={props.rows()} label={props.of} />
    </details>
  )
}

/** Without rows there is none. */
export function Table(props: { heads: string[]; rows: ComponentChildren[][]; label: string }): JSX.Element | null {
  if (props.rows.length === 0) return null
  return (
    // A region that scrolls has to be reached by keyboard.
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
            <tr>
              {row.map((cell, at) => (
                <td data-head={props.heads[at]}>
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

/** Whether this is a phone or another machine, which may look, pause and stop. */
export const ONLY_LOOKS = document.documentElement.hasAttribute('data-only-looks')

/** What only the page on the machine itself may do. */
export function OnlyHere({ children }: { children: ComponentChildren }): JSX.Element | null {
  return ONLY_LOOKS ? null : <>{children}</>
}
