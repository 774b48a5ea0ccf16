/** Reads the commands of the README, for the tests that run them. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { ROOT } from '../root.ts'
import { codeBlocks } from './markdown.ts'

/** The shell blocks of the README, in order. */
export function readmeBlocks(): string[] {
  return codeBlocks(readFileSync(join(ROOT, 'README.md'), 'utf8')).flatMap(({ language, text }) =>
    language === 'sh' ? [text] : []
  )
}

/** The only code block that matches. @throws Error if there is none, or more than one */
export function readmeBlock(pattern: RegExp): string {
  const found = readmeBlocks().filter((block) => pattern.test(block))
  if (found.length !== 1)
    throw new Error(`${found.length} code blocks of the README match ${pattern}, and its tests need exactly one`)
  return found[0] as string
}

/** The commands of a block, one on each line, without comments. */
export function commandsOf(block: string): string[] {
  return block.split('\n').flatMap((line) => {
    const command = line.replace(/(^|\s+)#.*$/, '').trim()
    return command === '' ? [] : [command]
  })
}
