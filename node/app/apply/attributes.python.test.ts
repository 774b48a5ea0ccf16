/** Python sets and reads the ACLs and extended attributes, for which Node has no calls. */
import { spawnSync } from 'node:child_process'
import fs from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import { Machine, readTree } from './_machine.ts'
import { isComplete } from './apply.ts'
import { LARGE_BYTES } from './large-files.ts'

const PYTHON = `import os, struct, sys
def describe(path):
    info = os.stat(path)
    return info.st_uid, info.st_gid, info.st_mode, [(name, os.getxattr(path, name)) for name in sorted(os.listxattr(path))]
def protect(path):
    os.chown(path, 1234, 4321)
    entries = [(1, 7 if os.path.isdir(path) else 6, -1), (2, 6, 1235), (4, 0, -1), (16, 6, -1), (32, 0, -1)]
    os.setxattr(path, "system.posix_acl_access", struct.pack("<I", 2) + b"".join(struct.pack("<HHi", *each) for each in entries))
    os.setxattr(path, "user.note", path.encode())
print([globals()[sys.argv[1]](path) for path in sys.argv[2:]])`

function python(cwd: string, ...args: string[]): string | undefined {
  const { status, stdout } = spawnSync('python3', ['-c', PYTHON, ...args], { cwd, encoding: 'utf8' })
  return status === 0 ? stdout : undefined
}

function canProtect(): boolean {
  using machine = new Machine({ a: '' })
  return python(machine.project, 'protect', 'a') !== undefined
}

const attributesTest = canProtect() ? test : test.skip

attributesTest('[needs root, Python and ACLs] the owner, the ACL and extended attributes stay', async (t) => {
  t.timeout(120_000)
  using machine = new Machine({ replaced: '1', large: '2', renamed: '3', log: '4', 'folder/file': '5' })
  const names = ['replaced', 'large', 'renamed', 'log', 'log', 'folder', 'folder/file']
  python(machine.project, 'protect', ...names)
  const before = python(machine.project, 'describe', ...names)
  const moved = { 'swarm-deleted.txt': 'renamed\nfolder\nfolder/file\n' }
  const job = await machine.run([
    { ...moved, replaced: 'a', large: 'b', new: '3', log: '', 'log.1': '4', 'old/file': '5' }
  ])
  fs.truncateSync(join(job.folders[0] ?? '', 'large'), LARGE_BYTES)
  t.true(isComplete(await job.apply(), job.record, true))
  t.regex(before ?? '', /1234, 4321.*posix_acl_access.*user\.note/)
  t.is(python(machine.project, 'describe', 'replaced', 'large', 'new', 'log', 'log.1', 'old', 'old/file'), before)
  t.like(readTree(machine.project), { replaced: 'a', new: '3', 'log.1': '4' })
  await job.undo()
  t.like(fs.statSync(join(machine.project, 'folder')), { uid: 1234, gid: 4321 })
  const files = names.filter((name) => name !== 'folder')
  t.regex(python(machine.project, 'describe', ...files) ?? '', /^(.*?1234, 4321.*?posix_acl_access){6}/)
})
