import test from 'ava'
import { versionSupportsSize, tmpfs } from './tmpfs.ts'

test('a folder in memory gets a size only with bubblewrap 0.7 or newer', (t) => {
  t.deepEqual(
    ['0.6.1', '0.6.3', '0.7.0', '0.8.0', '0.11.2', '1.0.0'].filter((version) =>
      versionSupportsSize(`bubblewrap ${version}\n`)
    ),
    ['0.7.0', '0.8.0', '0.11.2', '1.0.0']
  )
  t.deepEqual(tmpfs('/tmp', 64, true), ['--size', '67108864', '--perms', '1777', '--tmpfs', '/tmp'])
  t.deepEqual(tmpfs('/tmp', 64, false), ['--perms', '1777', '--tmpfs', '/tmp'])
})
