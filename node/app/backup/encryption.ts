/** Encrypts and decrypts streams with a passphrase, in the age format. */
import { createReadStream } from 'node:fs'
import { open, stat } from 'node:fs/promises'
import { Decrypter, Encrypter } from 'age-encryption'
import { webStream } from '../../core/web-stream.ts'
import { BackupError, damagedBackupError, notABackupError, type OnProgress } from './format.ts'

const AGE_HEADER_PREFIX = Buffer.from('age-encryption.org/v1\n-> scrypt ')

/** @param workFactor the logarithm of scrypt's cost. Defaults to age's own, which needs 256 MiB of memory. */
export async function* encrypt(
  plaintext: AsyncIterable<Uint8Array>,
  passphrase: string,
  workFactor?: number
): AsyncGenerator<Uint8Array> {
  const encrypter = new Encrypter()
  encrypter.setPassphrase(passphrase)
  if (workFactor !== undefined) encrypter.setScryptWorkFactor(workFactor)
  yield* await encrypter.encrypt(webStream(plaintext))
}

/**
 * Runs the checks that need no passphrase, and returns the file's size.
 * @throws BackupError
 */
export async function checkEncrypted(file: string): Promise<number> {
  const throwUnreadable = (cause: NodeJS.ErrnoException): never => {
    const reason = cause.code === 'ENOENT' ? 'does not exist: check its path' : `cannot be read (${cause.message})`
    throw new BackupError('ERR_BACKUP_FILE', `${file} ${reason}`, { cause })
  }
  const info = await stat(file).catch(throwUnreadable)
  if (!info.isFile()) throw notABackupError(file)
  await using handle = await open(file).catch(throwUnreadable)
  const { buffer, bytesRead } = await handle.read(Buffer.alloc(AGE_HEADER_PREFIX.length))
  if (!buffer.subarray(0, bytesRead).equals(AGE_HEADER_PREFIX.subarray(0, bytesRead))) throw notABackupError(file)
  if (bytesRead < AGE_HEADER_PREFIX.length) throw damagedBackupError(file)
  return info.size
}

/**
 * Each chunk is authenticated, but truncation is detected only at the end of the stream.
 * @throws BackupError
 */
export async function* decrypt(file: string, passphrase: string, onProgress?: OnProgress): AsyncGenerator<Buffer> {
  const sizeBytes = await checkEncrypted(file)
  const decrypter = new Decrypter()
  decrypter.addPassphrase(passphrase)
  const source = createReadStream(file)
  try {
    for await (const chunk of await decrypter.decrypt(webStream(source))) {
      onProgress?.(source.bytesRead, sizeBytes)
      yield Buffer.from(chunk.buffer, chunk.byteOffset, chunk.byteLength)
    }
  } catch (cause) {
    if (!(cause as Error).message.startsWith('no identity matched')) throw damagedBackupError(file, cause)
    const message = `the passphrase does not open ${file}, so nothing was restored: check it and try again`
    throw new BackupError('ERR_BACKUP_PASSPHRASE', message, { cause })
  } finally {
    source.destroy()
  }
}
