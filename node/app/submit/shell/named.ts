/** Finds which of the things that a job lacks are named by its command or code. They must be sent or declined. */
import { lstatSync } from 'node:fs'
import { relative } from 'node:path'
import { someNames } from '../../../core/text/some-names.ts'
import { shownName } from '../../../files/archive/byte-names.ts'
import { pathBelow } from '../../../lease/sandbox/variable-paths.ts'
import { UsageError } from '../../command/errors.ts'
import { plain, shellWord } from '../../format/text.ts'
import { recipeText } from '../job/recipe.ts'
import { Mentions } from './mentions.ts'
import { isGitHistory, isOutside, type Missing, type ShellProject, withMissing } from './missing.ts'
import { isDeclined, outsidePaths } from './outside.ts'
import { isOfCiService } from './variable-rules.ts'
import { variablesIn } from './variables.ts'

const MAX_NAMES = 8

/** Sets `named`, and adds the named paths outside the project. */
export async function withNamed(project: ShellProject, missing: readonly Missing[]): Promise<Missing[]> {
  const { dir, root, env } = project
  if (project.isOpen === true) return [...missing]
  const mentions = await Mentions.of(project)
  const names = missing.flatMap(({ kind, name }) => (kind === 'variable' && !isOfCiService(name, env) ? name : []))
  const variables = variablesIn(mentions.text, names)
  const outer = outsidePaths(project, mentions.all)
  const above = outer.filter((path) => pathBelow(root, path) !== undefined)
  const namedOf = (item: Missing): string[] => {
    const { kind, name, paths = [] } = item
    if (kind === 'variable') return variables.has(name) ? [name] : []
    if (kind === 'repository') return isGitHistory(item) ? [] : above.map((path) => relative(dir, path))
    const [top] = paths
    if (top === undefined || !paths.some((path) => mentions.has(path)) || isDeclined(top, project)) return []
    return [relative(dir, top) + (lstatSync(top, { throwIfNoEntry: false })?.isDirectory() === true ? '/' : '')]
  }
  const outside = outer.filter((path) => !above.includes(path))
  return [
    ...missing.map((item) => ({ ...item, named: namedOf(item) })),
    ...outside.map((name): Missing => ({ kind: 'path', name, label: shownName(name), fields: {}, named: [name] }))
  ]
}

export function isNamed({ named = [] }: Missing): boolean {
  return named.length > 0
}

export function namedText(items: readonly Missing[]): string {
  return `the command or its code names ${someNames(namesOf(items), MAX_NAMES)}, which the job would not get`
}

/** @param hasFlags false for the clients and agents, which have only the fields of a job file */
export function namedError(items: readonly Missing[], hasFlags = true): UsageError {
  const offered = items.filter((item) => !isOutside(item))
  const paths = namesOf(items.filter(({ kind }) => kind !== 'variable'))
  const variables = namesOf(items.filter(({ kind }) => kind === 'variable'))
  const datasets = namesOf(
    items.filter((item) => (hasFlags ? isOutside(item) : (item.fields.repository ?? isOutside(item))))
  )
  const ignored = paths.filter((path) => !datasets.includes(path))
  const dataFlags = hasFlags ? datasets.map((path) => `--data NAME=${shellWord(path)}`) : []
  const toSend = [
    hasFlags && offered.length > 0 && `add ${recipeText({ flags: withMissing({}, offered) })}`,
    !hasFlags && ignored.length > 0 && `list ${ignored.map((path) => `!${anchored(path)}`).join(', ')} in .swarmignore`,
    datasets.length > 0 &&
      `add ${dataFlags.join(' ') || `${datasets.join(', ')} to \`data\``} and read it from $SWARM_DATA/NAME`
  ]
  const toDecline = [
    paths.length > 0 && `list ${paths.map(anchored).join(', ')} in .swarmignore`,
    variables.length > 0 && `add ${variables.map((name) => `--env ${name}=`).join(' ')}`
  ]
  const listed = (ways: Array<string | false>): string => ways.filter(Boolean).join(', and ')
  return new UsageError(
    namedText(items),
    `to send: ${listed(toSend)}; to decline: ${listed(toDecline)}; ${hasFlags ? '--no-strict' : '`strict: false`'} only reports`
  )
}

/** Without the slash, `data/` would also exclude `src/data/`. */
function anchored(path: string): string {
  return /^(\.\.)?\//.test(path) ? path : `/${path}`
}

function namesOf(items: readonly Missing[]): string[] {
  return [...new Set(items.flatMap(({ named = [] }) => named))].map((name) => plain(shownName(name)))
}
