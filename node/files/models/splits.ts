/** Chooses one split of one subset among the files of a dataset on a hub. It never mixes several. */
import { basename, dirname, join, matchesGlob } from 'node:path/posix'
import * as z from 'zod'
import { someNames } from '../../core/text/some-names.ts'
import { chooseFiles } from './choice.ts'
import { ModelError, ModelErrorCode } from './errors.ts'

export type SplitKind = 'train' | 'validation' | 'test'

export interface Split {
  /** What follows the repository in its address: `SPLIT`, `SUBSET/SPLIT`, or a path without shard number and extension. */
  name: string
  paths: string[]
  /** Whether the dataset card makes its subset the default. */
  isDefault?: boolean
  /** Whether the dataset card names the split and its files. */
  isDeclared?: boolean
}

const MAX_CHOICES = 20
const DATA_EXTENSION = /\.(parquet|(jsonl?|ndjson|csv|tsv|txt)(\.gz)?)$/i
const NOT_DATA = /(^|\/)(\.|(dataset_infos?|dataset_dict|state|config)\.json$|(readme|license|requirements)\.txt$)/i
const SHARD = /([-_.]\d+-of-\d+(-[0-9a-f]+)?|\/\d+)$/
/** The words by which Hugging Face's own library tells splits. */
const KINDS: ReadonlyArray<[SplitKind, RegExp]> = [
  ['test', /(?<![a-z])(test|testing|eval|evaluation)(?![a-z])/i],
  ['validation', /(?<![a-z])(validation|valid|val|dev)(?![a-z])/i],
  ['train', /(?<![a-z])(train|training)(?![a-z])/i]
]

const KIND_WORD = KINDS.map(([, words]) => words.source).join('|')
/** The parts of one split, as in `train_1` and `train/a`. */
const PART = new RegExp(`(?<=${KIND_WORD})[-_.]?\\d+$|(?<=(^|/)(${KIND_WORD}))/[^/]+$`, 'i')

const Patterns = z.union([z.string(), z.array(z.string())])
const CardSchema = z.object({
  configs: z.array(
    z.object({
      config_name: z.coerce.string(),
      default: z.boolean().optional(),
      data_dir: z.string().default(''),
      data_files: z.union([Patterns, z.array(z.object({ split: z.coerce.string(), path: Patterns }))]).optional()
    })
  )
})
type Subset = z.infer<typeof CardSchema>['configs'][number]

/**
 * @param card the parsed front matter of the dataset's README.md
 * @param asked what follows the repository in the address: a split, a subset, or patterns of files
 * @param wanted how messages call the repository
 * @param kind the split to take if none is named
 * @throws ModelError
 */
export function chooseSplit(
  allPaths: readonly string[],
  card: unknown,
  { asked, wanted, kind }: { asked: string; wanted: string; kind: SplitKind }
): Split {
  const paths = allPaths.filter((path) => DATA_EXTENSION.test(path) && !NOT_DATA.test(path)).sort()
  const subsets = CardSchema.safeParse(card).data?.configs ?? []
  const declared = subsets.flatMap((subset) => splitsOfSubset(subset, paths, subsets.length === 1))
  const declaresOtherFiles = subsets.length > 0 && declared.length === 0
  if (paths.length === 0 || (declaresOtherFiles && asked === ''))
    throw new ModelError(
      ModelErrorCode.unknown,
      `${wanted} has no Parquet, JSON, CSV or text files: load it with the datasets library, and save it with to_json()`
    )
  const splits = declared.length > 0 ? declared : splitsByName(paths)
  const refuse = (problem: string, choices: readonly Split[]): ModelError =>
    new ModelError(
      ModelErrorCode.choice,
      `${wanted}${asked && `/${asked}`} ${problem}: add one of ${someNames(
        choices.map(({ name }) => `/${name}`),
        MAX_CHOICES
      )} to the address, or the path of a file`
    )

  const words = subsets.length > 1 ? asked : withoutSubset(asked, subsets[0]?.config_name ?? 'default', splits)
  const chosen = namedSplit(splits, words) ?? usualSplit(splits, words, kind) ?? splitOfKind(splits, words)
  if (chosen !== undefined) {
    const kinds = new Set(chosen.paths.map(kindOf))
    if (chosen.isDeclared !== true && kinds.has('train') && (kinds.has('validation') || kinds.has('test')))
      throw refuse('mixes training and held-out files', splitsByName(chosen.paths))
    return chosen
  }
  const below = splits.filter(({ name }) => words === '' || name.startsWith(`${words}/`) || name.endsWith(`/${words}`))
  if (below.length > 0) throw refuse(`has no single split for ${kind === 'train' ? 'training' : kind}`, below)
  const matched = matching(paths, asked)
  if (matched.length === 0) throw refuse('is no split, subset or file', splits)
  const ownerOf = (path: string): string =>
    declared.findLast((split) => split.paths.includes(path))?.name ?? dirname(path)
  if (isMixed(matched, kindOf) || isMixed(matched, ownerOf)) throw refuse('matches several splits or subsets', splits)
  return { name: asked, paths: matched }
}

