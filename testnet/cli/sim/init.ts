/** `sim init`: writes a commented scenario to start from. */
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { UsageError } from '../../../node/app/command/errors.ts'
import { CODE_FOLDER, IS_PACKAGE, SUGGESTED_COMMANDS } from '../../../node/core/installation.ts'
import { runAction } from './action.ts'

/** The scenario that the command writes. */
export const TEMPLATE = join(import.meta.dirname, '..', '..', 'experiment', 'template.yaml')

/**
 * The schema path as it appears in the template. If Swarm is installed as a package, it is replaced with the absolute
 * path.
 */
const SCHEMA = 'testnet/experiment/scenario.schema.json'

/**
 * Runs the command.
 * @param file the output file. If undefined, the scenario goes to stdout.
 */
export function initScenario(file: string | undefined, { force, json }: { force?: true; json?: true }): Promise<void> {
  return runAction(json, async ({ out, err, json: asJson }) => {
    const text = readFileSync(TEMPLATE, 'utf8')
      .replace('scripts/swarm-testnet', SUGGESTED_COMMANDS.testnet)
      .replace(SCHEMA, IS_PACKAGE ? join(CODE_FOLDER, SCHEMA) : SCHEMA)
    if (file === undefined) {
      if (asJson) out.line(JSON.stringify({ scenario: text }))
      else out.write(text)
      return
    }
    if (existsSync(file) && force !== true)
      throw new UsageError(`${file} exists already`, 'name another file, or overwrite it with --force')
    writeFileSync(file, text)
    if (asJson) out.line(JSON.stringify({ file }))
    err.line(`wrote ${file}; next: ${SUGGESTED_COMMANDS.testnet} sim run ${file}`)
  })
}
