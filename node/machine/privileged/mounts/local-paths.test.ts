import test from 'ava'
import { coveredPythonProblem, localMountsProblem } from './local-paths.ts'

test('a job can have the usual places of projects and home directories', (t) => {
  for (const [project, home] of [
    ['/home/ann/my project', '/home/ann'],
    ['/Users/ann/Проект', '/Users/ann'],
    ['/root/project', '/root'],
    ['/tmp/project', '/home/ann'],
    ['/var/home/ann/project', '/var/home/ann'],
    ['/run/media/ann/disk', '/home/ann'],
    ['/workspace', '/root'],
    ['/work', '/root'],
    ['/work/ann/project', '/work/ann'],
    ['/data/ann/project', '/data/ann'],
    ['/home/ann/data', '/home/anna']
  ] as const)
    t.is(localMountsProblem({ project, home }), undefined, project)
})

test("neither path can cover the system's or Swarm's directories", (t) => {
  const taken = '/ /tmp /var /var/tmp /run /usr /usr/src/x /etc/x /proc/1 /dev/shm /work /work/x /data /ray/output'
  for (const path of taken.split(' ')) {
    t.regex(localMountsProblem({ project: path }) ?? '', /^the project .*, which the sandbox uses$/, path)
    t.regex(localMountsProblem({ project: '/srv/a', home: path }) ?? '', /^the home directory .* uses$/, path)
  }
})

test('a malformed path is refused, and not repeated', (t) => {
  const malformed = ['', 'secret', '/secret/../usr', '/secret/./a', '//secret', '/secret/', '/secret\n', '/secret\0']
  for (const path of [...malformed, '/secret\ud800', '/secret'.repeat(200)])
    for (const mounts of [{ project: path }, { project: '/srv/a', home: path }]) {
      t.regex(localMountsProblem(mounts) ?? '', /^the path of the /, JSON.stringify(mounts))
      t.notRegex(localMountsProblem(mounts) ?? '', /secret/)
    }
})

test('the project cannot hide the home directory', (t) => {
  t.is(localMountsProblem({ project: '/home/ann', home: '/home/ann' }), 'the project /home/ann is the home directory')
  t.is(localMountsProblem({ project: '/home', home: '/home/ann' }), 'the project /home contains the home directory')
  t.is(localMountsProblem({ project: '/home/ann' }), undefined)
})

test("a provider's venv or Python below /work is named as the problem, with the way to move it", (t) => {
  for (const paths of [['/work/ann/venv'], ['/work/ann/python', '/home/ann/venv']])
    t.regex(coveredPythonProblem(paths) ?? '', /Python is below \/work.*`swarm setup` with XDG_DATA_HOME/)
  t.is(coveredPythonProblem(['/workspace/python', '/home/ann/work/venv']), undefined)
})
