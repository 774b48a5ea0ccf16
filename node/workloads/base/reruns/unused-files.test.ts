import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join, relative } from 'node:path'
import test from 'ava'
import { selectEntries } from '../../../files/archive/select.ts'
import { projectFolder } from '../../../lease/environment/project/_project.ts'
import { unusedFiles } from './unused-files.ts'

const PROJECT = {
  'evaluate.py': 'import metrics',
  'metrics.py': '',
  'models/__init__.py': '',
  'models/net.py': '',
  'steps.yaml': 'steps:\n  evaluate:\n    command: python evaluate.py',
  'README.md': 'Edit steps.yaml or evaluate.py.'
}
const PYTHON = ['evaluate.py', 'metrics.py', 'models/__init__.py', 'models/net.py']
const MODELS = ['models/__init__.py', 'models/net.py']
const MAKEFILE = { Makefile: 'score:\n\tpython metrics.py $(CONFIG)\nother:\n\tpython evaluate.py' }

/** Each has the text of `train.py`, the files that count beside it, and what else differs. */
const CASES: Array<[string, string[], { files?: Record<string, string>; command?: string[]; given?: string[] }?]> = [
  ['"""Then run evaluate.py."""\ndef evaluate(): model.eval()  # see evaluate.py\nprint("time to evaluate now")', []],
  [
    'import glob, platform\nglob.glob("data/*.jpg")\nimp = platform.system()\ndef eval(model): pass',
    [],
    { files: { 'params.yaml': 'evaluate:\n  k: 3' } }
  ],
  ['from models import (\n  net,\n)', MODELS],
  ['while True: import evaluate', ['evaluate.py', 'metrics.py']],
  ['\uFEFFimport os, \\\r\n  metrics\r\n', ['metrics.py']],
  ['source = open("metrics.py").read()', ['metrics.py']],
  ['AutoModel.from_pretrained("./models", trust_remote_code=True)', MODELS],
  ['import hydra', MODELS, { files: { 'conf/model.yaml': '_target_: models.net.Net' } }],
  ['', ['metrics.py'], { given: ['metrics:accuracy'] }],
  ['', [], { command: ['python', '-m', 'train'] }],
  ['model = torch.load(path)', ['metrics.py', ...MODELS]],
  ['yaml.safe_load(open("steps.yaml"))', ['steps.yaml', 'evaluate.py', 'metrics.py']],
  ['spec = importlib.util.spec_from_file_location(name, path)', PYTHON],
  ['exec(text)', PYTHON],
  ['from os import system\nsystem(line)', PYTHON],
  ['open(f"{name}.py")', PYTHON],
  ['Config.fromfile(f"{name}_config.py")', PYTHON],
  ['Config.fromfile(name + "_config.py")', PYTHON],
  ['', PYTHON, { command: ['python', '{}_train.py'] }],
  ['for name in os.listdir("."): pass', PYTHON],
  ['for top, _, names in os.walk(os.path.dirname(os.path.abspath(__file__))): pass', PYTHON],
  ['names = Path(__file__).resolve().parent.iterdir()', PYTHON],
  ['os.listdir(os.path.join(os.path.dirname(__file__), "data"))\nos.listdir(Path(__file__).parent / "data")', []],
  ['shutil.make_archive(target, "zip", ".")', PYTHON],
  ['archive.add(".")', PYTHON],
  ['shutil.make_archive("plots", "zip", "out")', []],
  ['os.walk(sys.argv[1])', PYTHON, { command: ['python', 'train.py', '.'] }],
  ['save(sys.argv[1])', [], { command: ['python', 'train.py', '.'] }],
  ['ROOT = Path(__file__).resolve().parents[0]\nos.walk(ROOT)', PYTHON],
  ['import tools\ntools.save(top=os.getcwd())', PYTHON, { files: { 'tools.py': 'def save(top): os.walk(top)' } }],
  ['parser.add_argument("--root", default=".")\nos.listdir(args.root)', PYTHON],
  ['DATA = Path(__file__).parent / "data"\nMORE = os.path.join(os.getcwd(), "more")\nos.listdir(DATA)', []],
  ['glob.glob("met*")\nglob.glob("checkpoint-*")', ['metrics.py']],
  ['os.walk("six-1.16.0")', [], { files: { 'six-1.16.0/one.py': '' } }],
  ['', [], { files: { 'my code/one.py': '' }, command: ['python', 'train.py', 'my code'] }],
  ['', PYTHON, { command: ['sh', 'run.sh', 'train.py'] }],
  ['', PYTHON, { command: ['python', '-m', 'tool', 'train.py'] }],
  ['', ['metrics.py'], { files: MAKEFILE, command: ['uv', 'run', 'make', 'CONFIG=train.py'] }],
  ['', [], { files: MAKEFILE, command: ['python', 'train.py', 'make'] }]
]

test('a file counts if the program names it in any way, and all count if it can load any', async (t) => {
  const top = mkdtempSync(join(tmpdir(), 'swarm-unused-'))
  t.teardown(() => rmSync(top, { recursive: true }))
  for (const [at, [code, counted, { files, command = ['python', 'train.py'], given = [] } = {}]] of CASES.entries()) {
    const dir = join(top, String(at))
    for (const [name, text] of Object.entries({ ...PROJECT, 'train.py': code, ...files })) {
      mkdirSync(dirname(join(dir, name)), { recursive: true })
      writeFileSync(join(dir, name), text)
    }
    const { entries } = await selectEntries(dir, { maxEntries: 100 })
    const pipeline = { pipelineFile: join(dir, 'steps.yaml'), otherCommands: [['python', 'evaluate.py']] }
    const unused = await unusedFiles({ dir, entries, command, given, ...pipeline })
    const expected = [...PYTHON, 'steps.yaml'].filter((name) => !counted.includes(name))
    t.deepEqual(unused.map((path) => relative(dir, path)).sort(), expected.sort(), `${command.join(' ')}: ${code}`)
  }
})

test('the build script of an installed project counts, with what it imports', async (t) => {
  const dir = projectFolder(t, { 'train.py': '', 'setup.py': 'import flags', 'flags.py': '', 'other.py': '' })
  const { entries } = await selectEntries(dir, { maxEntries: 10 })
  const program = { dir, entries, command: ['python', 'train.py'], given: [], project: {} }
  t.deepEqual(await unusedFiles(program), [join(dir, 'other.py')])
})
