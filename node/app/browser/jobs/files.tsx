/** A job's result files, with downloads and with previews of images, tables and text. */
import type { JSX } from 'preact'
import { useEffect, useState } from 'preact/hooks'
import { bytes, count } from '../../format/units.ts'
import { apiFetch, useLive } from '../api.tsx'
import { DialogButton, Button, useAsyncAction } from '../parts/controls.tsx'
import { Card, Empty, ErrorNotice, Table, TextTable, UntrustedText } from '../parts/layout.tsx'
import { tablePreview } from './table-preview.ts'

interface ResultDir {
  peer: string
  name: string
  folder: string
  /** A warning about this provider's results, or empty. */
  reason: string
  files: Array<{ path: string; sizeBytes: number }>
  /** Whether `files` is truncated. */
  isCut: boolean
}

const POLL_INTERVAL_MS = 60_000
const INITIAL_ROW_LIMIT = 100
/** A preview loads at most this much of a file. */
const PREVIEW_BYTES = 256 * 1024
const IMAGE_FILE = /\.(?:png|jpe?g|gif|webp|svg)$/i
const TABLE_FILE = /\.(?:csv|tsv)$/i

export function Files({ job }: { job: string }): JSX.Element {
  const { data, failure } = useLive<{ folders: ResultDir[] }>(`jobs/${job}/files`, POLL_INTERVAL_MS)
  const [rowLimit, setRowLimit] = useState(INITIAL_ROW_LIMIT)
  const folders = data?.folders ?? []
  const files = folders.flatMap(({ files, ...folder }) => files.map((file) => ({ ...file, folder })))
  return (
    <Card title="Files">
      <ErrorNotice failure={failure} />
      {folders.map(({ name, reason }) =>
        reason === '' ? null : (
          <p class="notice warn">
            <UntrustedText>{name}</UntrustedText>: {reason}
          </p>
        )
      )}
      {data !== undefined && files.length === 0 && folders.every(({ reason }) => reason === '') && (
        <Empty>
          {folders.some(({ folder }) => folder === '') ? (
            <>
              The result has not been downloaded. To get it, run <code>swarm job result {job}</code>
            </>
          ) : (
            'The result has no files.'
          )}
        </Empty>
      )}
      <Table
        label="Files"
        heads={['File', 'Provider', 'Size', '']}
        rows={files.slice(0, rowLimit)}
        keyOf={({ path, folder }) => `${folder.peer}/${path}`}
        cells={({ path, sizeBytes, folder: { peer, name } }) => {
          const fileUrl = `v1/jobs/${job}/file?${new URLSearchParams({ peer, path }).toString()}`
          return [
            <UntrustedText>{path}</UntrustedText>,
            <UntrustedText>{name}</UntrustedText>,
            bytes(sizeBytes),
            <div class="actions">
              <DialogButton button="View" of={path} title={path} isWide>
                <FilePreview path={path} address={fileUrl} isWhole={sizeBytes <= PREVIEW_BYTES} />
              </DialogButton>
              <a class="button" href={fileUrl} download={path.split('/').at(-1)}>
                Download<span class="unseen"> {path}</span>
              </a>
            </div>
          ]
        }}
      />
      {files.length > rowLimit && <Button onClick={() => setRowLimit(rowLimit * 5)}>More files</Button>}
      {folders.some(({ isCut }) => isCut) && <Empty>The result directory contains more files.</Empty>}
    </Card>
  )
}

interface PreviewProps {
  path: string
  address: string
  /** Whether the file is small enough to be loaded in full. */
  isWhole: boolean
}

function FilePreview(props: PreviewProps): JSX.Element {
  const { path, address: fileUrl } = props
  const [isBroken, setBroken] = useState(false)
  if (isBroken) return <Empty>This image could not be loaded. Open it again, or download it.</Empty>
  if (IMAGE_FILE.test(path)) return <img src={fileUrl} alt={path} onError={() => setBroken(true)} />
  return <TextPreview {...props} />
}

function TextPreview({ path, address: fileUrl, isWhole }: PreviewProps): JSX.Element {
  const [text, setText] = useState<string>()
  const { failure, run } = useAsyncAction()
  useEffect(() => {
    run(async () => setText(await (await apiFetch(`${fileUrl}&limit=${PREVIEW_BYTES}`)).text()))
  }, [fileUrl])
  if (failure !== undefined) return <ErrorNotice failure={failure} />
  if (text === undefined) return <p>…</p>
  if (text.includes('\0')) return <Empty>This is not a text file. Download it to open it.</Empty>
  const table = TABLE_FILE.test(path) ? tablePreview(text, /\.tsv$/i.test(path) ? '\t' : ',', isWhole) : undefined
  if (table === undefined)
    return (
      <>
        {!isWhole && <CutNotice shown={bytes(PREVIEW_BYTES)} />}
        <pre class="text">{text}</pre>
      </>
    )
  return (
    <>
      {table.isCut && <CutNotice shown={count(table.rows.length, 'row')} />}
      <TextTable label={path} heads={table.heads} rows={table.rows} />
    </>
  )
}

function CutNotice({ shown }: { shown: string }): JSX.Element {
  return <p class="notice note">This is the start of the file: {shown}. Download it to see the rest.</p>
}
