/** Advice for scripts with Windows line endings. Their errors, such as `./run.sh: not found`, hide the cause. */
import { closeSync, openSync, readSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { shellWord } from '../format/text.ts'

/** Linux reads no more of a `#!` line. */
const HEAD_BYTES = 256
const SHELL_SHEBANG = /^#!.*\b(?:ba|da|z)?sh\b/
const INTERPRETER_ERROR = /: (?:required file )?not found$|bad interpreter|\benv: |failed to execute/

/** Looks at the files that the error or the command names. */
export function lineEndingsAdvice(error: string, dir: string, command: readonly string[]): string | undefined {
  const words = [error, ...command].flatMap((text) => [text, ...text.split(/[\s:;&|'"]+/)])
  const script = words.find((word) => {
    const head = headOf(join(dir, word))
    if (!head.includes('\r\n')) return false
    // Python and most other languages accept CRLF, except in the `#!` line.
    return word.endsWith('.sh') || SHELL_SHEBANG.test(head) || (head.startsWith('#!') && INTERPRETER_ERROR.test(error))
  })
  if (script === undefined) return undefined
  return `${script} has Windows line endings (CRLF): convert it with \`perl -pi -e 's/\\r$//' ${shellWord(join(dir, script))}\``
}

/** Empty unless the path is a readable file. */
function headOf(path: string): string {
  try {
    if (!statSync(path).isFile()) return ''
    using stack = new DisposableStack()
    const head = Buffer.alloc(HEAD_BYTES)
    return head.toString('latin1', 0, readSync(stack.adopt(openSync(path, 'r'), closeSync), head))
  } catch {
    return ''
  }
}
