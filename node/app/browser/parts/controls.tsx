/** Buttons, dialogs and form fields. Buttons and dialogs display the error if their action fails. */
import { type ComponentChildren, createPortal, type JSX } from 'preact'
import { useEffect, useId, useRef, useState } from 'preact/hooks'
import { apiRequest, type Failure } from '../api.tsx'
import { ErrorNotice } from './layout.tsx'

/** Runs one async action at a time, and keeps its error. */
export function useAsyncAction(): {
  busy: boolean
  failure?: Failure | undefined
  run: (action: () => Promise<unknown>) => void
} {
  const [state, setState] = useState<{ busy: boolean; failure?: Failure }>({ busy: false })
  const run = (action: () => Promise<unknown>): void => {
    if (state.busy) return
    setState({ busy: true })
    action().then(
      () => setState({ busy: false }),
      (error: unknown) => setState({ busy: false, failure: error as Failure })
    )
  }
  return { ...state, run }
}

type ButtonVariant = 'main' | 'plain' | 'bad'

/** Return this from a dialog's `onConfirm` to keep the dialog open. */
export const KEEP_DIALOG_OPEN = Symbol('stays')

export function Button(props: {
  look?: ButtonVariant
  /** Names the button's target for screen readers, to which five "Stop" buttons would otherwise sound the same. */
  of?: string
  disabled?: boolean
  onClick: () => Promise<unknown> | void
  children: ComponentChildren
}): JSX.Element {
  const { busy, failure, run } = useAsyncAction()
  return (
    <>
      <button
        type="button"
        class={props.look ?? 'plain'}
        disabled={busy || props.disabled === true}
        onClick={() => run(async () => await props.onClick())}
      >
        {props.children}
        {props.of !== undefined && <span class="unseen"> {props.of}</span>}
      </button>
      <ErrorNotice failure={failure} />
    </>
  )
}

interface DialogButtonProps {
  /** The button's label. */
  button: string
  look?: ButtonVariant
  /** Names the button's target for screen readers. */
  of?: string
  title: string
  /** The confirm button's label. Defaults to `button`. */
  confirm?: string
  confirmLook?: ButtonVariant
  /** A wider dialog, for images and tables. */
  isWide?: boolean
  /** If omitted, the dialog has only a Close button. */
  onConfirm?: ((form: FormData) => Promise<unknown>) | undefined
  onClose?: () => void
  children?: ComponentChildren
}

/** A button that opens a modal dialog with a question or a form. */
export function DialogButton(props: DialogButtonProps): JSX.Element {
  const [isOpen, setOpen] = useState(false)
  const onClose = (): void => {
    setOpen(false)
    props.onClose?.()
  }
  return (
    <>
      <button type="button" class={props.look ?? 'plain'} onClick={() => setOpen(true)}>
        {props.button}
        {props.of !== undefined && <span class="unseen"> {props.of}</span>}
      </button>
      {/* Inside a row, the dialog would stop being modal when the list is sorted again and the row moves. */}
      {isOpen && createPortal(<Dialog {...props} onClose={onClose} />, document.body)}
    </>
  )
}

/** Exists only while it is open, so it starts without the error of an earlier attempt. */
function Dialog(props: DialogButtonProps): JSX.Element {
  const dialog = useRef<HTMLDialogElement>(null)
  const { busy, failure, run } = useAsyncAction()
  const titleId = useId()
  useEffect(() => dialog.current?.showModal(), [])
  const close = (): void => dialog.current?.close()
  const onSubmit = (event: SubmitEvent): void => {
    event.preventDefault()
    const form = new FormData(event.currentTarget as HTMLFormElement)
    run(async () => {
      if ((await props.onConfirm?.(form)) !== KEEP_DIALOG_OPEN) close()
    })
  }
  return (
    <dialog ref={dialog} class={props.isWide === true ? 'wide' : ''} aria-labelledby={titleId} onClose={props.onClose}>
      <form onSubmit={onSubmit}>
        <h2 id={titleId}>{props.title}</h2>
        {props.children}
        <ErrorNotice failure={failure} />
        <div class="actions">
          <button type="button" class="plain" onClick={close}>
            {props.onConfirm === undefined ? 'Close' : 'Cancel'}
          </button>
          {props.onConfirm !== undefined && (
            <button type="submit" class={props.confirmLook ?? 'main'} disabled={busy}>
              {props.confirm ?? props.button}
            </button>
          )}
        </div>
      </form>
    </dialog>
  )
}

interface ConfirmProps extends DialogButtonProps {
  request: Readonly<Parameters<typeof apiRequest>>
}

/** A button that sends one API request after a confirmation dialog. The dialog closes if that request changes. */
export function ConfirmButton({ request, children, ...dialogProps }: ConfirmProps): JSX.Element {
  return (
    <DialogButton
      key={JSON.stringify(request)}
      confirmLook="bad"
      {...dialogProps}
      onConfirm={async () => await apiRequest(...request)}
    >
      <p>{children}</p>
    </DialogButton>
  )
}

export interface FieldProps extends Partial<Record<'name' | 'min' | 'max' | 'step', string>> {
  type?: 'text' | 'number'
  required?: boolean
  label: string
  hint?: string
  /** The initial value. */
  value?: string
  onInput?: (value: string) => void
}

export function Field({ label, hint, type = 'text', value = '', onInput, ...input }: FieldProps): JSX.Element {
  const id = useId()
  return (
    <p class="field">
      <label for={id}>{label}</label>
      <input
        {...input}
        id={id}
        // Preact types each input type separately, so a union needs a cast.
        type={type as 'text'}
        defaultValue={value}
        autocomplete="off"
        spellcheck={false}
        onInput={({ currentTarget }) => onInput?.(currentTarget.value)}
        aria-describedby={hint === undefined ? undefined : `${id}-hint`}
      />
      {hint !== undefined && (
        <span class="muted" id={`${id}-hint`}>
          {hint}
        </span>
      )}
    </p>
  )
}

/** Returns the trimmed value of a form field. */
export function formText(form: FormData, name: string): string {
  const value = form.get(name)
  return typeof value === 'string' ? value.trim() : ''
}

/** Collects `swarm run` flags from the non-empty form fields with these names. */
export function formFlags(form: FormData, names: readonly string[]): Record<string, string> {
  return Object.fromEntries(names.map((name) => [name, formText(form, name)]).filter(([, value]) => value !== ''))
}
