import test from 'ava'
import type { S3Client } from './s3-client.ts'
import { uploadFiles } from './upload.ts'

test('nothing is written if a name would leave the prefix', async (t) => {
  const written: string[] = []
  const upload = async (name: string): Promise<unknown> => {
    const files = ['out/a', `out/${name}`].map((key) => ({
      key,
      sizeBytes: 1,
      put: async () => `${written.push(key)}`
    }))
    return await uploadFiles({} as S3Client, { files, skipped: [] }, { signal: new AbortController().signal })
  }
  for (const name of ['../x', 'a/../../x', '..', '.', '', '/x', '..\\x'])
    await t.throwsAsync(upload(name), { message: /cannot be the key/ })
  await upload('..a/.b..')
  t.deepEqual(written, ['out/a', 'out/..a/.b..'])
})
