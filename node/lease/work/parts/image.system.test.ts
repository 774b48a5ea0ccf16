/** The kinds of images that people have, each made of this machine's own programs. */
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import test from 'ava'
import { hostLayer, layerOf } from '../../../files/images/_mini-image.ts'
import { unavailableReason } from '../../../machine/privileged/_lab.ts'
import { Sandboxes } from '../../../machine/privileged/_sandboxes.ts'
import { mountProblem } from '../../../machine/privileged/mounts/attach.ts'
import { LayerStore } from '../../image/layer-store.ts'
import { imageProgram } from '../../runtime/image-program.ts'
import { LeaseImage } from './image.ts'

const sandboxes = new Sandboxes('k')
const { privileged } = sandboxes
const reason = (await unavailableReason()) || ((await mountProblem('image', sandboxes.newFolder())) ?? '')
const real = reason === '' ? test.serial : test.serial.skip
const NEEDS = `[needs root, bubblewrap, overlays with mapped users${reason === '' ? '' : `: ${reason}`}]`

const layers = new LayerStore({ dir: sandboxes.newFolder(), maxBytes: 10e9, privileged })
test.before(async () => await layers.open())
test.after.always(async () => {
  await layers.close()
  await sandboxes.close()
})

interface Kind {
  config?: Record<string, unknown>
  architecture?: string
  command: string[]
  gpus?: number
  hasFiles?: boolean
  /** For a private image, whose list has this digest. */
  owned?: { digest: string; requester: string; onFetch: () => void }
  /** The layers arrive only once the lease has reported that they are on their way. */
  onPreparing?: (line: string) => void
}

/** Runs a command in an image of these layers, and resolves with what it printed. */
const run = async (
  tars: Buffer[],
  { config = {}, architecture = 'amd64', command, gpus = 0, hasFiles, owned, onPreparing }: Kind
) => {
  const { name, spec } = await sandboxes.create()
  const folder = sandboxes.newFolder()
  const settings = JSON.stringify({ os: 'linux', architecture, config })
  const contents = [Buffer.from(settings), ...tars]
  const paths = ['config.json', ...tars.map((_, number) => `layers/${String(number).padStart(3, '0')}.tar`)]
  const chunks = contents.map((bytes) => ({ sha256: bytes.toString('base64') }))
  contents.forEach((bytes, number) => writeFileSync(join(folder, String(number)), bytes))
  const manifest = {
    digest: owned?.digest ?? name,
    chunks,
    files: paths.map((path, firstChunk) => ({ path, firstChunk, chunkCount: 1 }))
  }
  const reported = Promise.withResolvers<void>()
  if (onPreparing === undefined) reported.resolve()
  const image = new LeaseImage({
    lease: name,
    name,
    privileged,
    layers,
    workDir: hasFiles === false ? sandboxes.newFolder() : spec.workDir,
    info: () =>
      ({
        requester: owned?.requester ?? 'asker',
        driver: 'me',
        command,
        image: { manifest: { sha256: manifest.digest } }
      }) as never,
    fetch: () =>
      ({
        privateTo: owned?.requester,
        async manifest() {
          owned?.onFetch()
          return manifest
        },
        whenComplete: async () => await reported.promise,
        sizeBytes: 4e9,
        haveBytes: () => 1e9,
        progress: () => ({ name: 'tool:1', sizeBytes: 4e9, haveBytes: 1e9 }),
        path: (file: number) => join(folder, String(file))
      }) as never,
    sandbox: async () => {},
    work: async () => {},
    onPreparing: (line) => {
      onPreparing?.(line)
      reported.resolve()
    },
    gpuCount: gpus,
    signal: new AbortController().signal,
    timeStep: async (_, work) => await work()
  })
  try {
    const found = await image.settings()
    const options = { argv: command, env: {}, headAddress: '', logFile: 'pipe' }
    const program = await privileged.exec(name, imageProgram(found!, options, { hasGpus: gpus > 0 }))
    program.stdin.end()
    const [output, { code }] = await Promise.all([text(program.stdout!), program.exited])
    return { output, code }
  } finally {
    await privileged.destroy(name)
    await image.release()
  }
}

