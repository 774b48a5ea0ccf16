import { Readable } from 'node:stream'
import test, { type ExecutionContext } from 'ava'
import { emptyStore, entryOf, FOLDER, save } from './_checkpoints.ts'
import { fetchMissing, type RestoreOptions, restoreStorage } from './restore.ts'

/** Restores attempt 3. A holder is named after its version, `ATTEMPT.SEQ`, and so is its only file. */
async function open(t: ExecutionContext, holders: string[], failures = { index: 0, object: 0 }) {
  const events: string[] = []
  const options: RestoreOptions = {
    job: 'job',
    attempt: 3,
    store: await emptyStore(t),
    holders,
    maxBytes: 1000,
    signal: new AbortController().signal,
    emit: (event) => void events.push(event.replace('storage:', '')),
    source: {
      async index(holder) {
        if (failures.index-- > 0) throw new Error('offline')
        const [attempt = 0, seq = 0] = holder.split('.').map(Number)
        return { version: { attempt, seq }, entries: [FOLDER, entryOf(holder)] }
      },
      object: async (holder) => Readable.from([Buffer.from(failures.object-- > 0 ? 'bad' : holder)])
    }
  }
  const { store } = options
  const files = () =>
    store
      .entries()
      .flatMap(({ key, sha256 }) => (store.has(sha256) ? key : []))
      .join()
  return { options, store, events, files }
}

const ROWS: Array<
  [
    title: string,
    holders: string[],
    file: string,
    events: string,
    options?: Partial<RestoreOptions>,
    badDownloads?: number
  ]
> = [
  ['takes the last change of the last attempt', ['1.9', '2.2', '2.1'], '2.2', 'restored'],
  ['keeps a local copy that is as new', ['0.1'], 'local', 'kept'],
  ['ignores a version of its own attempt', ['3.1'], 'local', 'holder-away kept'],
  ['ignores an impossible number of changes', [`2.${2 ** 49}`, '1.1'], '1.1', 'holder-away restored'],
  ['by a new head accepts its own attempt', ['3.1'], '3.1', 'restored', { isTakeover: true }],
  ['by the requester accepts its own attempt', ['3.1'], '3.1', 'restored', { isCopy: true }],
  ['repeats a corrupt download', ['1.1'], '1.1', 'restored', {}, 2],
  ['reports a file that it cannot get', ['1.1'], '', 'missing restored', {}, 3],
  ['by the requester keeps a complete copy over an incomplete one', ['1.1'], 'local', '', { isCopy: true }, 3]
]

for (const [title, holders, file, expected, changes, object = 0] of ROWS)
  test(`a restore ${title}`, async (t) => {
    const { options, store, events, files } = await open(t, holders, { index: 0, object })
    await save(store, 'local')
    await restoreStorage({ ...options, ...changes })
    t.is(files(), file)
    t.is(events.join(' '), expected)
    await store.reset(store.version, [])
    t.false(store.has(entryOf(file).sha256), 'nothing else holds the file')
  })

test('an empty store waits for an offline holder until the timeout', async (t) => {
  for (const [restoreTimeoutMs, expected] of [
    [499, 'holder-away'],
    [500, 'holder-away restored']
  ] as const) {
    const { options, events } = await open(t, ['1.1'], { index: 1, object: 0 })
    await restoreStorage({ ...options, restoreTimeoutMs })
    t.is(events.join(' '), expected)
  }
})

test('a missing file is fetched later from the holder that has it', async (t) => {
  const { options, store, events, files } = await open(t, ['1.1', '1.2'])
  const entry = entryOf('1.2')
  await store.reset(store.version, [entry])
  await t.throwsAsync(fetchMissing({ ...options, holders: [] }, entry), { message: 'no other node had it' })
  await t.throwsAsync(fetchMissing({ ...options, holders: ['1.1'] }, entry), { message: /^1\.1: / })
  await t.throwsAsync(fetchMissing({ ...options, signal: AbortSignal.abort() }, entry), { name: 'AbortError' })
  await fetchMissing(options, entry)
  t.is(files(), '1.2')
  t.deepEqual(events, ['found'])
  await store.reset(store.version, [])
  t.false(store.has(entry.sha256))
})

test('a restore that is stopped between downloads keeps the earlier checkpoint', async (t) => {
  const { options, store, files } = await open(t, ['1.1'])
  await save(store, 'local')
  await t.throwsAsync(restoreStorage({ ...options, signal: AbortSignal.abort() }), { name: 'AbortError' })
  t.is(files(), 'local')
})
