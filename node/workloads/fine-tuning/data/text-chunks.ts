/** Streams the text of a file, which may be gzipped. */
import { createReadStream } from 'node:fs'
import { pipeline } from 'node:stream'
import { createGunzip } from 'node:zlib'
import { decodeStream, TextFileError } from '../../../core/disk/text-file.ts'
import { ExamplesError } from './errors.ts'

/** @throws ExamplesError */
export async function* textChunks(path: string, isGzipped: boolean): AsyncGenerator<string> {
  try {
    yield* decodeStream(isGzipped ? gunzipped(path) : createReadStream(path), path)
  } catch (error) {
    throw error instanceof TextFileError ? new ExamplesError(error.problem, error.hint) : error
  }
}

async function* gunzipped(path: string): AsyncGenerator<Buffer> {
  try {
    yield* pipeline(createReadStream(path), createGunzip(), () => {})
  } catch (error) {
    throw new ExamplesError(`this gzip file is damaged: ${(error as Error).message}`, 'download or compress it again')
  }
}
