import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { scratch, writeSet } from '../../data/_sets.ts'
import { layerOf, miniImage } from '../_mini-image.ts'
import { Images } from '../images.ts'
import { STEP, writeBuilder, writeProgram } from './_builder.ts'
import { savedImages } from './_saved.ts'
import { leftOutOfImage } from './build.ts'

const IMAGE = miniImage([layerOf({ 'opt/run': '#!/bin/sh\n' })], { packing: 'none' })

const systemProgram = (name: string): string => `#!/bin/sh\nPATH=/usr/bin:/bin\nexec ${name} "$@"`

/** A folder with a `Dockerfile`, and builders in `bin`. */
async function opened(t: ExecutionContext) {
  const dir = await scratch(t)
  await writeSet(dir, { 'app/Dockerfile': 'FROM x', 'saved.tar': savedImages('podman', [IMAGE], ['x']) })
  const lines: string[] = []
  // The machine's own builders must stay out of reach.
  for (const name of ['cp', 'find', 'sleep']) writeProgram(join(dir, 'bin'), name, systemProgram(name))
  const env = { PATH: join(dir, 'bin') }
  const images = new Images({ dir: join(dir, 'node'), env, onBuild: (line) => lines.push(line) })
  t.teardown(() => images.close())
  return { dir, bin: join(dir, 'bin'), images, lines, folder: join(dir, 'app') }
}

test('the Dockerfile of a folder is built, and the person sees how far it is', async (t) => {
  const { dir, bin, images, lines, folder } = await opened(t)
  writeBuilder(bin, 'docker', join(dir, 'saved.tar'))
  const image = await images.resolve(folder)
  t.deepEqual(lines, [STEP])
  t.like(image, { name: folder, host: '' })
  t.is(image.list.files[1]?.path, 'layers/000.tar')
  t.is((await images.resolve(folder)).list.digest, image.list.digest)
  lines.length = 0
  t.is((await images.resolve(`${folder}@${image.digest}`)).list.digest, image.list.digest)
  t.deepEqual(lines, [], 'a later replica builds nothing')
})

