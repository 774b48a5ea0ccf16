import { execFileSync } from 'node:child_process'
import { symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { isolationMismatch } from '../../../../protocol/fit/isolation.ts'
import { isolationOf, pathVariablesOf } from '../../../jobs/fields/isolation.ts'
import type { EarlierSubmission } from '../../../jobs/job.ts'
import { valueHash } from '../../../jobs/running/requester/job-inputs.ts'
import { projectFolder } from '../../../lease/environment/project/_project.ts'
import { venvFiles } from '../../../lease/environment/project/local/_environment.ts'
import { encodeFields, withRootedPaths } from '../../../lease/work/private-fields.ts'
import { earlierVariables } from '../earlier-variables.ts'
import { readShellEnv } from '../job/environment.ts'
import { readSubmission } from '../job/submission.ts'
import { missingVariables, withheldVariables } from './variables.ts'

function repository(t: ExecutionContext, code = '') {
  const venv = venvFiles('my repo/sub/.venv', [{ name: 'wandb', version: '1' }])
  const root = join(projectFolder(t, { 'my repo/sub/a.py': code, ...venv }), 'my repo')
  execFileSync('git', ['init', '-q', root])
  return { root, dir: join(root, 'sub'), fields: {}, command: ['python', 'a.py'] }
}

test('a variable is offered if the code names it, a package owns it, or it points into the repository', async (t) => {
  const project = repository(t, 'os.environ["MAX_TOKENS"], os.getenv("GIVEN"), EPOCHS')
  const paths = { LOGS: `${project.dir}/logs`, DATA: `${project.root}/data`, UP: '../data' }
  const env = { MAX_TOKENS: '9', GIVEN: '1', EPOCHS: '1', WANDB_MODE: 'offline', MLFLOW_RUN: 'a', ...paths }
  const missing = await missingVariables({ ...project, env, fields: { env: ['GIVEN=2'] } })
  t.deepEqual(
    missing.map(({ fields }) => fields),
    [
      { shellEnv: ['DATA'], repository: true },
      { shellEnv: ['LOGS'] },
      { shellEnv: ['MAX_TOKENS'] },
      { shellEnv: ['UP'], repository: true },
      { shellEnv: ['WANDB_MODE'] }
    ]
  )
})

test('outside a repository, the code in subdirectories counts, and data and ignored files do not', async (t) => {
  const files = { 'src/a.py': '"EPOCHS"', 'in/a.txt': '"ROWS"', 'old/a.py': '"RATE"', '.swarmignore': 'old' }
  const dir = projectFolder(t, files)
  const env = { EPOCHS: '1', ROWS: '1', RATE: '1' }
  const missing = await missingVariables({ root: dir, dir, fields: {}, command: ['make'], env })
  t.deepEqual(
    missing.map(({ name }) => name),
    ['EPOCHS']
  )
})

test("the repository's code counts, also if it ignores the working directory", async (t) => {
  const project = repository(t, '"EPOCHS"')
  const files = { 'lib.py': '"RATE"', 'old.py': '"ROWS"', '.gitignore': 'sub\nold.py' }
  for (const [name, text] of Object.entries(files)) writeFileSync(join(project.root, name), text)
  const missing = await missingVariables({ ...project, env: { EPOCHS: '1', RATE: '1', ROWS: '1' } })
  t.deepEqual(
    missing.map(({ name }) => name),
    ['EPOCHS', 'RATE']
  )
})

test('secrets and the variables of the machine and its tools are never offered', async (t) => {
  const names = `PWD OLDPWD PATH _ USER INIT_CWD npm_config_local_prefix PIP_CONSTRAINT UV_CACHE_DIR VIRTUAL_ENV
    CONDA_PREFIX CI GITHUB_WORKSPACE SLURM_SUBMIT_DIR SWARM_DATA_DIR CUDA_VISIBLE_DEVICES OMP_NUM_THREADS LOCAL_RANK
    https_proxy WANDB_API_KEY HF_TOKEN PGPASSWORD DB_PASS`.split(/\s+/)
  const project = repository(t, JSON.stringify(names))
  for (const value of ['1', project.dir])
    t.deepEqual(await missingVariables({ ...project, env: Object.fromEntries(names.map((name) => [name, value])) }), [])
})

test('a value that became a URL, a secret or an outside path is withheld, with a warning', async (t) => {
  const project = repository(t, '"INPUT"')
  for (const [value, reason] of [
    ['s3://lab/corpus', /URL/],
    ['ann:x@db', /URL/],
    ['0123456789abcdef0123', /secret/],
    ['host=db password=x', /secret/],
    [`${project.dir}:/mnt/corpus`, /outside/],
    [`${project.root}-2`, /outside/],
    ['../../corpus', /outside/]
  ] as const) {
    const changed = { ...project, env: { INPUT: value } }
    t.deepEqual(await missingVariables(changed), [], value)
    t.regex(withheldVariables(changed, ['INPUT']).join(), reason, value)
  }
  t.deepEqual(withheldVariables({ ...project, env: { INPUT: 'Qwen/Qwen2.5-0.5B-Instruct' } }, ['INPUT', 'UNSET']), [])
})

test('paths lead into the upload in every sandbox', (t) => {
  const { dir, root } = repository(t)
  symlinkSync(dir, `${root}-link`)
  for (const [value, sent] of [
    [dir, '/work'],
    [`${dir}/new/`, '/work/new/'],
    [`:${dir}/src:lib:/opt/x:${dir}`, ':/work/src:lib:/opt/x:/work'],
    [`${root}-link/data`, '/work/data'],
    [`--dump=${dir} --fast`, '--dump=/work --fast'],
    [`sqlite:///${dir}/a.db`, 'sqlite:////work/a.db']
  ] as const) {
    const body = readSubmission({ workingDir: dir, shellEnv: ['A'] }, ['true'], { A: value }, false)
    const job = { ...body, env: body.env ?? {} }
    t.deepEqual(job.env, { A: sent })
    t.is(isolationMismatch({ isolation: isolationOf(job) }, { sandbox: 'process', lacks: 'paths' }), undefined)
    const received = { ...job.env, ...encodeFields({ pathVariables: pathVariablesOf(job) }) }
    t.deepEqual(withRootedPaths(received, '/box'), { A: sent.replaceAll('/work', '/box/work') })
  }
})

test('--shell-env needs a variable that is set, and --repository for a path above the working directory', (t) => {
  const { dir, root } = repository(t)
  const env = { A: `${root}/data:${dir}` }
  t.deepEqual(readShellEnv({ shellEnv: ['A'], repository: true }, dir, env), { A: '/work/data:/work/sub' })
  t.throws(() => readShellEnv({ shellEnv: ['A'] }, dir, env), { message: /above the working directory/ })
  t.throws(() => readShellEnv({ shellEnv: ['B'] }, dir, env), { message: /not set/ })
  t.throws(() => readShellEnv({ shellEnv: ['A=1'] }, dir, env), { message: /only a name/ })
})

test('a re-run sends the same path, and another value only on request', async (t) => {
  const { dir } = repository(t)
  const earlier = { job: 'j-1', variables: ['A'], inputs: {}, flags: { workingDir: dir, shellEnv: ['A'] } }
  const again = async (value: string, typed = {}) =>
    await earlierVariables(earlier as unknown as EarlierSubmission, {
      typed,
      own: { A: value },
      match: async () => [valueHash('j-1', 'A', '/work/data')],
      commandWith: String
    })
  t.like(await again(`${dir}/data`), { values: { A: '/work/data' } })
  await t.throwsAsync(again('s3://lab'), { message: /another value for A/ })
  t.regex((await again('s3://lab', { shellEnv: ['A'] })).differences.join(), /another value/)
})
