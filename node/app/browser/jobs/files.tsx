/** A job's result files, with downloads and with previews of images, tables and text. */
import type { JSX } from 'preact'
import { useEffect, useState } from 'preact/hooks'
import { bytes } from '../../format/units.ts'
import { apiFetch, useLive } from '../api.tsx'
import { DialogButton, Button, useAsyncAction } from '../parts/controls.tsx'
import { Card, Empty, ErrorNotice, Table, TextTable, UntrustedText } from '../parts/layout.tsx'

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
const MAX_PREVIEW_ROWS = 500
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
        <Empty>The program wrote no files.</Empty>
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
                <FilePreview path={path} address={fileUrl} />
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

function FilePreview({ path, address: fileUrl }: { path: string; address: string }): JSX.Element {
  const [isBroken, setBroken] = useState(false)
  if (isBroken) return <Empty>This image could not be loaded. Open it again, or download it.</Empty>
  if (IMAGE_FILE.test(path)) return <img src={fileUrl} alt={path} onError={() => setBroken(true)} />
  return <TextPreview path={path} address={fileUrl} />
}

function TextPreview({ path, address: fileUrl }: { path: string; address: string }): JSX.Element {
  const [text, setText] = useState<string>()
  const { failure, run } = useAsyncAction()
  useEffect(() => {
    run(async () => setText(await (await apiFetch(`${fileUrl}&limit=${PREVIEW_BYTES}`)).text()))
  }, [fileUrl])
  if (failure !== undefined) return <ErrorNotice failure={failure} />
  if (text === undefined) return <p>…</p>
  if (text.includes('\0')) return <Empty>This is not a text file. Download it to open it.</Empty>
  const [head = '', ...rows] = text.split(/\r?\n/).filter((line) => line !== '')
  if (!TABLE_FILE.test(path) || rows.length === 0) return <pre class="text">{text}</pre>
  const cells = (line: string): string[] => line.split(/\.tsv$/i.test(path) ? '\t' : ',')
  return <TextTable label={path} heads={cells(head)} rows={rows.slice(0, MAX_PREVIEW_ROWS).map(cells)} />
}
