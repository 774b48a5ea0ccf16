/**
 * Generates the reference docs: `.env.example` and `docs/reference/settings.md` from the settings table, the field
 * tables in `docs/reference/job-files.md` and `docs/reference/services.md` from the job and service field definitions,
 * and the routes in `docs/reference/http-api.md`. `npm run gen` writes them, and `npm run check` verifies that they are
 * up to date.
 */
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import {
  CONFIG_GROUPS,
  CONFIG_KEYS,
  type ConfigGroup,
  defaultText,
  defaultWithUnit,
  flagOf,
  groupOf,
  variableOf
} from '../node/core/config/index.ts'
import { settingOf } from '../node/core/config/setting.ts'
import { flagLabel } from '../node/app/submit/job/needs.ts'
import { type Field, JOB_FIELDS, PHASES, SERVICE_FIELDS } from '../node/jobs/fields/table.ts'
import { prometheusRules } from '../node/jobs/alerts/prometheus-rules.ts'
import { SECTIONS } from '../node/app/http/operations.ts'
import { ROOT } from './root.ts'

/** The beginning of `docs/reference/settings.md`. */
const INTRODUCTION = [
  '# Node settings and environment variables',
  '',
  '<!-- Written by `npm run gen` from node/core/config/groups/: change it there. -->',
  '',
  'A node reads each setting from the first of:',
  '',
  '1. a flag of `swarm start`;',
  '2. an environment variable, or a line in the `.env` file of a Git clone (copy [`.env.example`](../../.env.example));',
  '3. `config.json` in the data directory, which `swarm config set` and `swarm provider set` write.',
  '',
  'The exception is [`only`](../guides/privacy.md): a flag or variable can narrow its saved value, but cannot widen it.',
  '',
  '`swarm config` prints every setting with its value and source. Lists are comma-separated.',
  '',
  'A setting has the same name in every command:',
  '',
  '```sh',
  'swarm start --memory 8GB --max-term 24h',
  'swarm provider set --max-term 24h',
  'swarm config set max-term 24h',
  '```',
  '',
  'Times are written like `90s`, `10m` or `7d`, and sizes like `512MB`, `8GB` or `8GiB`. A size is rounded up to whole MiB, or to',
  'whole GiB if its variable ends in `_GIB`. In a variable, a number without a unit gets the unit in the name, such as MiB for',
  '`_MIB`, or else milliseconds. Keys of `config.json` follow the variables: `SWARM_MEMORY_MIB` is `memoryMib`.'
]

const HEADINGS: Record<ConfigGroup, string> = {
  node: 'Node',
  network: 'Network',
  provider: 'Provider: resources, access and limits',
  jobs: 'Jobs'
}

/** The text of `.env.example`: every variable with its default, commented out. */
export function envExample(): string {
  const lines = [
    '# Settings of a Swarm node. Copy this file to .env in the same directory, and uncomment the lines that you change.',
    '# `npm start` and `scripts/swarm` read it. Flags override environment variables, which override config.json.'
  ]
  for (const group of CONFIG_GROUPS) {
    lines.push('', `## ${HEADINGS[group]}`)
    for (const key of CONFIG_KEYS.filter((name) => groupOf(name) === group)) {
      const setting = settingOf(key)
      const defaultValue = setting.defaultText === undefined ? defaultText(key) : ''
      lines.push(
        '',
        `# ${setting.description}.`,
        `# Accepted: ${setting.kind.accepted}. Default: ${defaultWithUnit(key)}.`,
        `#${variableOf(key)}=${defaultValue}`
      )
    }
  }
  return `${lines.join('\n')}\n`
}

/** The text of `docs/reference/settings.md`. */
export function settingsPage(): string {
  const tables = CONFIG_GROUPS.flatMap((group) => [
    `## ${HEADINGS[group]}`,
    '',
    '| variable | flag | default | description |',
    '|---|---|---|---|',
    ...CONFIG_KEYS.filter((key) => groupOf(key) === group).map(settingRow),
    ''
  ])
  return `${[...INTRODUCTION, '', ...tables].join('\n').trimEnd()}\n`
}

function settingRow(key: (typeof CONFIG_KEYS)[number]): string {
  return tableRow(`\`${variableOf(key)}\``, `\`${flagOf(key)}\``, defaultWithUnit(key), settingOf(key).description)
}

