/** A program from this browser on machines of others. */
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import { count } from '../../format/units.ts'
import { commandWords } from '../../submit/command-words.ts'
import { QUEUE_TIME, submitAndShow } from '../jobs/job-api.ts'
import { Field, flagsIn, textIn, useWork } from '../parts/controls.tsx'
import { Card, Empty, Failed } from '../parts/layout.tsx'
import { type Chosen, chooseFiles, type Dropped } from './choose.ts'
import { Finetune } from './finetune.tsx'
import { Gpus, Machines, useKinds } from './machines.tsx'
import { droppedFiles, upload } from './upload.ts'
import { PrivacyFields, privacyIn } from './privacy.tsx'

export function Run(): JSX.Element {
  const [chosen, setChosen] = useState<Chosen>()
  const [command, setCommand] = useState<string>()
  const [sent, setSent] = useState(0)
  const { busy, failure, run } = useWork()
  const take = (files: Promise<Dropped[]>): void => run(async () => setChosen(await chooseFiles(await files)))
  const onSubmit = (event: SubmitEvent): void => {
    event.preventDefault()
    const form = new FormData(event.currentTarget as HTMLFormElement)
    const flags = {
      ...flagsIn(form, ['gpus', 'nodes', 'duration']),
      wait: QUEUE_TIME,
      ...(form.has('acceptClaimed') ? { acceptClaimed: true } : {})
    }
    run(async () => {
      const command = commandWords(textIn(form, 'command'), 'command')
      const id = await upload(chosen?.files ?? [], setSent)
      await submitAndShow(`uploads/${id}/run`, { command, flags, keep: true, ...privacyIn(form) })
    })
  }
  const usual = commandFor(chosen?.files ?? [])
  return (
    <>
      <h1>Run a job</h1>
      <Card title="Your program">
        <div
          class="drop"
          onDragOver={(event) => event.preventDefault()}
          onDrop={(event) => {
            event.preventDefault()
            if (event.dataTransfer !== null) take(droppedFiles(event.dataTransfer.items))
          }}
        >
          <p>Drop a directory or file here, or choose one:</p>
          <div class="actions">
            <Choose name="Directory" isFolder onChoose={take} />
            <Choose name="File" onChoose={take} />
          </div>
          {chosen !== undefined && (
            <p>
              <strong>{count(chosen.files.length, 'file')}</strong>
              {chosen.leftOut > 0 && <span class="muted">, excluding {chosen.leftOut} that will not be uploaded</span>}
            </p>
          )}
          {chosen !== undefined && chosen.credentials.length > 0 && (
            <p class="muted">Excluded because they may contain secrets: {chosen.credentials.join(', ')}</p>
          )}
        </div>
        {chosen?.files.length === 0 && <Empty>There are no files to upload.</Empty>}
        {chosen !== undefined && chosen.files.length > 0 && (
          <form class="run" onSubmit={onSubmit}>
            <Field name="command" label="Command" value={usual} onInput={setCommand} required />
            <Machines command={command ?? usual} bytes={chosen.files.reduce((sum, { file }) => sum + file.size, 0)} />
            <PrivacyFields />
            <button type="submit" class="main" disabled={busy}>
              {busy ? `Uploading ${sent} of ${chosen.files.length} …` : 'Run'}
            </button>
          </form>
        )}
        <Failed failure={failure} />
      </Card>
      <Finetune />
      <Notebook />
    </>
  )
}

function Notebook(): JSX.Element {
  const { busy, failure, run } = useWork()
  const onSubmit = (event: SubmitEvent): void => {
    event.preventDefault()
    const form = new FormData(event.currentTarget as HTMLFormElement)
    run(async () => await submitAndShow('notebooks', { gpus: textIn(form, 'gpus'), ...privacyIn(form) }))
  }
  return (
    <Card title="Notebook" about="JupyterLab on a provider's machine. It stops after 30 minutes of inactivity.">
      <Failed failure={failure} />
      <form class="run" onSubmit={onSubmit}>
        <Gpus id="notebook-gpus" kinds={useKinds()} />
        <PrivacyFields />
        <button type="submit" class="main" disabled={busy}>
          Open a notebook
        </button>
      </form>
    </Card>
  )
}

function Choose(props: {
  name: string
  isFolder?: boolean
  onChoose: (files: Promise<Dropped[]>) => void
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
            // Paths begin with the name of the chosen folder.
            const path = file.webkitRelativePath.split('/').slice(1).join('/') || file.name
            return { path, file }
          })
          props.onChoose(Promise.resolve(files))
        }}
      />
    </label>
  )
}

/** What a person would most likely type. */
function commandFor(files: readonly Dropped[]): string {
  const programs = files.map(({ path }) => path).filter((path) => path.endsWith('.py') && !path.includes('/'))
  const usual = ['main.py', 'train.py', 'run.py'].find((name) => programs.includes(name))
  return `python ${usual ?? programs[0] ?? 'main.py'}`
}
