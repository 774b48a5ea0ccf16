import test from 'ava'
import type { Images, PinnedImage } from './images.ts'
import { jobImage, OwnImages, type PackageFinder } from './own-images.ts'

const digest = 'ab'.repeat(32)
const pinned = {
  name: '/home/ann/mine.tar',
  digest: `sha256:${'cd'.repeat(32)}`,
  host: '',
  root: '/home/ann/mine.tar',
  list: { digest, bytes: new Uint8Array(7), sizeBytes: 100 },
  holding: { name: 'first' }
} as unknown as PinnedImage

function setUp() {
  const kept: string[][] = []
  const images = {
    resolve: async () => pinned,
    reopen: async (root: string) => ({ name: `again ${root}` }),
    retain: async (digests: Set<string>) => void kept.push([...digests])
  }
  const packages = { ...images, retain: async () => {} } as unknown as PackageFinder
  const jobs: Record<string, ReturnType<typeof jobImage>> = { 'j-1': jobImage(pinned) }
  const make = () => new OwnImages(images as unknown as Images, (job) => jobs[job], packages)
  return { make, jobs, kept }
}

test('the members of a job get its image, also after a restart of the node, and no other job does', async (t) => {
  const { make } = setUp()
  const own = make()
  t.is((await own.resolve('x')).list.digest, digest)
  t.like(await own.holding('j-1', digest), { name: 'first' })
  const restarted = make()
  t.like(await restarted.holding('j-1', digest), { name: 'again /home/ann/mine.tar' })
  t.is(await restarted.holding('j-1', 'ee'.repeat(32)), undefined)
  t.is(await restarted.holding('j-2', digest), undefined)
})

test('providers learn the name of an image file, and not where it lies', (t) => {
  t.is(jobImage(pinned).name, `mine.tar@sha256:${'cd'.repeat(32)}`)
})

test('an image is kept while a job needs it, and while one is being submitted', async (t) => {
  const { make, jobs, kept } = setUp()
  const own = make()
  await own.resolve('x')
  delete jobs['j-1']
  await own.retain([])
  await own.retain([])
  t.deepEqual(kept, [[digest], []])
})
