import { globSync, mkdirSync, statSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { Readable } from 'node:stream'
import { crc32 } from 'node:zlib'
import test, { type ExecutionContext } from 'ava'
import { scratch } from '../../../files/data/_sets.ts'
import { emptyStore } from '../../../files/storage/_checkpoints.ts'
import type { DiskStore } from '../../../files/storage/disk-store.ts'
import type { JobRecord, TornFile } from '../../../files/transfer/job-files.ts'
import type { Note } from './folder.ts'
import { Reconciler, type ReconcilerOptions } from './reconciler.ts'

/** The files of a result. Each contains its own path. */
type Returned = Partial<Note> & { files?: string[] }

interface Row {
  lead: Returned
  other?: Returned
  /** What a lost worker had saved, and where it was adding files. */
  lost?: { saved: string[]; active?: string[] }
  /** The features of a lead that has no backup. */
  withoutBackup?: true
  acceptsLoss?: true
  expected: { files?: string[]; isComplete: boolean; dropped?: string[]; appendedTo?: string[]; torn?: TornFile[] }
}

const restored = (...paths: string[]) => Object.fromEntries(paths.map((path) => [path, `1-0:work/${path}`]))
const missing = (path: string) => [{ path, directory: dirname(path) }]
const ofRayData = (write: string): string => `table/1_${write.repeat(32)}_000001.parquet`
const WRITER = { saved: ['work/out/1', 'work/out/2'], active: ['work/out/1'] }

const ROWS: Record<string, Row> = {
  'a restored file arrives once, with the lead, unless a member has changed or deleted it': {
    lead: { unchanged: restored('old/kept', 'changed', 'deleted') },
    other: { files: ['changed'], unchanged: restored('old/kept'), replaced: ['1-0:work/changed', '1-0:work/deleted'] },
    expected: { files: ['lead/old/kept', 'other/changed'], isComplete: true }
  },
  'the versions of two ranks both arrive': {
    lead: { unchanged: restored('rows') },
    other: { unchanged: { rows: '1-1:work/rows' } },
    expected: { files: ['lead/rows', 'other/rows'], isComplete: true }
  },
  'Ray Data has overwritten its directory': {
    lead: { replaced: [`1-0:work/${ofRayData('a')}`] },
    other: { files: [ofRayData('b')], unchanged: restored(ofRayData('a')) },
    expected: { files: [`other/${ofRayData('b')}`], isComplete: true }
  },
  'Ray Data has appended to its directory': {
    lead: { unchanged: restored(ofRayData('a')) },
    other: { files: [ofRayData('b')] },
    expected: { isComplete: true, appendedTo: ['table/'] }
  },
  'two members have appended to one restored file': {
    lead: { appended: ['1-0:work/rows'] },
    other: { appended: ['1-0:work/rows'] },
    expected: { isComplete: true, appendedTo: ['rows'] }
  },
  'files that were open in the backup were not written again': {
    lead: {
      unchanged: restored('rows.csv', 'run.log', '7.wav', '8.wav', '9.wav'),
      torn: {
        '1-0:work/rows.csv': 'lines',
        '1-0:work/run.log': 'torn',
        '1-0:work/7.wav': 'torn',
        '1-0:work/8.wav': 'torn'
      }
    },
    other: { files: ['8.wav'], replaced: ['1-0:work/8.wav'] },
    expected: {
      isComplete: true,
      torn: [
        { path: '7.wav', isHarmless: false },
        { path: 'rows.csv', isHarmless: true },
        { path: 'run.log', isHarmless: true }
      ]
    }
  },
  'a backup lacked a file of $SWARM_OUTPUT': {
    lead: { missing: missing('output/big') },
    expected: { isComplete: false, dropped: ['lead'] }
  },
  'a backup lacked a file beside other results': {
    lead: { files: ['out/2'], missing: missing('work/out/1') },
    expected: { isComplete: false, dropped: ['lead'] }
  },
  'a backup lacked a file that another member wrote again': {
    lead: { missing: missing('output/big') },
    other: { files: ['big'] },
    expected: { isComplete: true }
  },
  'a backup lacked a hidden file, in a directory without other results': {
    lead: { files: ['model'], missing: missing('work/.state/rows') },
    expected: { isComplete: false, dropped: ['lead'] }
  },
  'a lost worker was adding results, of which one was made again': {
    lead: { files: ['out/2'] },
    lost: WRITER,
    expected: { files: ['lead/out/2', 'lost/out/1'], isComplete: false, dropped: ['lost'] }
  },
  'that loss is accepted': {
    lead: { files: ['out/2'] },
    lost: WRITER,
    acceptsLoss: true,
    expected: { isComplete: true, dropped: ['lost'] }
  },
  'a lost worker had results, and may have added more after its backup': {
    lead: { files: ['out/3'] },
    lost: { saved: WRITER.saved },
    expected: { files: ['lead/out/3', 'lost/out/1', 'lost/out/2'], isComplete: false, dropped: ['lost'] }
  },
  'a lost worker was adding results before its first backup': {
    lead: { files: ['out/3'] },
    lost: { saved: [], active: WRITER.active },
    expected: { isComplete: false, dropped: ['lost'] }
  },
  'a lost worker had only the files that the lead has too': {
    lead: { files: ['data/set'] },
    lost: { saved: ['work/data/set'], active: ['work/data/set'] },
    expected: { files: ['lead/data/set'], isComplete: true, dropped: ['lost'] }
  },
  'the lead has deleted the backup of a lost worker': {
    lead: { files: ['out/3'] },
    lost: { saved: [] },
    withoutBackup: true,
    expected: { isComplete: false, dropped: ['lost'] }
  }
}

function unpack(output: string, name: string, { files = [], ...note }: Returned) {
  const folder = join(output, name)
  mkdirSync(folder)
  for (const path of [...files, ...Object.keys(note.unchanged ?? {})]) {
    mkdirSync(dirname(join(folder, path)), { recursive: true })
    writeFileSync(join(folder, path), path)
  }
  writeFileSync(
    join(folder, 'swarm-restored.txt'),
    JSON.stringify({ unchanged: {}, replaced: [], missing: [], ...note })
  )
  return { peer: name, name, folder, sha256: name, sizeBytes: 0, missing: false, reason: '' }
}

async function backupOf(t: ExecutionContext, { saved = [], active = [] }: Partial<Row['lost']> = {}) {
  const store = await emptyStore(t)
  const put = async (key: string, text: string) => {
    const { sha256, sizeBytes } = await store.receive(Readable.from([Buffer.from(text)]), Infinity)
    await store.apply({ op: 'put', entry: { key, sha256, sizeBytes, at: 0 } })
    return [key, { key, by: [2, 2], crc: crc32(text) }] as const
  }
  const files = await Promise.all(saved.map(async (path) => await put(path, path.replace('work/', ''))))
  await put('index/2/2', JSON.stringify({ files: Object.fromEntries(files) }))
  await put('activity/2/2', JSON.stringify(Object.fromEntries(active.map((path) => [path, false]))))
  return store
}

for (const [title, { lead, other, lost, withoutBackup, acceptsLoss, expected }] of Object.entries(ROWS))
  test(title, async (t) => {
    const output = await scratch(t)
    const store = await backupOf(t, lost)
    const unpacked = [...(other ? [unpack(output, 'other', other)] : []), unpack(output, 'lead', lead)]
    let record = { output, unpacked, acceptsLoss } as JobRecord
    const members = ['lead', 'other', 'lost'].map((peer) => ({ peer, name: peer }))
    const job = {
      attempt: 2,
      restarts: 1,
      spec: { needs: { minNodes: 1 } },
      gangs: { 2: { driver: 'lead', head: 'lead', members, lost: lost && { lost: {} } } },
      result: { outcome: { cause: 'succeeded' }, outputs: unpacked }
    }
    const reconciler = new Reconciler({
      self: 'lead',
      files: { get: () => record, save: (next: JobRecord) => (record = next), saveSurplus() {}, backupDir() {} },
      saved: {
        stores: {
          withStore: (_: string, use: (store: DiskStore) => unknown) => (withoutBackup ? undefined : use(store))
        }
      },
      jobOf: () => job,
      maxBytes: () => Infinity
    } as unknown as ReconcilerOptions)
    for (const round of ['at first', 'after a restart of the node']) {
      await reconciler.reconcile('job', new AbortController().signal)
      const files = globSync('**', { cwd: output }).filter((path) => statSync(join(output, path)).isFile())
      const found = {
        ...(expected.files && { files: files.sort() }),
        isComplete: record.unpacked.every(({ reason }) => reason === ''),
        dropped: record.dropped?.map(({ name }) => name),
        appendedTo: record.appendedTo,
        torn: record.torn
      }
      t.deepEqual(found, { dropped: [], appendedTo: [], torn: [], ...expected }, round)
    }
  })