const system = () => hostLayer()

real(`${NEEDS} each requester supplies a private image once, although it is unpacked already`, async (t) => {
  const fetched: string[] = []
  const tars = [system()]
  for (const requester of ['anna', 'ben', 'anna', 'ben']) {
    const owned = { digest: 'private', requester, onFetch: () => void fetched.push(requester) }
    t.like(await run(tars, { command: ['sh', '-c', ':'], owned }), { code: 0 })
  }
  t.deepEqual(fetched, ['anna', 'ben'])
})

real(`${NEEDS} scratch: one static file is a whole image`, async (t) => {
  // The linker's tool has no libraries itself. Ubuntu has a script in its place.
  const tool = ['/sbin/ldconfig.real', '/sbin/ldconfig'].find((path) => existsSync(path)) ?? ''
  const config = { Entrypoint: ['/tool'] }
  const { output } = await run([layerOf({ tool: readFileSync(tool) })], { config, command: ['--version'] })
  t.regex(output, /^ldconfig/)
})

real(`${NEEDS} without a shell, as distroless images are, programs start too`, async (t) => {
  const closed = layerOf({ 'usr/bin/.wh.sh': '', 'usr/bin/.wh.dash': '', 'usr/bin/.wh.env': '' })
  const { output } = await run([system(), closed], {
    command: ['python3', '-c', 'import os; print(os.listdir("/work"))']
  })
  t.is(output, "['train.py']\n")
})

real(`${NEEDS} Python at another place, and hundreds of names for one program as busybox has them`, async (t) => {
  const moved = layerOf({ 'opt/conda': { type: '2', target: '/usr', mode: 0o777 } })
  const names = Array.from({ length: 300 }, (_, at) => `tools/tool-${at}`)
  const links = names.slice(1).map((name) => [name, { type: '1', target: names[0] as string }])
  const tools = layerOf({ 'tools/tool-0': '#!/bin/sh\necho "I am ${0##*/}"\n', ...Object.fromEntries(links) })
  const config = { Env: ['PATH=/opt/conda/bin:/tools'] }
  const command = ['python3', '-c', 'import os, sys; print(sys.executable, flush=True); os.execvp("tool-299", ["x"])']
  const { output } = await run([system(), moved, tools], { config, command })
  t.is(output, '/opt/conda/bin/python3\nI am tool-299\n')
})

real(
  `${NEEDS} a slow download is reported, so that the start waits, and a hard link may lead into a lower layer`,
  async (t) => {
    const lines: string[] = []
    const tars = [system(), layerOf({ first: 'below' }), layerOf({ second: { type: '1', target: 'first' } })]
    const command = ['python3', '-c', 'print(open("/second").read())']
    // The lease's own timer does not keep a process alive.
    using _ = setInterval(() => {}, 1000)
    const { output } = await run(tars, { command, onPreparing: (line) => lines.push(line) })
    t.deepEqual([output, lines[0]], ['below\n', 'fetching tool:1: 25 % of 4.0 GB'])
  }
)

real(`${NEEDS} variables of an image arrive, also with names that no shell could export`, async (t) => {
  const config = { Env: ['my.var=1', 'my-var=2'] }
  const command = ['python3', '-c', 'import os; print(os.environ["my.var"], os.environ["my-var"])']
  t.is((await run([system()], { config, command })).output, '1 2\n')
})

real(`${NEEDS} the job owns all files, and a folder that a layer does not list is made as with Docker`, async (t) => {
  const lower = layerOf({
    't/setuid': { content: '', mode: 0o4755 },
    't/closed': { content: '', mode: 0o444 },
    't/listed': { type: '5', mode: 0o1777 },
    't/unlisted': { type: '5', mode: 0o1777 },
    't/lib': { type: '2', target: 'listed' }
  })
  const upper = layerOf({ 't/unlisted/old': '', 't/lib/new': '' })
  const script =
    'cd /t; stat -c %a setuid closed listed unlisted; stat -c %F lib; : >listed/a && : >unlisted/a && echo ok'
  const { output } = await run([system(), lower, upper], { command: ['sh', '-c', script] })
  t.is(output, '755\n644\n1777\n755\ndirectory\nok\n')
})