test('a build that fails says why, and one without a builder or a Dockerfile says what is missing', async (t) => {
  const { dir, bin, images, folder } = await opened(t)
  writeProgram(bin, 'docker', "#!/bin/sh\necho 'no such image: x' >&2; exit 3")
  await t.throwsAsync(async () => await images.resolve(folder), {
    code: 'ERR_IMAGE_BUILD',
    message: /docker cannot build .*\(exit code 3\): no such image: x\n.*`docker build /
  })
  await t.throwsAsync(async () => await images.resolve(dir), { message: /has no Dockerfile: / })
  const bare = new Images({ dir: join(dir, 'bare'), env: { PATH: join(dir, 'app') } })
  t.teardown(() => bare.close())
  await t.throwsAsync(async () => await bare.resolve(folder), { message: /install docker, podman or buildah/ })
})

test('a build is for the architecture of most providers, unless the person names a platform', async (t) => {
  const { dir, bin, folder } = await opened(t)
  writeProgram(bin, 'docker', '#!/bin/sh\necho "$2"; exit 1')
  const said = async (providers: string[], more = {}): Promise<string> => {
    const images = new Images({
      dir: join(dir, 'node'),
      env: { PATH: bin, ...more },
      architectures: async () => providers
    })
    t.teardown(() => images.close())
    return (await t.throwsAsync(images.resolve(folder))).message
  }
  t.regex(await said([]), /: --platform=linux\/amd64\n/)
  t.regex(await said(['arm64', 'x64', 'x64']), /: --platform=linux\/amd64\n/)
  t.regex(await said(['x64', 'arm64', 'arm64', 'made-up', 'made-up', 'made-up']), /: --platform=linux\/arm64\n/)
  t.regex(
    await said(['x64'], { DOCKER_DEFAULT_PLATFORM: 'linux/s390x' }),
    /: --platform=linux\/s390x\n.*qemu-user-static/
  )
})

test('a build ends when nobody waits for it any more', async (t) => {
  const { bin, images, folder, lines } = await opened(t)
  writeProgram(bin, 'podman', '#!/bin/sh\necho begun; exec sleep 600')
  const left = new AbortController()
  const built = images.resolve(folder, left.signal)
  while (lines.length === 0) await new Promise((resolve) => setImmediate(resolve))
  left.abort(new Error('left'))
  await t.throwsAsync(built)
})

test('a builder sees no credential files but those that the Dockerfile names', async (t) => {
  const { dir, bin, images, folder } = await opened(t)
  const files = ['.env', '.env.local', '.npmrc', '.aws/credentials', 'src/a.py', 'big/x', 'logs/keep', 'logs/other']
  await writeSet(folder, {
    ...Object.fromEntries(files.map((name) => [name, 'x'])),
    Dockerfile: 'FROM x\nCOPY .npmrc /root/\nCOPY . .\n',
    '.dockerignore': '.env.local\r\n./big/\r\nlogs\r\n!logs/keep\r\n'
  })
  writeProgram(bin, 'docker', `#!/bin/sh\ncd "$5" && find . -type f > '${dir}/seen'; exit 1`)
  await t.throwsAsync(async () => await images.resolve(folder), { code: 'ERR_IMAGE_BUILD' })
  t.deepEqual(
    readFileSync(join(dir, 'seen'), 'utf8').trim().split('\n').sort(),
    ['.dockerignore', '.npmrc', 'Dockerfile', 'logs/keep', 'logs/other', 'src/a.py'].map((name) => `./${name}`)
  )
  t.deepEqual(
    (await leftOutOfImage(folder)).map((line) => line.split(':', 1)[0]),
    ['.aws/credentials', '.env']
  )
})

test('a builder without an engine gives way to one that works, and reports its error if none does', async (t) => {
  const { dir, bin, images, folder } = await opened(t)
  for (const name of ['docker', 'podman']) writeProgram(bin, name, '#!/bin/sh\necho no engine; exit 1')
  await t.throwsAsync(images.resolve(folder), { message: /docker cannot build .*no engine/ })
  writeBuilder(bin, 'podman', join(dir, 'saved.tar'))
  t.like(await images.resolve(folder), { name: folder })
})

test('buildah caches layers, unless a step reads files that its cache does not check', async (t) => {
  const { bin, images, folder } = await opened(t)
  writeProgram(bin, 'buildah', '#!/bin/sh\necho "layers $BUILDAH_LAYERS"; exit 1')
  for (const [flags, message] of [
    ['', /layers true/],
    ['--mount=target=/c,type=cache', /layers true/],
    ['--mount=type=cache,target=/c \\\n --mount=type=bind,source=a,target=/a', /layers false/],
    ['--mount=target=/a', /layers false/]
  ] as const) {
    await writeSet(folder, { Dockerfile: `FROM scratch\nRUN ${flags} make` })
    await t.throwsAsync(images.resolve(folder), { message })
  }
})

test('COPY . . takes earlier results only if the user names them', async (t) => {
  const { bin, images, folder } = await opened(t)
  writeProgram(bin, 'docker', '#!/bin/sh\ncd "$5" && find . -name model.pt; exit 1')
  for (const [lines, ignored, isSeen] of [
    ['COPY . .', '', false],
    ['COPY --chown=1 ["./", "/app"]', '*.log', false],
    ['COPY . .', '!swarm-results', true],
    ['COPY . .\nRUN cp swarm-results/a/model.pt /', '', true]
  ] as const) {
    await writeSet(folder, {
      Dockerfile: `FROM x\n${lines}`,
      '.dockerignore': ignored,
      'swarm-results/a/model.pt': '1'
    })
    t.is((await t.throwsAsync(images.resolve(folder))).message.includes('model.pt'), isSeen, lines)
    t.is((await leftOutOfImage(folder)).length, isSeen ? 0 : 1)
  }
})
