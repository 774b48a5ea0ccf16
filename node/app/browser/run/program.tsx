/** A form that uploads a program from the browser and submits it as a job. */
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import { DEFAULT_TERM_MS } from '../../../../protocol/limits.ts'
import { formatDuration, HOUR_MS } from '../../../core/text/duration.ts'
import { someNames } from '../../../core/text/some-names.ts'
import type { Forecast } from '../../../jobs/job.ts'
import { expectedTime } from '../../format/running-time.ts'
import { capitalised } from '../../format/text.ts'
import { count } from '../../format/units.ts'
import { commandWords } from '../../submit/command-words.ts'
import { useLive } from '../api.tsx'
import { QUEUE_TIME, submitAndShow } from '../jobs/job-api.ts'
import type { HardwareKind } from '../network/kinds.ts'
import { Field, formFlags, formText, useAsyncAction } from '../parts/controls.tsx'
import { Card, Empty, ErrorNotice } from '../parts/layout.tsx'
import { chooseFiles, type DroppedFile, type Listing, type UploadSelection } from './choose.ts'
import { formMs, gpuFlags, GpuSelect, HoursField, selectedKind, TimeLimitField, timeLimitFlag } from './machines.tsx'
import { PrivacyFields, privacyOptionsOf } from './privacy.tsx'
import { LiveQuote, useDebounced, useQuote } from './quote.tsx'
import { listDropped, upload } from './upload.ts'

const FORECAST_POLL_MS = 60_000
const MAX_SHOWN_NAMES = 8
/** Estimates are often too low, so the time limit that follows from one is this much longer. */
const ESTIMATE_MARGIN = 1.5

/** What the user has dropped or picked. */
interface Source {
  /** Dropped files are listed anew each time. Picked files stay those that were picked. */
  list: () => Promise<Listing>
  hidesEmptyFolders?: boolean
}

interface Chosen extends Source, UploadSelection {}

export function Program({ kinds }: { kinds: readonly HardwareKind[] }): JSX.Element {
  const [chosen, setChosen] = useState<Chosen>()
  const { failure, run } = useAsyncAction()
  const choose = (source: Source): void =>
    run(async () => {
      // If this choice fails, the earlier one must not run in its place.
      const selection = await source
        .list()
        .then(chooseFiles)
        .catch((error: unknown) => {
          setChosen(undefined)
          throw error
        })
      setChosen({ ...source, ...selection })
    })
  const onDrop = (event: DragEvent): void => {
    event.preventDefault()
    const entries = [...(event.dataTransfer?.items ?? [])].flatMap((item) => item.webkitGetAsEntry() ?? [])
    choose({ list: async () => await listDropped(entries) })
  }
  return (
    <Card title="Your program">
      <div class="drop" onDragOver={(event) => event.preventDefault()} onDrop={onDrop}>
        <p>Drop a directory or file here, or choose one:</p>
        <div class="actions">
          <FilePicker name="Directory" isFolder onChoose={choose} />
          <FilePicker name="File" onChoose={choose} />
        </div>
        {chosen !== undefined && <ChosenText chosen={chosen} />}
      </div>
      <ErrorNotice failure={failure} />
      {chosen?.files.length === 0 && <Empty>There are no files to upload.</Empty>}
      {chosen !== undefined && chosen.files.length > 0 && <ProgramForm kinds={kinds} chosen={chosen} />}
    </Card>
  )
}

function ChosenText({ chosen }: { chosen: Chosen }): JSX.Element {
  const { files, ignored, credentials, hidesEmptyFolders = false } = chosen
  return (
    <>
      <p>
        <strong>{count(files.length, 'file')}</strong>
      </p>
      {ignored.length > 0 && <p class="muted">Ignored, and not uploaded: {someNames(ignored, MAX_SHOWN_NAMES)}</p>}
      {credentials.length > 0 && (
        <p class="muted">Excluded because they may contain secrets: {credentials.join(', ')}</p>
      )}
      {hidesEmptyFolders && (
        <p class="notice warn">
          Your browser hides empty directories, and files that you add from now on. To upload them too, drop the
          directory here.
        </p>
      )}
      <p class="muted">
        A browser cannot see permissions, links or your shell's variables. Binaries, files that start with{' '}
        <code>#!</code> and the command's program become executable. For an exact copy, use <code>swarm run</code>.
      </p>
    </>
  )
}

