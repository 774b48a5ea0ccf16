/**
 * Generates the JSON Schemas that editors use for Swarm's user-written files, and the types for the Python and
 * TypeScript clients. `npm run gen` writes them, and `npm run check` verifies that they are up to date.
 */
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { jobJsonSchema } from '../node/app/submit/job-schema.ts'
import { serviceJsonSchema } from '../node/app/engines/service/service-schema.ts'
import { stepsJsonSchema } from '../node/app/submit/pipeline/steps-schema.ts'
import { studyJsonSchema } from '../node/app/submit/study/study-schema.ts'
import { scenarioJsonSchema } from '../testnet/experiment/schema.ts'
import { CLIENT_TYPES, clientTypes } from './client-types.ts'
import { pythonFields } from './python-fields.ts'
import { ROOT } from './root.ts'
import { pythonRelease } from './python-release.ts'

/** The path and generator of each file. */
const FILES: ReadonlyArray<readonly [string, () => string]> = [
  ['node/app/cli/run/job.schema.json', () => schemaText(jobJsonSchema)],
  ['node/app/cli/serve/service.schema.json', () => schemaText(serviceJsonSchema)],
  ['node/app/cli/step-runs/steps.schema.json', () => schemaText(stepsJsonSchema)],
  ['node/app/cli/tune/study.schema.json', () => schemaText(studyJsonSchema)],
  ['testnet/experiment/scenario.schema.json', () => schemaText(scenarioJsonSchema)],
  ['node/python/swarm/_client/fields.py', pythonFields],
  ['node/python/swarm/_client/oldest_release.py', pythonRelease],
  [CLIENT_TYPES, clientTypes]
]

export const SCHEMA_FILES: readonly string[] = FILES.map(([file]) => file)

/** Serializes a schema as the formatter would: a string array goes on one line if that fits in 120 characters. */
function schemaText(schema: () => unknown): string {
  const stringArray = /^(.*)\[\n\s+("[^"\n]*"(?:,\n\s+"[^"\n]*")*)\n\s+\](,?)$/gm
  const inline = (original: string, start: string, list: string, end: string): string => {
    const line = `${start}[${list.replaceAll(/,\n\s+/g, ', ')}]${end}`
    return line.length <= 120 ? line : original
  }
  return `${JSON.stringify(schema(), null, 2).replaceAll(stringArray, inline)}\n`
}

/** Returns one message per out-of-date file. */
export function staleSchemas(): string[] {
  return FILES.filter(([file, text]) => readOrEmpty(file) !== text()).map(
    ([file]) => `${file} is out of date: run \`npm run gen\``
  )
}

function readOrEmpty(file: string): string {
  try {
    return readFileSync(join(ROOT, file), 'utf8')
  } catch {
    return ''
  }
}

export function writeSchemas(): void {
  for (const [file, text] of FILES) writeFileSync(join(ROOT, file), text())
}