/** The names of splits lack the subset if there is only one, but an address may have it. */
function withoutSubset(asked: string, subset: string, splits: readonly Split[]): string {
  const isOwnName = splits.some(({ name }) => `${name}/`.startsWith(`${asked}/`))
  return !isOwnName && `${asked}/`.startsWith(`${subset}/`) ? asked.slice(subset.length + 1) : asked
}

/** Finds `valid.jsonl` for `/validation`. */
function splitOfKind(splits: readonly Split[], asked: string): Split | undefined {
  const [kind] = KINDS.find(([each]) => each === basename(asked)) ?? []
  return kind && usualSplit(splits, asked.slice(0, -kind.length), kind)
}

function namedSplit(splits: readonly Split[], asked: string): Split | undefined {
  const ending = splits.filter(({ name }) => name.endsWith(`/${asked}`))
  return splits.find(({ name }) => name === asked) ?? onlyOne(ofDefaultSubset(ending))
}

/** @param subset empty for the whole dataset */
function usualSplit(splits: readonly Split[], subset: string, kind: SplitKind): Split | undefined {
  const prefix = `${subset.replace(/\/$/, '')}/`
  const own = subset === '' ? ofDefaultSubset(splits) : splits.filter(({ name }) => name.startsWith(prefix))
  // A lone text file is mostly a list or a note beside data that cannot be read.
  const unnamed = onlyOne(own)?.paths.some((path) => /\.txt$/i.test(path)) === true ? undefined : onlyOne(own)
  if (kind === 'train' && unnamed !== undefined && kindOf(unnamed.name) === undefined) return unnamed
  return onlyOne(own.filter(({ name }) => kindOf(name) === kind))
}

function ofDefaultSubset(splits: readonly Split[]): readonly Split[] {
  const own = splits.filter(({ isDefault }) => isDefault === true)
  return own.length > 0 ? own : splits
}

function splitsOfSubset(subset: Subset, paths: readonly string[], isAlone: boolean): Split[] {
  const { config_name: name, data_dir: dir, data_files: files } = subset
  // For the datasets library, `**.parquet` also matches in subfolders.
  const globOf = (pattern: string): string => join(dir, pattern).replace(/\*\*(?=[^/])/, '**/*')
  const find = (patterns: string | string[]): string[] =>
    paths.filter((path) => [patterns].flat().some((pattern) => matchesGlob(path, globOf(pattern))))
  const groups: Array<[string, string[]]> =
    files === undefined
      ? [...Map.groupBy(find('**'), (path) => kindOf(path) ?? 'train')]
      : [files]
          .flat()
          .map((entry) => (typeof entry === 'string' ? ['train', find(entry)] : [entry.split, find(entry.path)]))
  return [...Map.groupBy(groups, ([split]) => split)]
    .map(([split, parts]) => ({
      name: isAlone ? split : `${name}/${split}`,
      paths: [...new Set(parts.flatMap(([, found]) => found))],
      isDefault: subset.default ?? name === 'default',
      isDeclared: [files].flat().some((entry) => typeof entry === 'object')
    }))
    .filter((split) => split.paths.length > 0)
}

/** Without a card, only the shards of one file or split belong together. The same name in two formats is two choices. */
function splitsByName(paths: readonly string[]): Split[] {
  const nameOf = (path: string): string => path.replace(DATA_EXTENSION, '').replace(SHARD, '')
  const names = new Set(paths.map(nameOf))
  // Beside `train`, `train_100` is a sample, not a part.
  const stemOf = (path: string): string => {
    const whole = nameOf(path).replace(PART, '')
    return names.has(whole) ? nameOf(path) : whole
  }
  const extensionOf = (path: string): string => DATA_EXTENSION.exec(path)?.[0] ?? ''
  return [...Map.groupBy(paths, stemOf)].flatMap(([name, found]) =>
    isMixed(found, extensionOf)
      ? [...Map.groupBy(found, extensionOf)].map(([extension, same]) => ({ name: name + extension, paths: same }))
      : { name, paths: found }
  )
}

/** The last part of the path that names a split counts, so `eval-tasks/train` is for training. */
function kindOf(path: string): SplitKind | undefined {
  const kinds = path.split('/').map((part) => KINDS.find(([, words]) => words.test(part))?.[0])
  return kinds.findLast((kind) => kind !== undefined)
}

function matching(paths: readonly string[], patterns: string): string[] {
  try {
    return chooseFiles(paths, patterns, '')
  } catch {
    return []
  }
}

function isMixed(paths: readonly string[], groupOf: (path: string) => unknown): boolean {
  return new Set(paths.map(groupOf)).size > 1
}

function onlyOne(splits: readonly Split[]): Split | undefined {
  return splits.length === 1 ? splits[0] : undefined
}
