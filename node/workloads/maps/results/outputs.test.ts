import { type FileHandle, mkdtemp, open, readFile, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { mock } from 'node:test'
import test from 'ava'
import { Outcomes } from './outcomes.ts'
import { Outputs, RESULTS_FILE } from './outputs.ts'

test.serial('results.txt has each output once, also if the disk was full halfway through a write', async (t) => {
  const dir = await mkdtemp(join(tmpdir(), 'swarm-outputs-'))
  t.teardown(() => rm(dir, { recursive: true }))
  const pieces = { count: 2, keys: BigUint64Array.of(1n, 2n) }
  const outcomes = new Outcomes(dir, pieces, { isNumbered: false, namesOf: () => [] })
  const outputs = await Outputs.open(dir, join(dir, 'results'), outcomes)
  t.teardown(() => outputs.close())
  const finish = async (piece: number, text: string) => {
    const position = outputs.add(Buffer.from(text))
    await outputs.sync()
    outcomes.save([{ piece, exit: 0, tookMs: 1, tries: 1, provider: 'anna', files: [], ...position }])
  }
  await finish(0, 'first\n')
  await outputs.arrange()
  await finish(1, 'second\n')

  await using handle = await open(dir)
  const prototype = Object.getPrototypeOf(handle) as FileHandle
  const fullDisk = mock.method(prototype, 'appendFile', async function (this: FileHandle, data: Buffer) {
    await this.write(data.subarray(0, 3))
    throw new Error('ENOSPC')
  })
  await t.throwsAsync(outputs.arrange(), { message: 'ENOSPC' })
  fullDisk.mock.restore()

  await outputs.arrange()
  t.is(await readFile(join(dir, 'results', RESULTS_FILE), 'utf8'), 'first\nsecond\n')
})