const MUSL = '/lib/ld-musl-x86_64.so.1'
const ofMusl = existsSync(MUSL) ? real : test.serial.skip
ofMusl(`${NEEDS} [needs the package musl] an image with another C library than the host's`, async (t) => {
  // The library is a program too, which lists what a program needs.
  const { output } = await run([layerOf({ 'lib/ld-musl-x86_64.so.1': readFileSync(MUSL) })], {
    command: [MUSL, '--list', MUSL]
  })
  t.regex(output, /ld-musl-x86_64\.so\.1 \(0x/)
})

real(`${NEEDS} many layers, an entry point with a banner, and a folder that does not exist yet`, async (t) => {
  const steps = Array.from({ length: 100 }, (_, step) =>
    layerOf({ [`steps/${step}`]: `${step}`, 'steps/last': `${step}` })
  )
  const banner = layerOf({ 'opt/banner.sh': '#!/bin/sh\necho welcome\nexec "$@"\n' })
  const { output } = await run([system(), ...steps, banner], {
    config: { Entrypoint: ['/opt/banner.sh'], WorkingDir: '/new/place' },
    command: ['sh', '-c', 'ls /steps | wc -l; cat /steps/last; pwd'],
    hasFiles: false
  })
  t.is(output, 'welcome\n101\n99/new/place\n')
})

real(
  `${NEEDS} a user of the image's own keeps its name and home, and programs that want to be root run as the job`,
  async (t) => {
    const users = layerOf({
      'etc/passwd': 'root:x:0:0:root:/root:/bin/sh\njovyan:x:1000:100::/home/jovyan:/bin/bash\n',
      'etc/group': 'root:x:0:\nusers:x:100:\n',
      'home/jovyan/.profile': { content: 'mine', mode: 0o600 },
      'root/models/.keep': { content: '', mode: 0o600 }
    })
    const who = ['sh', '-c', 'id -un; echo $HOME; cat $HOME/.profile; echo x >>$HOME/.profile']
    const { output } = await run([system(), users], { config: { User: 'jovyan:users' }, command: who })
    t.is(output, 'jovyan\n/home/jovyan\nmine')
    // Images like ollama, redis and postgres write where only root or a user of theirs could.
    const root = [
      'sh',
      '-c',
      'id -un; echo new >/root/models/file && ls /root/models; python3 -c "import pwd, os; print(pwd.getpwuid(os.getuid()).pw_dir)"'
    ]
    t.is((await run([system(), users], { command: root })).output, 'job\nfile\n/root\n')
  }
)

real(`${NEEDS} etc/resolv.conf as a link, and folders that a later layer deletes or replaces`, async (t) => {
  const lower = layerOf({
    'data/old/a': 'a',
    'data/kept': 'kept',
    'other/x': 'x',
    'etc/resolv.conf': { type: '2', target: '../run/systemd/stub' }
  })
  const upper = layerOf({ 'data/.wh.old': '', 'other/.wh..wh..opq': '', 'other/y': 'y' })
  const { output } = await run([system(), lower, upper], {
    command: ['sh', '-c', 'ls /data /other; cat /etc/resolv.conf']
  })
  t.regex(output, /^\/data:\nkept\n\n\/other:\ny\n#/)
})

real(`${NEEDS} an image for other machines, or without the program, is refused in words`, async (t) => {
  const command = ['python3', '-V']
  await t.throwsAsync(run([system()], { architecture: 'riscv64', command }), { message: /linux\/riscv64/ })
  await t.throwsAsync(run([system()], { command: ['ffmpeg'] }), { code: 'ERR_IMAGE_NO_PROGRAM', message: /ffmpeg/ })
  const alpine = layerOf({ 'lib/ld-musl-x86_64.so.1': '' })
  await t.throwsAsync(run([alpine], { command, gpus: 1 }), { code: 'ERR_IMAGE_BROKEN', message: /musl.*Debian/ })
})
