/** Chooses one split of one subset among the files of a dataset on a hub. It never mixes several. */
import { basename, dirname, join, matchesGlob } from 'node:path/posix'
import * as z from 'zod'
import { someNames } from '../../core/text/some-names.ts'
import { chooseFiles } from './choice.ts'
import { ModelError, ModelErrorCode } from './errors.ts'

export type SplitKind = 'train' | 'validation' | 'test'

export interface Split {
  /**
   * The part of the address after the repository: `SPLIT`, `SUBSET/SPLIT`, or a path without shard number and
   * extension.
   */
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
const SHARD_SUFFIX = /([-_.]\d+-of-\d+(-[0-9a-f]+)?|\/\d+)$/
/** The keywords by which Hugging Face's `datasets` library recognizes splits. */
const SPLIT_KEYWORDS: ReadonlyArray<[SplitKind, RegExp]> = [
  ['test', /(?<![a-z])(test|testing|eval|evaluation)(?![a-z])/i],
  ['validation', /(?<![a-z])(validation|valid|val|dev)(?![a-z])/i],
  ['train', /(?<![a-z])(train|training)(?![a-z])/i]
]

const ANY_SPLIT_KEYWORD = SPLIT_KEYWORDS.map(([, words]) => words.source).join('|')
/** Matches the suffix that marks one part of a split, as in `train_1` and `train/a`. */
const PART_SUFFIX = new RegExp(`(?<=${ANY_SPLIT_KEYWORD})[-_.]?\\d+$|(?<=(^|/)(${ANY_SPLIT_KEYWORD}))/[^/]+$`, 'i')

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
 * @param asked the part of the address after the repository: a split, a subset, or file patterns
 * @param wanted the repository's name, for messages
 * @param kind the default split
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
  const choiceError = (problem: string, choices: readonly Split[]): ModelError =>
    new ModelError(
      ModelErrorCode.choice,
      `${wanted}${asked && `/${asked}`} ${problem}: add one of ${someNames(
        choices.map(({ name }) => `/${name}`),
        MAX_CHOICES
      )} to the address, or the path of a file`
    )

  const selector = subsets.length > 1 ? asked : withoutSubset(asked, subsets[0]?.config_name ?? 'default', splits)
  const chosen = namedSplit(splits, selector) ?? defaultSplit(splits, selector, kind) ?? splitOfKind(splits, selector)
  if (chosen !== undefined) {
    const kinds = new Set(chosen.paths.map(kindOf))
    if (chosen.isDeclared !== true && kinds.has('train') && (kinds.has('validation') || kinds.has('test')))
      throw choiceError('mixes training and held-out files', splitsByName(chosen.paths))
    return chosen
  }
  const candidates = splits.filter(
    ({ name }) => selector === '' || name.startsWith(`${selector}/`) || name.endsWith(`/${selector}`)
  )
  if (candidates.length > 0)
    throw choiceError(`has no single split for ${kind === 'train' ? 'training' : kind}`, candidates)
  const matched = matchPatterns(paths, asked)
  if (matched.length === 0) throw choiceError('is no split, subset or file', splits)
  const splitNameOf = (path: string): string =>
    declared.findLast((split) => split.paths.includes(path))?.name ?? dirname(path)
  if (isMixed(matched, kindOf) || isMixed(matched, splitNameOf))
    throw choiceError('matches several splits or subsets', splits)
  return { name: asked, paths: matched }
}

/**
 * Strips the subset from a selector. With a single subset, split names omit it, but an address may still include it.
 */
function withoutSubset(selector: string, subset: string, splits: readonly Split[]): string {
  const matchesSplitName = splits.some(({ name }) => `${name}/`.startsWith(`${selector}/`))
  return !matchesSplitName && `${selector}/`.startsWith(`${subset}/`) ? selector.slice(subset.length + 1) : selector
}

/** Finds a split by its kind, such as `valid.jsonl` for `/validation`. */
function splitOfKind(splits: readonly Split[], selector: string): Split | undefined {
  const [kind] = SPLIT_KEYWORDS.find(([each]) => each === basename(selector)) ?? []
  return kind && defaultSplit(splits, selector.slice(0, -kind.length), kind)
}

function namedSplit(splits: readonly Split[], selector: string): Split | undefined {
  const suffixMatches = splits.filter(({ name }) => name.endsWith(`/${selector}`))
  return splits.find(({ name }) => name === selector) ?? onlyOne(preferDefaultSubset(suffixMatches))
}

/**
 * The only split of this kind in a subset, if there is exactly one.
 * @param subset empty for the whole dataset
 */
function defaultSplit(splits: readonly Split[], subset: string, kind: SplitKind): Split | undefined {
  const prefix = `${subset.replace(/\/$/, '')}/`
  const inSubset = subset === '' ? preferDefaultSubset(splits) : splits.filter(({ name }) => name.startsWith(prefix))
  // A lone text file is usually just a list or a note, next to data in an unsupported format.
  const soleSplit =
    onlyOne(inSubset)?.paths.some((path) => /\.txt$/i.test(path)) === true ? undefined : onlyOne(inSubset)
  if (kind === 'train' && soleSplit !== undefined && kindOf(soleSplit.name) === undefined) return soleSplit
  return onlyOne(inSubset.filter(({ name }) => kindOf(name) === kind))
}

function preferDefaultSubset(splits: readonly Split[]): readonly Split[] {
  const defaults = splits.filter(({ isDefault }) => isDefault === true)
  return defaults.length > 0 ? defaults : splits
}

function splitsOfSubset(subset: Subset, paths: readonly string[], isOnlySubset: boolean): Split[] {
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
      name: isOnlySubset ? split : `${name}/${split}`,
      paths: [...new Set(parts.flatMap(([, found]) => found))],
      isDefault: subset.default ?? name === 'default',
      isDeclared: [files].flat().some((entry) => typeof entry === 'object')
    }))
    .filter((split) => split.paths.length > 0)
}

/**
 * Infers splits from file names, for a dataset without a card. Only shards of the same file or split are grouped. The
 * same name in two formats gives two splits.
 */
function splitsByName(paths: readonly string[]): Split[] {
  const nameOf = (path: string): string => path.replace(DATA_EXTENSION, '').replace(SHARD_SUFFIX, '')
  const names = new Set(paths.map(nameOf))
  // If `train` exists, `train_100` is a sample of it, not a part.
  const stemOf = (path: string): string => {
    const baseName = nameOf(path).replace(PART_SUFFIX, '')
    return names.has(baseName) ? nameOf(path) : baseName
  }
  const extensionOf = (path: string): string => DATA_EXTENSION.exec(path)?.[0] ?? ''
  return [...Map.groupBy(paths, stemOf)].flatMap(([name, found]) =>
    isMixed(found, extensionOf)
      ? [...Map.groupBy(found, extensionOf)].map(([extension, sameFormat]) => ({
          name: name + extension,
          paths: sameFormat
        }))
      : { name, paths: found }
  )
}

/** The last path component that names a split wins, so `eval-tasks/train` is a training split. */
function kindOf(path: string): SplitKind | undefined {
  const kinds = path.split('/').map((part) => SPLIT_KEYWORDS.find(([, words]) => words.test(part))?.[0])
  return kinds.findLast((kind) => kind !== undefined)
}

function matchPatterns(paths: readonly string[], patterns: string): string[] {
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
