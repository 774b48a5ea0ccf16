/** Reads the inline metadata of a script (PEP 723). */
import { existsSync, statSync } from 'node:fs'
import { basename } from 'node:path'
import * as z from 'zod'
import { peekText } from '../../../../core/disk/text-file.ts'
import { LayerError, LayerErrorCode } from '../../errors.ts'

const BLOCK = /^# \/\/\/ script\r?\n((?:#(?: .*)?\r?\n)*)# \/\/\/$/m

const Metadata = z.looseObject({
  dependencies: z.array(z.string()).default([]),
  'requires-python': z.string().optional(),
  tool: z.looseObject({ uv: z.looseObject({}).prefault({}) }).prefault({})
})

export interface ScriptMetadata {
  name: string
  path: string
  dependencies: string[]
  python: string | undefined
  /** Set if installing only `dependencies` would differ from what uv installs. Explains why. */
  problem: string | undefined
}

/** Undefined if the file has no metadata. @throws LayerError requirements */
export async function readScriptMetadata(path: string): Promise<ScriptMetadata | undefined> {
  if (statSync(path, { throwIfNoEntry: false })?.isFile() !== true) return undefined
  const block = BLOCK.exec(peekText(path))?.[1]
  if (block === undefined) return undefined
  const { parse } = await import('smol-toml')
  const name = basename(path)
  try {
    const { dependencies, 'requires-python': python, tool } = Metadata.parse(parse(block.replaceAll(/^# ?/gm, '')))
    const [setting] = Object.keys(tool.uv)
    const uvOnlyConfig = existsSync(`${path}.lock`) ? `${name}.lock` : setting && `tool.uv.${setting} in ${name}`
    const problem = uvOnlyConfig && `only uv reads ${uvOnlyConfig}: start the script with \`uv run ${name}\``
    return { name, path, dependencies, python, problem }
  } catch (cause) {
    throw new LayerError(LayerErrorCode.requirements, `the \`# /// script\` block of ${name} is not valid`, { cause })
  }
}
