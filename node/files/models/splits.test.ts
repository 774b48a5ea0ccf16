import test from 'ava'
import { chooseSplit, type SplitKind } from './splits.ts'

const SHARDS = ['data/train-00000-of-00002-ab12.parquet', 'data/train-00001-of-00002-cd34.parquet']
const PLAIN = [
  ...SHARDS,
  'data/test-00000-of-00001.parquet',
  'data/validation.jsonl',
  'dataset_infos.json',
  'README.md'
]
const SUBSETS = ['de/test.csv', 'de/train.csv', 'en/test.csv', 'en/train.csv']
const subset = (name: string, more = {}) => ({
  config_name: name,
  data_files: ['train', 'test'].map((split) => ({ split, path: `${name}/${split}*` })),
  ...more
})
const CARD = { configs: [subset('de'), subset('en')] }

const declaring = (name: string, path: string | string[]) => ({
  configs: [{ config_name: name, data_files: [{ split: 'train', path }] }]
})
const EXTRA = ['extra.jsonl', 'train.jsonl']
const TOPICS = ['data/math.jsonl', 'data/train.jsonl', 'data/web_dev.jsonl']

const CASES: Array<[paths: string[], card: unknown, asked: string, expected: string[] | RegExp, kind?: SplitKind]> = [
  [PLAIN, undefined, '', SHARDS],
  [PLAIN, undefined, '', ['data/validation.jsonl'], 'validation'],
  [PLAIN, undefined, 'test', ['data/test-00000-of-00001.parquet']],
  [PLAIN, undefined, 'data/train-00000*', SHARDS.slice(0, 1)],
  [PLAIN, undefined, '*.parquet', /matches several splits/],
  [PLAIN, undefined, 'tain', /is no split, subset or file: add one of \/data\/test, \/data\/train, /],
  [PLAIN, { configs: [{ config_name: 'default', data_files: 'data/*' }] }, '', /mixes training and held-out files/],
  [['alpaca.json', '.gitattributes'], undefined, '', ['alpaca.json']],
  [['alpaca.json'], undefined, '', /no single split for validation/, 'validation'],
  [['test.json'], undefined, '', /no single split for training: add one of \/test /],
  [['a.json', 'b.json'], undefined, '', /add one of \/a, \/b /],
  [['a.json', 'b.json'], undefined, 'a.json,b.json', ['a.json', 'b.json']],
  [['train.csv', 'train.jsonl'], undefined, '', /add one of \/train.csv, \/train.jsonl /],
  [['train_sft.json', 'train_gen.json'], undefined, '', /add one of \/train_gen, \/train_sft /],
  [EXTRA, declaring('default', EXTRA), '', EXTRA],
  [TOPICS, declaring('default', 'data/*.jsonl'), '', TOPICS],
  [['data/a.csv', 'data/en/b.csv'], declaring('default', 'data/**.csv'), '', ['data/a.csv', 'data/en/b.csv']],
  [['a.jsonl.zst', 'stats.json'], declaring('default', '*.zst'), '', /load it with the datasets library/],
  [['train.jsonl', 'train_100.jsonl'], undefined, '', /add one of \/train, \/train_100 /],
  [['en.jsonl'], declaring('en', 'en.jsonl'), 'en', ['en.jsonl']],
  [SUBSETS, { configs: [subset('de')] }, 'de/test', ['de/test.csv']],
  [SUBSETS, { configs: [subset('de')] }, 'de/train.csv', ['de/train.csv']],
  [PLAIN, undefined, 'default/train', SHARDS],
  [['train_1.jsonl', 'train_2.jsonl', 'test_1.jsonl'], undefined, '', ['train_1.jsonl', 'train_2.jsonl']],
  [['train/a.jsonl', 'train/b.jsonl', 'test/a.jsonl'], undefined, '', ['train/a.jsonl', 'train/b.jsonl']],
  [['train.jsonl', 'valid.jsonl'], undefined, 'validation', ['valid.jsonl']],
  [['load.py', 'urls.txt'], undefined, '', /no single split for training: add one of \/urls /],
  [['train.txt'], undefined, '', ['train.txt']],
  [['load.py'], undefined, '', /has no Parquet, JSON, CSV or text files/],
  [SUBSETS, { configs: [subset('de'), subset('en', { default: true })] }, '', ['en/train.csv']],
  [SUBSETS, { configs: [{ config_name: 'de', data_dir: 'de' }] }, '', ['de/train.csv']],
  ...[CARD, undefined].flatMap((card): typeof CASES => [
    [SUBSETS, card, '', /add one of .*\/de\/train.*\/en\/train/],
    [SUBSETS, card, 'train', /add one of \/de\/train, \/en\/train /],
    [SUBSETS, card, '*/train.csv', /matches several splits or subsets/],
    [SUBSETS, card, 'de', ['de/train.csv']],
    [SUBSETS, card, 'en/test', ['en/test.csv']],
    [SUBSETS, card, 'en', /no single split for validation/, 'validation']
  ])
]

test('one split of one subset is chosen, and anything else is refused with the choices', (t) => {
  for (const [paths, card, asked, expected, kind = 'train'] of CASES) {
    const choose = (words: string) => chooseSplit(paths, card, { asked: words, wanted: 'hf:datasets/a/b', kind })
    if (expected instanceof RegExp) {
      t.throws(() => choose(asked), { message: expected })
      continue
    }
    const split = choose(asked)
    t.deepEqual(split.paths, expected)
    t.deepEqual(choose(split.name).paths, expected, 'a resumed job finds it by its name')
  }
})
