import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { unsharedText } from '../../../core/text/unshared.ts'
import { findUnshared } from './compare.ts'

/** Each member is a list of `PATH` or `PATH:CONTENT`. By default a file holds the rank, which also replaces `#`. */
async function compare(t: ExecutionContext, lists: string[], error = '') {
  const root = mkdtempSync(join(tmpdir(), 'swarm-unshared-'))
  t.teardown(() => rmSync(root, { recursive: true }))
  const members = lists.map((list, rank) => {
    const folder = join(root, `${rank}`)
    const files = (list.replaceAll('#', `${rank}`).match(/\S+/g) ?? []).map((word) => {
      const [path = '', content = `${rank}`] = word.split(':')
      mkdirSync(dirname(join(folder, path)), { recursive: true })
      writeFileSync(join(folder, path), content)
      return { path, sizeBytes: content.length }
    })
    return { folder, files }
  })
  return await findUnshared(members, [error])
}

const both = (list: string): string[] => [list, list]
const trainer = (...folders: string[]): string[] =>
  ['model.safetensors', 'rng_state_1.pth'].map((file) => folders.map((folder) => `${folder}/${file}`).join(' '))

const CASES: Array<[title: string, members: string[], directories?: string[]]> = [
  ['parts', both('predictions/#.txt'), ['predictions']],
  ['parts of two members among three', ['', ...both('data/parts/#.out')], ['data/parts']],
  ['a sharded checkpoint', ['ckpt/.metadata ckpt/__0_0.distcp', 'ckpt/__1_0.distcp'], ['ckpt']],
  ["the Trainer's checkpoints", trainer('out/gpt2/checkpoint-5', 'out/gpt2/checkpoint-10'), ['out/gpt2']],
  ["the Trainer's only checkpoint", trainer('out/checkpoint-5'), ['out']],
  ['checkpoints at the top', trainer('checkpoint-5', 'checkpoint-10'), ['.']],
  ['shards among logs', both('lightning_logs/version_0/checkpoints/a.ckpt/#.pt'), ['lightning_logs']],
  ['steps and dated runs at the top', both('step_100/#.pt run_20270101_1200/#.pt'), ['.']],
  ["shards saved straight into Ray's storage", both('ray_results/run/last/#.pt'), ['ray_results']],
  ["Ray's logs", both('ray_results/run#/result.json')],
  ['partitions', both('table/year=#/part.parquet'), ['table']],
  ['one name with different contents', both('a/rows.csv b/log_probs.json'), ['a', 'b']],
  ['large files that differ at the end', both(`a/rows:${'x'.repeat(300_000)}#`), ['a']],
  ['parts at the top', both('part-#.csv'), ['.']],
  ['one writer', ['out/model.pt', '']],
  ['separate directories', both('rank#/model.pt')],
  ['identical files', ['out/config.json:same out/model.pt', 'out/config.json:same']],
  ['a log beside the model', ['out/model.pt out/0.log', 'out/1.log']],
  ['log files', both('train.log a/log_rank#.txt a/train.log.# logs/#.jsonl slurm-7-#.out a/stderr a/rank#_log.csv')],
  ['trackers', both('runs/host#/events.out.tfevents.1.# wandb/run-#/files/config.yaml mlruns/0/#/meta.yaml')],
  ['Hydra', both('outputs/2026-01-01/10-00-0#/.hydra/config.yaml outputs/2026-01-01/10-00-0#/main.log')],
  ['profiles and notes', both('profile/#.pt.trace.json swarm-left-behind.txt')]
]

for (const [title, members, directories] of CASES)
  test(`${title}: ${directories?.join() ?? 'no warning'}`, async (t) => {
    t.deepEqual(await compare(t, members), directories && { directories })
  })

test('a missing file is explained if only other members wrote it', async (t) => {
  const members = ['out/step-3/.metadata all/a:same', 'all/a:same']
  const missing = async (path: string) =>
    await compare(t, members, `[rank1]: FileNotFoundError: [Errno 2] No such file or directory: ${path}`)
  for (const prefix of ['', './', '/work/', '/tmp/swarm-0123456789/work/'])
    for (const missingFile of ['out/step-3/.metadata', 'out'])
      t.deepEqual(await missing(`'${prefix}${missingFile}'`), { directories: ['out'], missingFile })
  t.like(await missing('/work/out/'), { missingFile: 'out' })
  for (const path of ['out/typo', 'all/a', '/data/out', 'ou']) t.is(await missing(`'${path}'`), undefined, path)
  t.is(await compare(t, members, "ValueError: 'out'"), undefined)
})

test('the warning is one line of printable characters', (t) => {
  t.regex(unsharedText({ directories: ['a', '$(b)\n\x1b'] }), /^[ -~]+ a\/, \$\(b\)\?\?\/, [ -~]+$/)
})

test('a missing path is relative to the subdirectory in which the job starts', async (t) => {
  const members = [[{ path: 'ckpt/a.pt', sizeBytes: 1 }], []].map((files) => ({ folder: '', files }))
  const missing = async (path: string) => (await findUnshared(members, [`No such file: '${path}'`], 'sub'))?.missingFile
  t.is(await missing('/work/sub/ckpt/a.pt'), 'ckpt/a.pt')
  t.is(await missing('ckpt/a.pt'), 'ckpt/a.pt')
  t.is(await missing('/work/ckpt/a.pt'), undefined)
})
