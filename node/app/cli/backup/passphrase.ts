/** Reads a passphrase from a hidden prompt, a file or stdin. An argument would show in `ps` and the shell's history. */
import { isUtf8 } from 'node:buffer'
import { createReadStream } from 'node:fs'
import { createInterface } from 'node:readline'
import { decodeText, lossyText } from '../../../core/disk/text-file.ts'
import { backgroundError, UsageError } from '../../command/errors.ts'
import type { Sink } from '../../terminal/output.ts'
import { canAsk, isInteractive } from '../../terminal/question.ts'

const MIN_LENGTH = 10
const MAX_BYTES = 4096

/**
 * Returns undefined on Ctrl+C or Ctrl+D.
 * @param isNew whether the user is choosing a new passphrase, which must be long enough and typed twice
 */
export async function readPassphrase(err: Sink, file: string | undefined, isNew: boolean): Promise<string | undefined> {
  // With --json too, since there is no default.
  const terminal = { err, json: false }
  if ((file ?? '-') === '-' && isInteractive(terminal)) {
    if (!canAsk(terminal)) throw backgroundError('there is no passphrase', 'add --passphrase-file PATH')
    return await promptForPassphrase(err, isNew)
  }
  if (file !== undefined) return validatePassphrase(await readLine(file, isNew), isNew)
  throw new UsageError(
    'there is no terminal to ask for the passphrase',
    'add --passphrase-file PATH, or --passphrase-file - to read it from stdin'
  )
}

function validatePassphrase(passphrase: string, isNew: boolean): string {
  if (isNew && passphrase.length < MIN_LENGTH)
    throw new UsageError(`the passphrase has fewer than ${MIN_LENGTH} characters`, 'use several random words')
  if (passphrase === '') throw new UsageError('the passphrase is empty', 'use the one that the backup was written with')
  return passphrase
}

async function readLine(file: string, isNew: boolean): Promise<string> {
  let bytes = Buffer.alloc(0)
  try {
    for await (const chunk of file === '-' ? process.stdin : createReadStream(file)) {
      bytes = Buffer.concat([bytes, chunk as Buffer])
      if (bytes.length > MAX_BYTES) break
    }
  } catch (error) {
    // Omit the path from the message: the user may have passed the passphrase itself.
    const { code } = error as NodeJS.ErrnoException
    throw new UsageError(`cannot read the passphrase file (${code})`, 'check the path after --passphrase-file')
  }
  const notOneLine = new UsageError(`the passphrase must be one line of UTF-8 text, of at most ${MAX_BYTES} bytes`)
  if (bytes.length > MAX_BYTES) throw notOneLine
  // An existing backup may have been encrypted with any valid UTF-8, even with NUL bytes.
  const text = !isNew && isUtf8(bytes) ? lossyText(bytes) : decodeText(bytes, 'the passphrase file')
  const line = text.replace(/[\r\n]+$/, '')
  if (/[\r\n]/.test(line)) throw notOneLine
  return line
}

async function promptForPassphrase(err: Sink, isNew: boolean): Promise<string | undefined> {
  // Without an output stream, readline supports line editing but echoes nothing.
  using terminal = createInterface({ input: process.stdin, terminal: true, historySize: 0 })
  terminal.on('SIGINT', () => terminal.close())
  const lines = terminal[Symbol.asyncIterator]()
  const prompt = async (question: string): Promise<string | undefined> => {
    err.write(`${err.colors.bold(question)} `)
    const input = await lines.next()
    err.line()
    return input.done === true ? undefined : input.value
  }
  const first = await prompt(isNew ? `Choose a passphrase (at least ${MIN_LENGTH} characters):` : 'Passphrase:')
  if (first === undefined) return undefined
  validatePassphrase(first, isNew)
  const second = isNew ? await prompt('Repeat it:') : first
  if (second === undefined || second === first) return second
  throw new UsageError('the two passphrases differ, so no backup was written', 'repeat the command')
}
