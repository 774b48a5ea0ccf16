/** Encrypts and decrypts streams with a passphrase, in the age format. */
import { createReadStream } from 'node:fs'
import { open, stat } from 'node:fs/promises'
import { Decrypter, Encrypter } from 'age-encryption'
import { webStream } from '../../core/web-stream.ts'
import { BackupError, damagedFile, foreignFile, type OnProgress } from './format.ts'

const AGE_START = Buffer.from('age-encryption.org/v1\n-> scrypt ')

/** @param workFactor the logarithm of scrypt's cost. Default: that of age, which takes 256 MiB */
export async function* encrypt(
  plain: AsyncIterable<Uint8Array>,
  passphrase: string,
  workFactor?: number
): AsyncGenerator<Uint8Array> {
  const encrypter = new Encrypter()
  encrypter.setPassphrase(passphrase)
  if (workFactor !== undefined) encrypter.setScryptWorkFactor(workFactor)
  yield* await encrypter.encrypt(webStream(plain))
}

/** Checks what can be known without the passphrase, and returns the file's size. @throws BackupError */
export async function checkEncrypted(file: string): Promise<number> {
  const unreadable = (cause: NodeJS.ErrnoException): never => {
    const why = cause.code === 'ENOENT' ? 'does not exist: check its path' : `cannot be read (${cause.message})`
    throw new BackupError('ERR_BACKUP_FILE', `${file} ${why}`, { cause })
  }
  const info = await stat(file).catch(unreadable)
  if (!info.isFile()) throw foreignFile(file)
  await using handle = await open(file).catch(unreadable)
  const { buffer, bytesRead } = await handle.read(Buffer.alloc(AGE_START.length))
  if (!buffer.subarray(0, bytesRead).equals(AGE_START.subarray(0, bytesRead))) throw foreignFile(file)
  if (bytesRead < AGE_START.length) throw damagedFile(file)
  return info.size
}

/** Each chunk is authenticated, but only the end shows that none is missing. @throws BackupError */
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
    if (!(cause as Error).message.startsWith('no identity matched')) throw damagedFile(file, cause)
    const message = `the passphrase does not open ${file}, so nothing was restored: check it and try again`
    throw new BackupError('ERR_BACKUP_PASSPHRASE', message, { cause })
  } finally {
    source.destroy()
  }
}
