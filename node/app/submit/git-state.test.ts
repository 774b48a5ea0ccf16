/**
 * Compares git in an unpacked upload with git in the repository that it came from. The tests are serial, because their
 * shell commands block the others.
 */
import { execFileSync } from 'node:child_process'
import { existsSync, mkdirSync, mkdtempSync, realpathSync, rmSync, utimesSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { digestOfContent } from '../../files/archive/content-digest.ts'
import { inspectArchive } from '../../files/archive/inspect.ts'
import { packDirectory } from '../../files/archive/pack.ts'
import { unpackArchive } from '../../files/archive/unpack.ts'
import { withGitState } from './git-state.ts'
import { readRepository } from './repository.ts'

const ENV = {
  PATH: process.env['PATH'],
  GIT_CONFIG_NOSYSTEM: '1',
  GIT_AUTHOR_NAME: 'A',
  GIT_AUTHOR_EMAIL: 'a@example.invalid',
  GIT_COMMITTER_NAME: 'A',
  GIT_COMMITTER_EMAIL: 'a@example.invalid'
}
const PRELUDE = 'save() { git add -A; git commit -qm "${1:-files}"; }'
const FILES = 'mkdir src; seq 30 > src/train.py; echo "rate: 0.1" > params.yaml; echo "my notes" > "é notes"'
const START = `git init -q; ${FILES}; save`
const EDIT = 'echo "rate: 0.2" > params.yaml'

/** The first two are GitPython's `is_dirty()`. They run before `git status` can refresh the index. */
const STATUS = [
  'git diff --abbrev=40 --full-index --raw',
  'git diff --abbrev=40 --full-index --raw --cached',
  'git status --porcelain -uno',
  'git ls-files --stage',
  'git ls-tree -r HEAD',
  'git rev-parse --abbrev-ref HEAD',
  'git rev-parse --short HEAD'
]
const DIFFS = ['git diff', 'git diff HEAD', 'git diff --cached']
const HISTORY = [
  ...DIFFS,
  'git show -s',
  'git log -1 --format=%P',
  'git describe --tags --always --dirty',
  'git describe',
  'git rev-list --count HEAD',
  'git log --all --format=%H%d%s --decorate-refs-exclude=refs/remotes',
  'git rev-parse --is-shallow-repository'
]

const STATES: Record<string, string> = {
  clean: `${START}; ln -s src link; touch empty; chmod +x src/train.py; save`,
  edited: `${START}; ${EDIT}; rm "é notes"; touch src/train.py untracked`,
  staged: `${START}; ${EDIT}; echo new > new; git add -A; echo more >> params.yaml; echo later > later; git add -N later`,
  moved: `${START}; git mv src/train.py train.py`,
  'ignored outside the project': `${START}; echo '*.yaml' > .git/info/exclude; ${EDIT}`,
  'a kept line looks secret': `${START}; echo 'token = next_token' > a.py; save; echo pass >> a.py`,
  'no commit': `git init -q; ${FILES}; git add src`,
  sha256: `git init -q --object-format=sha256; ${FILES}; save; git tag v1; echo 1 > a; save; ${EDIT}`,
  tagged: `${START}; echo 1 > a; save; git tag -am release v1`,
  'several tags': `${START}; git tag -am release v1; for n in 1 2 3; do echo $n > a; save; git tag try$n; done`,
  'last commit renames': `${START}; git mv src/train.py train.py; echo 31 >> train.py; save`,
  'merged branch from before the tag': `${START}; git branch side; for n in 1 2 3; do echo $n > a; save; done
    git tag -am release v1; echo 4 > a; save; git checkout -q side; echo 1 > b; save; git checkout -q -; git merge -q side`,
  conflict: `${START}; git checkout -qb side; ${EDIT}; save; git checkout -q -; echo 3 > params.yaml; save; ! git merge side`,
  'detached worktree': `git init -q ../main; cd ../main; ${FILES}; save; git worktree add -q --detach ../p; cd ../p; ${EDIT}`,
  'shallow clone': `git init -q ../main; cd ../main; ${FILES}; save; ${EDIT}; save; git clone -q --depth 1 "file://$PWD" ../p`,
  submodule: `git init -q ../lib; (cd ../lib; echo 1 > a; save); ${START}
    git -c protocol.file.allow=always submodule -q add ../lib; save; ${EDIT}`,
  'split index': `${START}; git update-index --split-index --index-version 4; ${EDIT}; git add -A`,
  'sparse index': `${START}; git sparse-checkout set --sparse-index other; ${EDIT}`,
  autocrlf: `git init -q; git config core.autocrlf true; printf 'a\\r\\n' | tee a > b; save; printf 'c\\r\\n' >> b`,
  filter: `git init -q; git config filter.big.clean cksum; echo '*.bin filter=big' > .gitattributes; seq 9 > a.bin; save`,
  'excluded files': `${START}; echo src > .swarmignore; echo A=1 > .env; ln -s /etc out; ln -s "$PWD/params.yaml" in; save`
}

function scratch(t: ExecutionContext): string {
  const dir = realpathSync(mkdtempSync(join(tmpdir(), 'swarm-git-')))
  t.teardown(() => rmSync(dir, { recursive: true }))
  return dir
}

function shell(cwd: string, script: string): string {
  return execFileSync('sh', ['-ec', `${PRELUDE}\n${script}`], { cwd, env: ENV, encoding: 'utf8', stdio: 'pipe' })
}

function repositoryIn(t: ExecutionContext, state: string): string {
  const dir = join(scratch(t), 'p')
  mkdirSync(dir)
  shell(dir, state)
  return dir
}

/** The output of each command, or `failed`. */
function answers(dir: string, commands: readonly string[]): Record<string, string> {
  const script = commands.map((command) => `answer=$(${command}) || answer=failed; printf '%s\\0' "$answer"`)
  const outputs = shell(dir, script.join('\n')).split('\0')
  return Object.fromEntries(commands.map((command, at) => [command, outputs[at] ?? '']))
}

interface UploadOptions {
  excluded?: string[]
  maxEntries?: number
  beforePacking?: () => void
}

async function upload(t: ExecutionContext, dir: string, hasHistory: boolean, options: UploadOptions = {}) {
  const { excluded = [], beforePacking, ...limits } = options
  const into = scratch(t)
  const job = { repository: readRepository(dir, {}, hasHistory) }
  const { repository } = await withGitState(job, dir, excluded, { XDG_CACHE_HOME: into })
  beforePacking?.()
  const { file, sha256, uploadWarnings = [] } = await packDirectory(dir, { into, repository, ...limits })
  const work = join(into, 'work')
  await unpackArchive(file, work, {})
  return { work, file, sha256, warnings: uploadWarnings.join('\n') }
}

function allObjects(work: string): string {
  return shell(work, 'git cat-file --batch-all-objects --batch')
}

for (const [name, state] of Object.entries(STATES))
  test.serial(`git answers as it does locally: ${name}`, async (t) => {
    const dir = repositoryIn(t, state)
    const plain = await upload(t, dir, false)
    const full = await upload(t, dir, true)
    const local = answers(dir, [...STATUS, ...HISTORY])
    t.deepEqual(answers(full.work, [...STATUS, ...HISTORY]), local)
    t.is(full.warnings + plain.warnings, '')
    for (const [command, answer] of Object.entries(answers(plain.work, [...STATUS, ...DIFFS])))
      if (answer !== 'failed' || STATUS.includes(command)) t.is(answer, local[command] ?? '', command)
  })

test.serial('without --git-history, no old content, earlier commit or tag is sent', async (t) => {
  const dir = repositoryIn(t, `${START}; git tag v1; git rm -q src/train.py; save second; ${EDIT}; rm "é notes"`)
  const { work } = await upload(t, dir, false)
  t.notRegex(allObjects(work), /rate: 0\.1|my notes|train\.py|\n\nfiles/)
  t.is(shell(work, 'git log --format=%s; git tag; git remote'), 'second\n')
  t.deepEqual(Object.values(answers(work, ['git diff', 'git diff HEAD --stat'])), ['failed', 'failed'])
})

test.serial('a job with the history commits under the name of its user', async (t) => {
  const dir = repositoryIn(
    t,
    `${START}; git config user.name 'Zoë "Z" #1'; git config user.email z@lab.invalid; ${EDIT}`
  )
  const commit = 'unset GIT_AUTHOR_NAME GIT_AUTHOR_EMAIL; git commit -qam tuned; git log -1 --format="%an %ae"'
  const { work } = await upload(t, dir, true)
  t.notRegex(shell((await upload(t, dir, false)).work, 'cat .git/config'), /lab\.invalid/)
  t.is(shell(work, commit), shell(dir, commit))
})

test.serial('old content that is secret or excluded stays out, with a warning', async (t) => {
  const dir = repositoryIn(
    t,
    `${START}; echo private > .swarmignore; mkdir private; echo hidden1 | tee private/a > private/b; echo A=hidden2 > .env
    echo https://anna:hidden3@example.com/ > url; echo hidden4 AKIA${'Q7'.repeat(8)} > key; save
    rm private/a .env; echo new | tee private/b url > key; ${EDIT}`
  )
  const { work, warnings } = await upload(t, dir, true)
  t.notRegex(allObjects(work), /hidden\d/)
  t.is(shell(work, 'git diff params.yaml'), shell(dir, 'git diff params.yaml'))
  t.throws(() => shell(work, 'git diff'))
  t.regex(warnings, /private\/a, private\/b, whose old content is excluded/)
  t.regex(warnings, /\.env, key, url, whose old content may contain secrets/)
  t.regex(warnings, /reports private\/b as deleted/)
})

test.serial('git sees an edit just before the packing, and one by the program', async (t) => {
  const dir = repositoryIn(t, START)
  const edited = await upload(t, dir, false, {
    beforePacking: () => writeFileSync(join(dir, 'params.yaml'), 'rate: 0.2\n')
  })
  t.is(shell(edited.work, 'git status --porcelain'), ' M params.yaml\n')
  shell(dir, 'git checkout -q .')
  const { work } = await upload(t, dir, false, { beforePacking: () => utimesSync(join(dir, 'src/train.py'), 1, 1) })
  const script = `echo "rate: 0.25" > params.yaml; touch "é notes"; git diff --name-only; git diff`
  t.is(shell(work, script), shell(dir, script))
})

test.serial('a deletion beside an addition does not make git fail to list the changes', async (t) => {
  for (const change of [
    'git rm -q params.yaml; echo other > other; git add other',
    'rm src/train.py; seq 29 > other; git add other',
    'rm src/train.py; seq 29 > other; git add -N other',
    'git mv src/train.py other; echo 31 >> other'
  ]) {
    const dir = repositoryIn(t, `${START}; ${change}`)
    const { work } = await upload(t, dir, false)
    const list = 'git status --porcelain FLAG; git diff --name-status FLAG; git diff HEAD --name-status FLAG'
    t.is(shell(work, list.replaceAll('FLAG', '')), shell(dir, list.replaceAll('FLAG', '--no-renames')), change)
  }
})

test.serial('a key that was removed from any kind of file stays out', async (t) => {
  const key = '0123456789'.repeat(4)
  const dir = repositoryIn(t, START)
  const files = {
    'environ.py': `os.environ["WANDB_API_KEY"] = "${key}"`,
    'login.py': `wandb.login(key="${key}")`,
    'job.sbatch': `export WANDB_API_KEY=${key}`,
    'a.ipynb': JSON.stringify({ source: [`api_key = "${key}"\n`] })
  }
  for (const [name, line] of Object.entries(files)) writeFileSync(join(dir, name), `${line}\n`)
  shell(dir, `save; echo pass | tee ${Object.keys(files).join(' ')}`)
  const { work, warnings } = await upload(t, dir, true)
  t.false(allObjects(work).includes(key))
  t.regex(warnings, /a\.ipynb, environ\.py, job\.sbatch, login\.py, whose old content may contain secrets/)
})

test.serial('an excluded file is not sent under its old name, or if a link names it', async (t) => {
  const dir = repositoryIn(
    t,
    `${START}; echo private > .swarmignore; mkdir private data; echo hidden1 > a; echo hidden2 > data/b; save
    git mv a private; rm data/b; ln -s p ../alias`
  )
  const { work } = await upload(t, dir, true, { excluded: [join(dir, '../alias/data')] })
  t.notRegex(allObjects(work), /hidden\d/)
})

test.serial('git status works in a partial clone that lacks the history', async (t) => {
  const dir = repositoryIn(
    t,
    `git init -q ../main; cd ../main; ${FILES}; save; ${EDIT}; save; git config uploadpack.allowFilter true
    git clone -q --filter=tree:0 "file://$PWD" ../p; rm ../p/params.yaml`
  )
  const { work, warnings } = await upload(t, dir, true)
  t.regex(warnings, /cannot read old content offline/)
  t.deepEqual(answers(work, STATUS), answers(dir, STATUS))
})

test.serial('the history has no old files, and stays here if a message has a secret', async (t) => {
  const dir = repositoryIn(
    t,
    `${START}; echo hidden1 > a; save; git tag file HEAD:a; git tag -am note noted HEAD:a; rm a; save; ${EDIT}; save`
  )
  t.notRegex(allObjects((await upload(t, dir, true)).work), /hidden1/)
  shell(dir, `echo 1 > b; save 'hidden2 AKIA${'Q7'.repeat(8)}'; echo 2 > b; save`)
  const { work, warnings } = await upload(t, dir, true)
  t.notRegex(allObjects(work), /hidden\d/)
  t.regex(warnings, /no git history: the message of \w+ may contain a secret/)
})

test.serial('if its objects do not fit into the archive, the job gets the commit', async (t) => {
  const dir = repositoryIn(t, `${START}; for n in $(seq 20); do mkdir src/$n; echo $n > src/$n/a; done; save`)
  shell(dir, 'git sparse-checkout set other')
  const { file, warnings } = await upload(t, dir, false, { maxEntries: 30 })
  t.regex(warnings, /only the git commit.*more than 30 files/)
  t.true((await inspectArchive(file)).entries.length <= 30)
})

test.serial('the same project gives the same archive, and its digest ignores .git', async (t) => {
  const dir = repositoryIn(t, `${START}; git tag v1; echo 1 > a; save; ${EDIT}`)
  const first = await upload(t, dir, true)
  shell(dir, 'git status; git gc -q')
  t.is((await upload(t, dir, true)).sha256, first.sha256)
  const { file } = await packDirectory(dir, { into: scratch(t) })
  t.is(await digestOfContent(first.file), await digestOfContent(file))
})

test.serial('if the repository cannot be read, the job gets the commit, and git refuses to compare', async (t) => {
  const dir = repositoryIn(t, `${START}; echo damaged > .git/index`)
  const { work, warnings } = await upload(t, dir, false)
  t.regex(warnings, /only the git commit.*index/)
  t.is(shell(work, 'git rev-parse HEAD'), shell(dir, 'git rev-parse HEAD'))
  t.deepEqual(Object.values(answers(work, ['git status', 'git diff'])), ['failed', 'failed'])
  t.true(existsSync(join(work, 'params.yaml')))
})
