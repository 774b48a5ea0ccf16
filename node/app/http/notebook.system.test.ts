/** The real JupyterLab behind the address that `swarm notebook` prints: its page, and code in a kernel over a WebSocket. */
import { execFile, spawn } from 'node:child_process'
import { createWriteStream } from 'node:fs'
import { mkdir, mkdtemp, readFile, rm } from 'node:fs/promises'
import { createServer } from 'node:http'
import { connect, type Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import test from 'ava'
import { NOTEBOOK_PORT } from '../../jobs/running/requester/notebook.ts'
import { downloadPackages } from '../../lease/environment/_downloads.ts'
import { listenForDashboard, NOTEBOOK_PAGE } from './dashboard-listener.ts'

const run = promisify(execFile)
const PACKAGE = fileURLToPath(new URL('../../python', import.meta.url))
const CLIENT = fileURLToPath(new URL('_notebook-client.ts', import.meta.url))
const START_MS = 120_000

const folder = await mkdtemp(join(tmpdir(), 'swarm-jupyter-'))
const python = join(folder, 'venv', 'bin', 'python')
const isFree = await new Promise<boolean>((resolve) => {
  const server = createServer().on('error', () => resolve(false))
  server.listen(NOTEBOOK_PORT, '127.0.0.1', () => server.close(() => resolve(true)))
})
const it = isFree ? test : test.skip
test.after.always(async () => await rm(folder, { recursive: true, force: true }))

const open = async (): Promise<Socket> =>
  await new Promise((resolve, reject) => {
    const socket = connect(NOTEBOOK_PORT, '127.0.0.1')
    socket.once('connect', () => resolve(socket)).once('error', reject)
  })

it(`[needs the free port ${NOTEBOOK_PORT}] a page opens with its address once, and runs code; the token stays out of the notebook and the log`, async (t) => {
  await run('python3', ['-m', 'venv', '--without-pip', join(folder, 'venv')])
  // As in a job, the packages are not in the folder of Python.
  const packages = await downloadPackages(['jupyterlab>=4.4,<5'])
  const [work, home, log] = ['work', 'home', 'log'].map((name) => join(folder, name)) as [string, string, string]
  for (const each of [work, home]) await mkdir(each)
  const program = 'import sys; from swarm import _notebook; sys.exit(_notebook.main())'
  const token = 'a-token-that-nobody-else-has'
  const server = spawn(python, ['-c', program], {
    cwd: work,
    env: {
      PATH: process.env['PATH'],
      HOME: home,
      PYTHONPATH: `${PACKAGE}:${packages}`,
      SWARM_NOTEBOOK_TOKEN: token
    }
  })
  const ended = new Promise((resolve) => server.once('exit', resolve))
  t.teardown(() => server.kill())
  const written = createWriteStream(log)
  server.stdout.pipe(written, { end: false })
  server.stderr.pipe(written, { end: false })
  const endAt = performance.now() + START_MS
  const listens = async (): Promise<boolean> =>
    await open().then(
      (socket) => socket.destroy().destroyed,
      () => false
    )
  while (!(await listens())) {
    if (performance.now() > endAt) t.fail(`JupyterLab does not listen: ${await readFile(log, 'utf8')}`)
    await delay(200)
  }
  const listener = await listenForDashboard(
    { headers: { authorization: `token ${token}` }, connect: open, close: async () => {} },
    NOTEBOOK_PAGE
  )
  const code = `import os; open("cell.txt", "w").write("x"); print(6 * 7, "${token}" in os.environ.values())`
  const { stdout } = await run(process.execPath, [CLIENT, listener.newUrl(), code], { timeout: START_MS })
  t.is(stdout, 'entered 303, again 401\npage JupyterLab\n42 False\n')
  await listener.close()
  server.kill()
  await ended
  t.is(await readFile(join(work, 'cell.txt'), 'utf8'), 'x', 'the notebook works in the folder of the job')
  t.false((await readFile(log, 'utf8')).includes(token))
})
