/** The Run view: uploads a program from the browser and submits it as a job. */
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import { count } from '../../format/units.ts'
import { commandWords } from '../../submit/command-words.ts'
import { QUEUE_TIME, submitAndShow } from '../jobs/job-api.ts'
import type { HardwareKind } from '../network/kinds.ts'
import { Field, formFlags, formText, useAsyncAction } from '../parts/controls.tsx'
import { Card, Empty, ErrorNotice } from '../parts/layout.tsx'
import { type UploadSelection, chooseFiles, type DroppedFile } from './choose.ts'
import { Finetune } from './finetune.tsx'
import { GpuSelect, HardwareFields, selectedHardware, useKinds } from './machines.tsx'
import { droppedFiles, upload } from './upload.ts'
import { PrivacyFields, privacyOptionsOf } from './privacy.tsx'

export function Run(): JSX.Element {
  const kinds = useKinds()
  const [selection, setSelection] = useState<UploadSelection>()
  const [command, setCommand] = useState<string>()
  const [uploadedCount, setUploadedCount] = useState(0)
  const { busy, failure, run } = useAsyncAction()
  const selectFiles = (files: Promise<DroppedFile[]>): void =>
    run(async () => setSelection(await chooseFiles(await files)))
  const onSubmit = (event: SubmitEvent): void => {
    event.preventDefault()
    const form = new FormData(event.currentTarget as HTMLFormElement)
    const hardware = selectedHardware(form, kinds)
    const flags = { ...hardware.flags, ...formFlags(form, ['nodes', 'duration']), wait: QUEUE_TIME }
    run(async () => {
      const command = commandWords(formText(form, 'command'), 'command')
      const id = await upload(selection?.files ?? [], setUploadedCount)
      const request = { command, flags, prices: hardware.prices, keep: true, ...privacyOptionsOf(form) }
      await submitAndShow(`uploads/${id}/run`, request)
    })
  }
  const defaultCommand = guessCommand(selection?.files ?? [])
  return (
    <>
      <h1>Run a job</h1>
      <Card title="Your program">
        <div
          class="drop"
          onDragOver={(event) => event.preventDefault()}
          onDrop={(event) => {
            event.preventDefault()
            if (event.dataTransfer !== null) selectFiles(droppedFiles(event.dataTransfer.items))
          }}
        >
          <p>Drop a directory or file here, or choose one:</p>
          <div class="actions">
            <FilePicker name="Directory" isFolder onChoose={selectFiles} />
            <FilePicker name="File" onChoose={selectFiles} />
          </div>
          {selection !== undefined && (
            <p>
              <strong>{count(selection.files.length, 'file')}</strong>
              {selection.leftOut > 0 && (
                <span class="muted">, excluding {selection.leftOut} that will not be uploaded</span>
              )}
            </p>
          )}
          {selection !== undefined && selection.credentials.length > 0 && (
            <p class="muted">Excluded because they may contain secrets: {selection.credentials.join(', ')}</p>
          )}
        </div>
        {selection?.files.length === 0 && <Empty>There are no files to upload.</Empty>}
        {selection !== undefined && selection.files.length > 0 && (
          <form class="run" onSubmit={onSubmit}>
            <Field name="command" label="Command" value={defaultCommand} onInput={setCommand} required />
            <HardwareFields
              kinds={kinds}
              command={command ?? defaultCommand}
              bytes={selection.files.reduce((sum, { file }) => sum + file.size, 0)}
            />
            <PrivacyFields />
            <button type="submit" class="main" disabled={busy}>
              {busy ? `Uploading ${uploadedCount} of ${selection.files.length} …` : 'Run'}
            </button>
          </form>
        )}
        <ErrorNotice failure={failure} />
      </Card>
      <Finetune />
      <Notebook kinds={kinds} />
    </>
  )
}

function Notebook({ kinds }: { kinds: readonly HardwareKind[] }): JSX.Element {
  const { busy, failure, run } = useAsyncAction()
  const onSubmit = (event: SubmitEvent): void => {
    event.preventDefault()
    const form = new FormData(event.currentTarget as HTMLFormElement)
    const { flags, prices } = selectedHardware(form, kinds)
    run(async () => await submitAndShow('notebooks', { ...flags, prices, ...privacyOptionsOf(form) }))
  }
  return (
    <Card title="Notebook" about="JupyterLab on a provider's machine. It stops after 30 minutes of inactivity.">
      <ErrorNotice failure={failure} />
      <form class="run" onSubmit={onSubmit}>
        <GpuSelect id="notebook-gpus" kinds={kinds} />
        <PrivacyFields />
        <button type="submit" class="main" disabled={busy}>
          Open a notebook
        </button>
      </form>
    </Card>
  )
}

function FilePicker(props: {
  name: string
  isFolder?: boolean
  onChoose: (files: Promise<DroppedFile[]>) => void
}): JSX.Element {
  return (
    <label class="button">
      {props.name}
      <input
        type="file"
        class="unseen"
        multiple
        {...(props.isFolder === true ? { webkitdirectory: true } : {})}
        onChange={({ currentTarget }) => {
          const files = [...(currentTarget.files ?? [])].map((file) => {
            // Strip the picked directory's name, with which every path starts.
            const path = file.webkitRelativePath.split('/').slice(1).join('/') || file.name
            return { path, file }
          })
          props.onChoose(Promise.resolve(files))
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
