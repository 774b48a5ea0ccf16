/** The files that came back of a job: pictures, tables and text to look at, and all of them to fetch. */
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import { bytes } from '../../format/units.ts'
import { useLive } from '../api.tsx'
import { Ask, Button } from '../parts/controls.tsx'
import { Card, Empty, Failed, Table, Theirs } from '../parts/layout.tsx'

interface Folder {
  peer: string
  name: string
  folder: string
  reason: string
  files: Array<{ path: string; sizeBytes: number }>
  isCut: boolean
}

const EVERY_MS = 60_000
const SHOWN = 100
/** Of a file, this much is shown. */
const LOOK_BYTES = 256 * 1024
const MOST_ROWS = 500
const PICTURE = /\.(?:png|jpe?g|gif|webp|svg)$/i
const TABLE = /\.(?:csv|tsv)$/i

export function Files({ job }: { job: string }): JSX.Element {
  const { data, failure } = useLive<{ folders: Folder[] }>(`jobs/${job}/files`, EVERY_MS)
  const [most, setMost] = useState(SHOWN)
  const folders = data?.folders ?? []
  const files = folders.flatMap(({ files, ...folder }) => files.map((file) => ({ ...file, folder })))
  return (
    <Card title="Files">
      <Failed failure={failure} />
      {folders.map(({ name, reason }) =>
        reason === '' ? null : (
          <p class="notice warn">
            <Theirs>{name}</Theirs>: {reason}
          </p>
        )
      )}
      {data !== undefined && files.length === 0 && folders.every(({ reason }) => reason === '') && (
        <Empty>The program wrote no files.</Empty>
      )}
      <Table
        label="Files"
        heads={['File', 'Provider', 'Size', '']}
        rows={files.slice(0, most).map(({ path, sizeBytes, folder: { peer, name } }) => {
          const address = `v1/jobs/${job}/file?${new URLSearchParams({ peer, path }).toString()}`
          return [
            <Theirs>{path}</Theirs>,
            <Theirs>{name}</Theirs>,
            bytes(sizeBytes),
            <div class="actions">
              <Ask button="View" of={path} title={path} isWide>
                <Look path={path} address={address} />
              </Ask>
              <a class="button" href={address} download={path.split('/').at(-1)}>
                Download<span class="unseen"> {path}</span>
              </a>
            </div>
          ]
        })}
      />
      {files.length > most && <Button onClick={() => setMost(most * 5)}>More files</Button>}
      {folders.some(({ isCut }) => isCut) && <Empty>The result directory contains more files.</Empty>}
    </Card>
  )
}

function Look({ path, address }: { path: string; address: string }): JSX.Element {
  if (PICTURE.test(path)) return <img src={address} alt={path} />
  return <Text path={path} address={address} />
}

function Text({ path, address }: { path: string; address: string }): JSX.Element {
  const [text, setText] = useState<string>()
  if (text === undefined) {
    void fetch(`${address}&limit=${LOOK_BYTES}`).then(async (response) => setText(await response.text()))
    return <p>…</p>
  }
  if (text.includes('\0')) return <Empty>This is not a text file. Download it to open it.</Empty>
  const [head = '', ...rows] = text.split(/\r?\n/).filter((line) => line !== '')
  if (!TABLE.test(path) || rows.length === 0) return <pre class="text">{text}</pre>
  const cells = (line: string): string[] => line.split(/\.tsv$/i.test(path) ? '\t' : ',')
  return <Table label={path} heads={cells(head)} rows={rows.slice(0, MOST_ROWS).map(cells)} />
}
