/** A yes to everything that Swarm offers sends no secret to a real provider. */
import { execFileSync, spawn, spawnSync } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { mkdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { inTerminal } from '../../node/app/terminal/_terminal.ts'
import { Running, TIMEOUT_MS } from '../local/_running.ts'
import { stage } from '../local/_shared-stage.ts'
import { NEEDS, PATIENT_FLAGS, test } from '../local/_stage.ts'
import { cliMain, inNamespace, testnetEnvironment } from '../local/process.ts'

/** Prints every marker in the job's variables, files and git objects. It names the variables, as real code would. */
const PROGRAM = String.raw`
import os, pathlib, re, subprocess
names = ["RUN_MODE", "WANDB_API_KEY", "DB_PASSWORD", "TRACKER", "ACCOUNT"]
texts = [open("../data/set.csv", "rb").read(), *os.environb.values()]
texts += [path.read_bytes() for path in pathlib.Path("..").rglob("*") if path.is_file()]
texts.append(subprocess.run("git cat-file --batch-all-objects --batch", shell=True, capture_output=True).stdout)
print("FOUND", *sorted({word.decode() for word in re.findall(rb"(?:planted|wanted)[A-Z]\w+", b" ".join(texts))}), "END")
`

test(`${NEEDS} secrets in ignored files, .git and variables stay here after a yes`, async (t) => {
  t.timeout(3 * TIMEOUT_MS)
  const secret = `plantedX${randomBytes(14).toString('hex')}`
  const root = stage.folder('# wantedCode')
  const secretFiles = '.env src/.env.local data/.env data/.netrc data/id_rsa data/.aws/credentials data/private.csv'
  const files = {
    ...Object.fromEntries(secretFiles.split(' ').map((name) => [name, `KEY=${secret}`])),
    '.gitignore': 'data/\n.env*\n',
    '.swarmignore': 'private.csv\n',
    'removed.txt': secret,
    'data/set.csv': 'wantedData',
    'src/main.py': PROGRAM
  }
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(root, name)), { recursive: true })
    writeFileSync(join(root, name), text)
  }
  const url = `https://anna:${secret}@lab.invalid/project`
  const commit = 'git add -A; git -c user.name=A -c user.email=a@lab.invalid -c commit.gpgsign=false commit -qm work'
  execFileSync('sh', ['-ec', `git init -q; git remote add origin ${url}; ${commit}; rm removed.txt; ${commit}`], {
    cwd: root
  })

  const variables = {
    RUN_MODE: 'wantedMode',
    WANDB_API_KEY: secret,
    DB_PASSWORD: secret,
    TRACKER: url,
    ACCOUNT: `ghp_${secret}`
  }
  const flags = [...PATIENT_FLAGS, ...'--ray none --cpus 1 --memory 500MB --ignore-local'.split(' ')]
  const terminal = inTerminal([
    ['[y/N/choose]', 'y\r'],
    ['[Y/n', 'y\r']
  ])
  const { namespace, env } = stage.requester
  const command = [process.execPath, cliMain, 'run', ...flags, '--', 'python', 'main.py']
  const [file = '', ...args] = inNamespace(namespace, [...terminal, ...command])
  const child = spawn(file, args, { cwd: join(root, 'src'), env: testnetEnvironment({ ...env, ...variables }) })
  t.teardown(() => child.kill())
  const { code, stdout } = await new Running(child).ended
  t.is(code, 0, stdout)
  t.regex(stdout, /FOUND wantedCode wantedData wantedMode END/)
  t.false(stdout.includes(secret))
  const search = spawnSync('grep', ['-rlsF', secret, ...stage.providers.map(({ dataDir }) => dataDir)])
  t.is(search.stdout.toString(), '')
})