function tableRow(...cells: string[]): string {
  return `| ${cells.map((cell) => cell.replaceAll('|', '\\|')).join(' | ')} |`
}

/** Returns a page with its field tables regenerated. Each table follows a marker comment. */
function withFieldTables(file: string): string {
  const rowOf = ([name, { kind, meaning, inFiles = name, page, isFlagOnly }]: [string, Field]): string =>
    tableRow(
      isFlagOnly ? '(flag only)' : page === undefined ? `\`${inFiles}\`` : `[\`${inFiles}\`](${page})`,
      name === 'command' ? 'after `--`' : `\`${flagLabel(name)}\`${kind.repeat === 'adds' ? ' (repeatable)' : ''}`,
      meaning
    )
  const rows = {
    job: Object.entries<Field>(JOB_FIELDS).map(rowOf),
    service: Object.entries<Field>(SERVICE_FIELDS).map(rowOf),
    phase: Object.entries(PHASES).map(([name, { meaning }]) =>
      tableRow(`\`${name}\``, `\`--timeout ${name}=…\``, meaning)
    )
  }
  return readOrEmpty(file).replaceAll(
    /(<!-- `npm run gen` writes the fields of a (job|service|phase) .*-->\n\n)(?:\|.*\n)*/g,
    (_, comment: string, tableName: keyof typeof rows) =>
      `${comment}${['| field | flag | description |', '|---|---|---|', ...rows[tableName]].join('\n')}\n`
  )
}

/** The groups of operations that most clients need. The manual leaves the others' descriptions to the OpenAPI document. */
const DESCRIBED_SECTIONS = ['Submit a workload', 'Jobs']

function routeLabel(name: string): string {
  return `\`${name.replaceAll(/:(\w+)/g, '{$1}')}\``
}

/** `docs/reference/http-api.md`: its handwritten introduction, tables of the main operations, and an index of the rest. */
function apiPage(): string {
  const introduction = /^[^]*<!-- `npm run gen` writes the rest .*-->\n/.exec(
    readOrEmpty('docs/reference/http-api.md')
  )?.[0]
  if (introduction === undefined)
    throw new Error('docs/reference/http-api.md lacks the comment "`npm run gen` writes the rest …"')
  const sections = Object.entries(SECTIONS)
  const described = sections.filter(([heading]) => DESCRIBED_SECTIONS.includes(heading))
  const others = sections.filter(([heading]) => !DESCRIBED_SECTIONS.includes(heading))
  const tables = described.flatMap(([heading, operations]) => [
    `## ${heading}`,
    '',
    '| operation | description |',
    '|---|---|',
    ...Object.entries(operations).map(([name, [summary, , , media]]) =>
      tableRow(routeLabel(name), media === undefined ? summary : `${summary} (\`${media}\`)`)
    ),
    ''
  ])
  const index = [
    '## Other operations',
    '',
    '`GET /openapi.json` describes each of these, with its fields and an example.',
    '',
    ...others.map(([heading, operations]) => `- **${heading}:** ${Object.keys(operations).map(routeLabel).join(', ')}`),
    ''
  ]
  return [introduction, ...tables, ...index].join('\n')
}

/** The path and generator of each generated file. */
const DOCUMENTS: ReadonlyArray<readonly [string, () => string]> = [
  ['.env.example', envExample],
  ['docs/reference/settings.md', settingsPage],
  ['docs/reference/job-files.md', () => withFieldTables('docs/reference/job-files.md')],
  ['docs/reference/services.md', () => withFieldTables('docs/reference/services.md')],
  ['docs/reference/http-api.md', apiPage],
  ['docs/prometheus-rules.yaml', prometheusRules],
  ['charts/swarm/prometheus-rules.yaml', prometheusRules]
]

export const DOCUMENT_FILES: readonly string[] = DOCUMENTS.map(([file]) => file)

function readOrEmpty(name: string): string {
  try {
    return readFileSync(join(ROOT, name), 'utf8')
  } catch {
    return ''
  }
}

/** Returns one message per out-of-date file. */
export function staleDocuments(): string[] {
  return DOCUMENTS.filter(([file, text]) => readOrEmpty(file) !== text()).map(
    ([file]) => `${file} is out of date: run \`npm run gen\``
  )
}

export function writeDocuments(): void {
  for (const [file, text] of DOCUMENTS) writeFileSync(join(ROOT, file), text())
}
