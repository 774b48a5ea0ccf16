import { mkdtempDisposable, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import test from 'ava'
import type { S3Client } from './s3-client.ts'
import { findFiles } from './upload-files.ts'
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

const onLinux = process.platform === 'linux' ? test : test.skip

onLinux('[needs Linux] a name that is not UTF-8 is refused with that reason', async (t) => {
  await using folder = await mkdtempDisposable(`${tmpdir()}/swarm-upload-`)
  await writeFile(Buffer.from([...Buffer.from(`${folder.path}/n`), 0xe9]), '')
  await t.throwsAsync(findFiles([{ folder: folder.path, prefix: '' }]), { message: /is not UTF-8/ })
})