function ProgramForm({ kinds, chosen }: { kinds: readonly HardwareKind[]; chosen: Chosen }): JSX.Element {
  const { busy, failure, run } = useAsyncAction()
  const [uploadedCount, setUploadedCount] = useState(0)
  const [form, setForm] = useState(() => new FormData())
  const [typedCommand, setTypedCommand] = useState<string>()
  const [submitted, setSubmitted] = useState<Chosen>()
  const defaultCommand = guessCommand(chosen.files)
  const commandLine = typedCommand ?? defaultCommand
  const estimateMs = formMs(form, 'duration')
  const quotedFlags = {
    ...gpuFlags(form, kinds),
    ...formFlags(form, ['nodes']),
    ...timeLimitFlag(form, timeLimitFor(estimateMs))
  }
  const quote = useQuote({ ...quotedFlags, ...formFlags(form, ['only']) })
  const argv = parseCommand(useDebounced(commandLine))
  const { data: forecast } = useLive<Forecast>(argv && 'jobs/forecast', FORECAST_POLL_MS, {
    command: argv,
    nodes: Math.max(1, Number(formText(form, 'nodes'))),
    bytes: chosen.files.reduce((sum, { file }) => sum + file.size, 0),
    gpu: selectedKind(form, kinds)?.model
  })
  const onSubmit = (event: SubmitEvent): void => {
    event.preventDefault()
    setSubmitted(chosen)
    setUploadedCount(0)
    run(async () => {
      const command = commandWords(commandLine, 'command')
      const { files, emptyFolders } = await chooseFiles(await chosen.list())
      const id = await upload(files, { emptyFolders, program: command[0], onSent: setUploadedCount })
      const flags = { ...quotedFlags, duration: estimateMs && formatDuration(estimateMs), wait: QUEUE_TIME }
      const request = { command, flags, prices: quote.data?.prices, keep: true, ...privacyOptionsOf(form) }
      await submitAndShow(`uploads/${id}/run`, request)
    })
  }
  return (
    <form class="run" onSubmit={onSubmit} onInput={({ currentTarget }) => setForm(new FormData(currentTarget))}>
      <Field name="command" label="Command" value={defaultCommand} onInput={setTypedCommand} required />
      <GpuSelect kinds={kinds} />
      <Field name="nodes" label="Machines" type="number" min="1" max="256" value="1" />
      <HoursField name="duration" label="Estimated duration in hours (optional)" />
      <TimeLimitField />
      <PrivacyFields />
      <p>
        {forecast !== undefined && estimateMs === undefined && <>{capitalised(expectedTime(forecast))}. </>}
        If the machines are busy, it waits in their queue for up to {QUEUE_TIME}.
      </p>
      <LiveQuote of={quote} billing="You pay until the job ends." expectedMs={estimateMs ?? forecast?.run?.ms} />
      <button type="submit" class="main" disabled={busy || quote.data === undefined}>
        {busy ? `Uploading ${uploadedCount} of ${chosen.files.length} …` : 'Run'}
      </button>
      {submitted === chosen && <ErrorNotice failure={failure} />}
    </form>
  )
}

/** Undefined if the default limit is enough. */
function timeLimitFor(estimateMs = 0): number | undefined {
  const limitMs = Math.ceil((estimateMs * ESTIMATE_MARGIN) / HOUR_MS) * HOUR_MS
  return limitMs > DEFAULT_TERM_MS ? limitMs : undefined
}

function FilePicker(props: { name: string; isFolder?: boolean; onChoose: (source: Source) => void }): JSX.Element {
  const { name, isFolder = false, onChoose } = props
  return (
    <label class="button">
      {name}
      <input
        type="file"
        class="unseen"
        multiple
        {...(isFolder ? { webkitdirectory: true } : {})}
        onChange={({ currentTarget }) => {
          const files = [...(currentTarget.files ?? [])].map((file) => {
            // Strip the picked directory's name, with which every path starts.
            const path = file.webkitRelativePath.split('/').slice(1).join('/') || file.name
            return { path, file }
          })
          // Otherwise, picking the same files after an edit would not count as a change.
          currentTarget.value = ''
          onChoose({ list: async () => ({ files }), hidesEmptyFolders: isFolder })
        }}
      />
    </label>
  )
}

/** Guesses the command from the top-level Python files. */
function guessCommand(files: readonly DroppedFile[]): string {
  const scripts = files.map(({ path }) => path).filter((path) => path.endsWith('.py') && !path.includes('/'))
  const entryPoint = ['main.py', 'train.py', 'run.py'].find((name) => scripts.includes(name))
  return `python ${entryPoint ?? scripts[0] ?? 'main.py'}`
}

/** Splits the command into arguments. Returns undefined if it is invalid; the form shows the error on submit. */
function parseCommand(command: string): string[] | undefined {
  try {
    return commandWords(command, 'command')
  } catch {
    return undefined
  }
}
