/** Sends one awkward directory through each kind of transfer. The manual's table says what must arrive. */
import { readFileSync } from 'node:fs'
import { isDeepStrictEqual } from 'node:util'
import test from 'ava'
import { SEAWEED_MISSING } from '../../node/files/buckets/_seaweed.ts'
import { TIMEOUT_MS } from '../local/_running.ts'
import { NEEDS, Stage, test as it } from '../local/_stage.ts'
import { list, Trip, WAYS } from './_transfer-ways.ts'

interface Entry {
  content: string
  mode: number
  time: number
  inode: string
}
type Tree = Map<string, Entry>

/** The parts of the tree that a transfer may refuse, by their columns. */
const REFUSABLE = { 'newlines in names': 'newline', 'non-UTF-8 names': 'latin1' }
const LATIN1 = 'latin1\udcf1.txt'
const TABLE = readTable()

function readTable(): Map<string, Record<string, string>> {
  const page = readFileSync(new URL('../../docs/guides/results.md', import.meta.url), 'utf8')
  const lines = /^\| transfer \|.*?(?=\n\n)/ms.exec(page)?.[0].split('\n') ?? []
  const [heads = [], , ...rows] = lines.map((line) => line.slice(2, -2).split(' | '))
  return new Map(
    rows.map(([name = '', ...cells]) => [
      name,
      Object.fromEntries(cells.map((cell, at) => [heads[at + 1] ?? '', cell]))
    ])
  )
}

function parse(listing: string): Tree {
  return new Map(
    Array.from(listing.matchAll(/entry (\[.*\])$/gm), ([, json = '']) => JSON.parse(json) as [string, Entry])
  )
}

function plainFiles(tree: Tree): Record<string, string> {
  const files = [...tree].filter(([path, { content }]) => path.startsWith('plain/') && content !== 'directory')
  return Object.fromEntries(files.map(([path, { content }]) => [path, content]))
}

/** Describes what arrived in the table's words. The table has none for content that is lost without a message. */
function describe(sent: Tree, arrived: Tree, messages: string): Record<string, string> {
  const has = (path: string, field: keyof Entry = 'content', original = path): boolean =>
    arrived.get(path)?.[field] === sent.get(original)?.[field]
  const answer = (isKept: boolean): string => (isKept ? 'yes' : 'no')
  const missing = (word: string): string => (messages.includes(word) ? 'skipped' : 'lost silently')
  const name = (path: string, word: string): string => (has(path) ? 'yes' : missing(word))
  const link = (path: string, inside: string, target: string): string =>
    has(path + inside, 'content', target + inside) ? 'copied' : name(path, path)
  const links = new Set([link('file-link', '', 'plain/model'), link('folder-link', '/file', 'plain/folder')])
  const isExecutable = (path: string): boolean => ((arrived.get(path)?.mode ?? 0) & 0o100) !== 0
  const executableBit = isExecutable('plain/script') && !isExecutable('plain/model') ? '`+x`' : 'no'
  return {
    times: has('plain/model', 'time') && !has('plain/folder', 'time') ? 'of files' : answer(has('plain/model', 'time')),
    modes: ['script', 'private', 'model'].every((file) => has(`plain/${file}`, 'mode')) ? 'yes' : executableBit,
    symlinks: [...links].join('/'),
    'hard links': arrived.get('plain/first')?.inode === arrived.get('plain/second')?.inode ? 'yes' : 'copied',
    'empty directories': answer(has('empty')),
    'newlines in names': name('newline\n.txt', 'newline'),
    'non-UTF-8 names': sent.has(LATIN1) && has('latin1%F1.txt', 'content', LATIN1) ? 'renamed' : name(LATIN1, 'latin1')
  }
}

let stage: Stage
test.before(async () => {
  if (!NEEDS.includes(':')) stage = await Stage.up({ providers: 2, requesters: 1, seed: 206 })
})
test.afterEach.always(async () => await (stage as Stage | undefined)?.cleanUp())
test.after.always(async () => await (stage as Stage | undefined)?.down())

test.serial('the manual has a row for each kind of transfer', (t) => {
  t.deepEqual([...TABLE.keys()], Object.keys(WAYS))
})

for (const [row, ways] of Object.entries(WAYS))
  for (const [variant, way] of Object.entries(ways)) {
    const lacksStore = row === 'bucket' && SEAWEED_MISSING !== undefined
    const check = lacksStore ? test.serial.skip : it
    const needs = lacksStore ? `[needs ${SEAWEED_MISSING}]` : NEEDS
    check(`${needs} what the manual says is kept: ${row} ${variant}`.trim(), async (t) => {
      t.timeout(3 * TIMEOUT_MS)
      const expected = TABLE.get(row) ?? {}
      const refused = Object.entries(REFUSABLE).filter(([column]) => /error|downloaded/.test(expected[column] ?? ''))
      const without = refused.map(([, part]) => part)
      // SeaweedFS turns it into a slash, for every client.
      if (row === 'bucket') without.push('backslash')
      const trip = new Trip(t, stage, without)
      const sent = parse(list(trip.makeIn()))
      const arrived = parse(await way(trip))
      t.deepEqual(plainFiles(arrived), plainFiles(sent), trip.messages)
      const found = describe(sent, arrived, trip.messages)
      for (const [column, part] of refused) {
        await stage.cleanUp()
        const others = without.filter((other) => other !== part)
        const next = new Trip(t, stage, others)
        const whole = parse(list(next.makeIn()))
        found[column] = await way(next).then(
          (listing) =>
            isDeepStrictEqual(describe(whole, parse(listing), ''), TABLE.get('results')) ? 'downloaded' : 'accepted',
          ({ message }: Error) => (new RegExp(`exited with.*${part}`, 's').test(message) ? 'error' : message)
        )
      }
      t.deepEqual(found, expected, trip.messages)
    })
  }
