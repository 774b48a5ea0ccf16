/** Programs that know nothing of Swarm read a data set while it arrives: they see all of its files, and wait for each. */
import { createHash, randomBytes } from 'node:crypto'
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import { withTimeout } from './_running.ts'
import { NEEDS, Stage, test as it } from './_stage.ts'
import { command } from './command.ts'
import { inNamespace } from './process.ts'

const FILES = 2000
/** Limits a node's line to 1 MB/s. */
const TBF = ['tbf', 'rate', '8mbit', 'burst', '64kb', 'latency', '200ms']

/** Lists its data as a training script does, opens the last file first, and then reads all in several threads. */
const TRAINING = `
import glob, hashlib, os
from concurrent.futures import ThreadPoolExecutor
root = os.path.join(os.environ['SWARM_DATA'], 'photos')
names = sorted(glob.glob(root + '/**/*.jpg', recursive=True))
print('sees', len(names), 'files of', sum(map(os.path.getsize, names)), 'bytes', flush=True)
def read(name):
    with open(name, 'rb') as file:
        return file.read()
print('last', hashlib.sha256(read(names[-1])).hexdigest(), 'all', os.path.exists(root + '/.complete'), flush=True)
with ThreadPoolExecutor(8) as pool:
    print('read', hashlib.sha256(b''.join(pool.map(read, names))).hexdigest(), flush=True)
`

/** Waits for a file that does not come soon, and saves its work when it is stopped. */
const WAITING = `
import os, signal, sys
def save(*_):
    print('saves', flush=True)
    sys.exit(0)
signal.signal(signal.SIGTERM, save)
print('opens', flush=True)
open(os.path.join(os.environ['SWARM_DATA'], 'photos', 'big.bin'))
`

const flags = ['--cpus', '1', '--memory', '800MB', '-y']

let stage: Stage
test.before(async () => {
  if (NEEDS.includes(':')) return
  stage = await Stage.up({ providers: 1, requesters: 1, seed: 47 })
  const qdisc = ['tc', 'qdisc', 'add', 'dev', 'eth0', 'root', ...TBF]
  const [file = '', ...args] = inNamespace(stage.requester.namespace, qdisc)
  await command(file, args)
})
test.afterEach.always(async () => {
  await (stage as Stage | undefined)?.cleanUp()
})
test.after.always(async () => {
  await (stage as Stage | undefined)?.down()
})

it(`${NEEDS} a program that lists its folder of ${FILES} photos sees all of them with their sizes, and waits for each`, async (t) => {
  const root = join(stage.dir, 'photos')
  const all = createHash('sha256')
  let last = Buffer.alloc(0)
  for (let at = 0; at < FILES; at++) {
    const folder = join(root, `class-${Math.floor((at * 4) / FILES)}`)
    mkdirSync(folder, { recursive: true })
    last = randomBytes(2000 + at)
    all.update(last)
    writeFileSync(join(folder, `${String(at).padStart(4, '0')}.jpg`), last)
  }
  const program = ['--working-dir', stage.folder(TRAINING), '--output', stage.output(), '--', 'python', 'main.py']
  const { code, stdout, stderr } = await stage.swarm(
    stage.requester,
    ...['run', ...flags, '--ray', 'none', '--data', `photos=${root}`, ...program]
  )
  t.is(code, 0, stderr)
  const bytes = FILES * 2000 + (FILES * (FILES - 1)) / 2
  t.true(stdout.includes(`sees ${FILES} files of ${bytes} bytes`), stdout)
  t.true(stdout.includes(`last ${createHash('sha256').update(last).digest('hex')} all False`), stdout)
  t.true(stdout.includes(`read ${all.digest('hex')}`), stdout)
  await stage.expectNothingLeft(t)
  await stage.checkHistory(t)
})

it(`${NEEDS} a program that waits for a file can still save its work when its job is stopped`, async (t) => {
  const root = join(stage.dir, 'big')
  mkdirSync(root)
  writeFileSync(join(root, 'big.bin'), randomBytes(100 * 2 ** 20))
  const program = ['--working-dir', stage.folder(WAITING), '--output', stage.output(), '--', 'python', 'main.py']
  const running = stage.start(stage.requester, ['run', ...flags, '--data', `photos=${root}`, ...program])
  const job = await running.job()
  await running.waitFor('stdout', /opens/)
  t.is((await stage.swarm(stage.requester, 'job', 'stop', job)).code, 0)
  const { stdout } = await withTimeout(running.ended, () => `the job to end; the output was:\n${running.stderr}`)
  t.regex(stdout, /saves/)
  await stage.expectNothingLeft(t)
  await stage.checkHistory(t)
})
