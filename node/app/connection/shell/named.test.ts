/** What a command or its code names arrives, or the user has declined it. */
import { mkdirSync, mkdtempSync, realpathSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { runGit } from '../../../files/archive/git/_repository.ts'
import type { FieldFlags } from '../../../jobs/fields/parts.ts'
import type { Invocation } from '../../command/command.ts'
import { UsageError } from '../../command/errors.ts'
import { requestedService } from '../../engines/service/describe.ts'
import { RunStudySchema } from '../../schema/run.ts'
import { requestedJob, requestedMap, requestedStudy } from '../../submit/requests.ts'
import { ALL, type Answer, changeAnswers, silentNo } from '../../submit/shell/consent.ts'
import { findMissing } from '../../submit/shell/find.ts'
import { plainSink } from '../../terminal/output.ts'
import { type ConsentFlags, decide, type Destination } from './decide.ts'

const FILES = {
  '.gitignore': 'data/\n*.pt\nlocal_settings.py\nwandb\n',
  'data/train.csv': '1',
  'weights/epoch_3.pt': '1',
  'weights/README': '',
  'local_settings.py': 'RATE = 1',
  'labels.txt': 'cat',
  'wandb/run/log': '1',
  'other.py': 'open("data/train.csv"); os.environ["RUN_MODE"]',
  '../corpus/a.txt': '1',
  '../.cache/a': '1',
  '../venv/pyvenv.cfg': '',
  '../venv/bin/activate': 'true'
}
const READS_DATA = 'open("data/train.csv")'
const AUDIENCE = { host: '', network: 'lab', names: ['anyone'] }

interface Row {
  /** What the refusal names. `~` is the home directory. */
  names?: string
  code?: string
  command?: string[]
  files?: Record<string, string>
  fields?: FieldFlags
  env?: NodeJS.ProcessEnv
  /** The working directory, in the project. */
  subdir?: string
  answer?: Partial<Answer>
}

const ROWS: Record<string, Row> = {
  'a pattern in the code': { code: 'glob.glob("data/*.csv")', names: 'data/' },
  'a joined path': { code: 'Path(__file__).parent / "data" / name', names: 'data/' },
  'a computed name': { code: 'load(f"{root}/epoch_{n}.pt")', names: 'weights/epoch_3.pt' },
  'the directory around a file': { command: ['python', 'main.py', '--from=weights'], names: 'weights/epoch_3.pt' },
  'an imported module': { code: 'import other', names: 'data/, RUN_MODE' },
  'an ignored module': { code: 'import local_settings', names: 'local_settings.py' },
  'a shell script': { command: ['sh', 'run.sh'], files: { 'run.sh': 'wc data/* $RUN_MODE' }, names: 'data/, RUN_MODE' },
  'a program after cd': {
    command: ['sh', '-c', 'cd lib && python a.py'],
    files: { 'lib/a.py': 'open("../data/a")' },
    names: 'data/'
  },
  'a configuration': { code: 'main(config_path="conf")', files: { 'conf/a.yaml': 'dir: ./data' }, names: 'data/' },
  'a tool that may run any code': { command: ['pytest'], names: 'data/, RUN_MODE' },
  'a link that leads out': { code: 'os.listdir("linked")', names: 'linked' },
  'an argument outside the project': { command: ['cat', '../corpus/a.txt'], names: '~/corpus/a.txt' },
  'the home in the code': { code: 'glob(expanduser("~/corpus/*.txt"))', names: '~/corpus' },
  'a file above': { subdir: 'weights', command: ['cat', '../labels.txt'], names: '../labels.txt' },
  'a question that timed out': { code: READS_DATA, answer: silentNo(), names: 'data/' },
  'a link, despite a yes for all projects': {
    code: `${READS_DATA}; os.listdir("linked")`,
    answer: { project: ALL, name: ALL, isAllowed: true },
    names: 'linked'
  },

  'git and files that nothing names': { code: 'subprocess.check_output(["git", "describe"])' },
  'code that the command does not run': { command: ['python', '-c', 'data = 1'] },
  'keys and comments': { code: '# "data/a"\n"""data/a"""\nbatch["data"], {"data": 1}, row.get("data")' },
  'the runs of a tool': { code: 'Trainer(report_to="wandb")' },
  'the system, caches and new paths': { code: 'f("/etc/passwd", "/tmp", "~/.cache/a", "~/new", "..", "/")' },
  'a virtualenv': { command: ['bash', '-c', 'source ~/venv/bin/activate; python main.py'] },
  'a variable of a CI service': { code: 'os.environ["BUILD_NUMBER"]', env: { JENKINS_URL: 'a', BUILD_NUMBER: '7' } },
  '--include': { code: READS_DATA, fields: { include: ['data'] } },
  '--include for each file': { code: READS_DATA, fields: { include: ['data/train.csv'] } },
  '--shell-env': { code: 'os.environ["RUN_MODE"]', fields: { shellEnv: ['RUN_MODE'] } },
  '--env NAME=': { code: 'os.environ["RUN_MODE"]', fields: { env: ['RUN_MODE='] } },
  '--no-strict': { code: READS_DATA, fields: { strict: false } },
  '.swarmignore': { code: `${READS_DATA}; open("~/corpus/a.txt")`, files: { '.swarmignore': '/data/\n~/corpus\n' } },
  '.swarmignore with !': { code: READS_DATA, files: { '.swarmignore': '!/data/\n' } },
  'an earlier no': { code: READS_DATA, answer: { isAllowed: false } },
  'a no for all projects': { code: READS_DATA, answer: { project: ALL, name: ALL, isAllowed: false } }
}

function project(t: ExecutionContext, { code = '', files }: Row): { home: string; root: string } {
  const home = realpathSync(mkdtempSync(join(tmpdir(), 'swarm-named-')))
  t.teardown(() => rmSync(home, { recursive: true }))
  const root = join(home, 'project')
  for (const [path, text] of Object.entries({ ...FILES, 'main.py': code, ...files })) {
    mkdirSync(dirname(join(root, path)), { recursive: true })
    writeFileSync(join(root, path), text)
  }
  symlinkSync('../corpus', join(root, 'linked'))
  runGit(root, 'init')
  return { home, root }
}

/** Decides as for a script, and returns what it prints. */
async function submit({ home, root }: ReturnType<typeof project>, row: Row): Promise<string> {
  const { command = ['python', 'main.py'], subdir = '', answer } = row
  const env = { HOME: home, RUN_MODE: 'quick', ...row.env }
  const dataDir = join(home, '.swarm')
  const subject = { project: root, audience: AUDIENCE, kind: 'path', name: 'data', isAllowed: false } as const
  if (answer !== undefined) await changeAnswers(dataDir, () => [{ ...subject, ...answer }])
  const finding = await findMissing({ fields: { ...row.fields, workingDir: join(root, subdir) }, command }, env)
  const lines: string[] = []
  const invocation = { flags: { yes: true }, env, output: { err: plainSink((text) => void lines.push(String(text))) } }
  const route = (body: object) => ({ $get: async () => Response.json(body) })
  const people = { ...route({ friends: [] }), tokens: route({ tokens: [] }) }
  const client = { privacy: route({ only: 'anyone' }), people, status: route({ network: 'lab' }) }
  const destination = { client, node: { dataDir, config: { strict: true } } } as unknown as Destination
  await decide(invocation as unknown as Invocation<ConsentFlags>, destination, [finding])
  return lines.join('')
}

for (const [title, row] of Object.entries(ROWS))
  test(`a script is ${row.names === undefined ? 'not ' : ''}refused: ${title}`, async (t) => {
    const place = project(t, row)
    const refusal = await submit(place, row).then(
      () => undefined,
      (error: Error) => /names (.*), which/.exec(error.message)?.[1] ?? error.stack
    )
    t.is(refusal, row.names?.replace('~', place.home))
  })

test('a refusal has the ways to send and to decline, and --no-strict reports the same', async (t) => {
  const row = { code: 'import other' }
  const place = project(t, row)
  const error = await t.throwsAsync(submit(place, row), { instanceOf: UsageError })
  t.regex(error.hint, /--include data --shell-env RUN_MODE.*list \/data\/ in \.swarmignore, and add --env RUN_MODE=/)
  t.true((await submit(place, { ...row, fields: { strict: false } })).includes(error.message))
})

test('the clients are refused too, for each workload', async (t) => {
  const { root: folder } = project(t, { code: READS_DATA })
  const job = { command: 'python main.py' }
  const study = { name: 's', metric: 'loss', mode: 'min', trials: 1, space: { x: { type: 'choice', values: [1] } } }
  const requests: Array<(config: { strict: boolean }) => Promise<{ warnings: string[] }>> = [
    (config) => requestedJob({ job, folder }, {}, config),
    (config) => requestedMap({ job, folder, inputs: ['1..2'] }, {}, config),
    (config) => requestedStudy(RunStudySchema.parse({ ...study, job, folder }), {}, config),
    (config) => requestedService({ job, folder }, { ...config, modelHub: undefined }, {})
  ]
  for (const request of requests) {
    const error = await t.throwsAsync(request({ strict: true }), { instanceOf: UsageError, message: /names data\/,/ })
    t.regex(error.hint, /list !\/data\/ in \.swarmignore/)
    t.deepEqual((await request({ strict: false })).warnings, [error.message])
  }
})
