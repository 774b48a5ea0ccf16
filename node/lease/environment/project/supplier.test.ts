import { execFileSync } from 'node:child_process'
import { hash } from 'node:crypto'
import { once } from 'node:events'
import { readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { basename, join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { takeSendLines } from '../packages/supplied.ts'
import { optionalRequirementsIn, withOptionalRequirements } from '../packages/optional-requirements.ts'
import { projectFolder } from './_project.ts'
import { readNamedFiles } from './named-file.ts'
import { findProject } from './packages.ts'
import { entriesIn } from './fetch/source-store.ts'

const WHEEL = 'lab-1-py3-none-any.whl'
const lock = (lab: string): string => `[[package]]\nname = "lab"\nversion = "1"\n${lab}
[[package]]\nname = "study"\nsource = { virtual = "." }\ndependencies = [{ name = "lab" }]`

/** What providers get of a project whose program imports `lab`. */
async function send(t: ExecutionContext, project: Record<string, string>, own: Record<string, string> = {}) {
  const env = { PATH: process.env['PATH'], HOME: projectFolder(t, {}), ...own }
  const found = await findProject(projectFolder(t, { 'a.py': 'import lab', ...project }), ['python', 'a.py'], { env })
  const { text, sent } = takeSendLines(found.packages?.text)
  const files: Record<string, string> = {}
  for (const { folder } of sent)
    for (const { path, type } of await entriesIn(folder))
      if (type === 'file') files[basename(path)] = readFileSync(join(folder, path), 'utf8')
  return { ...found, text, files, optional: optionalRequirementsIn(withOptionalRequirements('', text)) }
}

/** An index with one wheel, for the user `me` with the password `secret`. */
async function privateHost(t: ExecutionContext): Promise<string> {
  const pages: Record<string, string> = { '/simple/lab/': `<a href="/${WHEEL}">${WHEEL}</a>`, [`/${WHEEL}`]: 'code' }
  const server = createServer(({ url = '', headers }, response) => {
    if (headers.authorization !== `Basic ${btoa('me:secret')}`) response.writeHead(401).end()
    else response.writeHead(url in pages ? 200 : 404, { 'content-type': 'text/html' }).end(pages[url])
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  t.teardown(() => void server.close())
  return `127.0.0.1:${(server.address() as AddressInfo).port}`
}

test('a local package is sent without a link that leads out of it, and a note says so', async (t) => {
  const lab = projectFolder(t, { 'pyproject.toml': '[project]\nname = "lab"', 'lab.py': 'code' })
  symlinkSync(join(projectFolder(t, { 'vocab.txt': 'words' }), 'vocab.txt'), join(lab, 'vocab.txt'))
  const sent = await send(t, { 'pyproject.toml': '', 'uv.lock': lock(`source = { directory = "${lab}" }`) })
  t.deepEqual(Object.keys(sent.files).sort(), ['lab.py', 'pyproject.toml'])
  t.regex(JSON.stringify(sent), /is sent without vocab\.txt, a link/)
})

test('a git dependency is sent at its locked commit, without its address and history', async (t) => {
  const cwd = projectFolder(t, { 'lab.py': 'locked' })
  const git = (...words: string[]): string =>
    execFileSync('git', ['-c', 'user.name=a', '-c', 'user.email=a@example.com', ...words], { cwd, encoding: 'utf8' })
  git('init', '-qb', 'main')
  git('add', '.')
  git('commit', '-qm', 'first')
  const commit = git('rev-parse', 'HEAD').trim()
  writeFileSync(join(cwd, 'lab.py'), 'newer')
  git('commit', '-qam', 'second')
  const poetry = `[[package]]\nname = "lab"\nversion = "1"\n[package.source]\ntype = "git"\nurl = "file://${cwd}"\nreference = "main"\nresolved_reference = "${commit}"`
  for (const [name, content] of Object.entries({
    'uv.lock': lock(`source = { git = "file://${cwd}?branch=main#${commit}" }`),
    'poetry.lock': poetry,
    'requirements.txt': `lab @ git+file://${cwd}@${commit}`
  })) {
    const { files, text, optional } = await send(t, { [name]: content })
    t.deepEqual([Object.keys(files), files['lab.py']], [['.git_archival.txt', 'lab.py'], 'locked'], name)
    t.false(text.includes(cwd))
    t.true(optional?.needsBuilds)
  }
  await t.throwsAsync(send(t, { 'requirements.txt': `lab @ git+file://${cwd}@gone` }), { message: /needs lab .*gone/ })
})

test('a URL is fetched with credentials that stay here, and must match its hash', async (t) => {
  const line = `lab @ http://me:\${TOKEN}@${await privateHost(t)}/${WHEEL}#sha256=`
  const ask = async (content: string, TOKEN: string) =>
    await send(t, { 'requirements.txt': `${line}${hash('sha256', content)}` }, { TOKEN })
  const { files, text } = await ask('code', 'secret')
  t.deepEqual(files, { [WHEEL]: 'code' })
  t.notRegex(text, /secret|127\.0/)
  await t.throwsAsync(ask('other', 'secret'), { message: /needs lab .*does not match its hash/ })
  await t.throwsAsync(ask('code', 'wrong'), { message: /needs lab .*401/ })
})

// Other tests of this worker can block its event loop for longer than the index may take to answer.
test.serial('a locked package of a private index is fetched with the login of uv or .netrc', async (t) => {
  const url = `http://${await privateHost(t)}/simple`
  const project = {
    'pyproject.toml': `[[tool.uv.index]]\nname = "our-lab"\nurl = "${url}"\nexplicit = true`,
    'uv.lock': lock(
      `source = { registry = "${url}" }\nwheels = [{ url = "${WHEEL}", hash = "sha256:${hash('sha256', 'code')}" }]`
    )
  }
  const HOME = projectFolder(t, { '.netrc': 'machine 127.0.0.1\nlogin me\npassword secret' })
  const logins: Array<Record<string, string>> = [
    { HOME },
    { UV_INDEX_OUR_LAB_USERNAME: 'me', UV_INDEX_OUR_LAB_PASSWORD: 'secret' }
  ]
  for (const login of logins) {
    const { files, text, unfetched } = await send(t, project, login)
    t.deepEqual(files, { [WHEEL]: 'code' }, unfetched?.join())
    t.notRegex(text, /secret|127\.0/)
  }
  const { unfetched, optional } = await send(t, project)
  t.regex(unfetched?.join() ?? '', /401/)
  t.like(optional, { supplied: undefined, sources: [{ isFetched: undefined }] })
})

test('a directory outside the upload is sent without its ignored files', async (t) => {
  const lab = projectFolder(t, { 'setup.py': 'setup(name="lab")', '.gitignore': 'notes', notes: '' })
  t.deepEqual(Object.keys((await send(t, { 'requirements.txt': lab })).files), ['.gitignore', 'setup.py'])
  await t.throwsAsync(send(t, { 'requirements.txt': `lab @ ${projectFolder(t, { notes: '' })}` }), {
    message: /no pyproject\.toml or setup\.py/
  })
})

test('providers find the dependencies that only a build can tell', async (t) => {
  const projects: Array<Record<string, string>> = [
    { 'setup.py': 'setup(install_requires=NEEDS)' },
    { 'pyproject.toml': '[build-system]', 'setup.cfg': '[options]\ninstall_requires = lab' },
    { 'pyproject.toml': '[project]\nname = "study"\ndynamic = ["dependencies"]' },
    { 'requirements.txt': '-e .', 'setup.py': 'setup(install_requires=NEEDS)' }
  ]
  for (const project of projects)
    t.like(await send(t, project), {
      unused: undefined,
      optional: { needsBuilds: true, supplied: [{ kind: 'project' }] }
    })
})

test('a requirements file with paths is refused if it has an option that would be ignored', async (t) => {
  const dir = projectFolder(t, { 'r.txt': './lab\n--no-binary tqdm' })
  await t.throwsAsync(readNamedFiles([join(dir, 'r.txt')], dir, {}), { message: /line 2: '--no-binary'/ })
})

test('a fetched package cannot use the variables, index logins or files of this machine', async (t) => {
  const host = await privateHost(t)
  const env = { TOKEN: 'secret', UV_INDEX_OURS_USERNAME: 'me', UV_INDEX_OURS_PASSWORD: 'secret' }
  const url = `http://me:\${TOKEN}@${host}/${WHEEL}`
  const ask = async (source: string, own = '') => {
    const cwd = projectFolder(t, {
      'pyproject.toml': `[project]\nname = "kit"\ndependencies = ["lab==1"]\n[tool.uv.sources]\nlab = { ${source} }
[[tool.uv.index]]\nname = "ours"\nurl = "http://${host}/simple"\nexplicit = true`
    })
    for (const words of ['init -q', 'add .', '-c user.name=a -c user.email=a@example.com commit -qm first'])
      execFileSync('git', words.split(' '), { cwd })
    return await send(t, { 'a.py': 'import kit', 'requirements.txt': `kit @ git+file://${cwd}\n${own}` }, env)
  }
  await t.throwsAsync(ask(`url = "${url}"`), { message: /source for lab names a variable/ })
  await t.throwsAsync(ask(`url = "file://${projectFolder(t, { notes: '' })}/notes"`), { message: /names a path/ })
  t.regex((await ask('index = "ours"')).unfetched?.join() ?? '', /401/)
  t.is((await ask(`url = "${url}"`, `lab @ ${url}`)).files[WHEEL], 'code')
})
