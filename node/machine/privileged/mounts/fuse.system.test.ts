import { tmpdir } from 'node:os'
import test from 'ava'
import { execa } from 'execa'
import { hasPrivilege } from '../capabilities.ts'
import { fuseProblem } from './attach.ts'

const withFuse = hasPrivilege() && (await fuseProblem()) === undefined ? test : test.skip

withFuse('[needs root, FUSE] a mount gets a larger readahead, and an abort ends the wait for its daemon', async (t) => {
  const script = `mountpoint -q /sys/fs/fuse/connections || mount -t fusectl none /sys/fs/fuse/connections
    exec 3<> /dev/fuse
    mount -i -c -t fuse.swarm-shared -o fd=3,rootmode=40000,user_id=0,group_id=0 lead /mnt
    "$0" -e "const fuse = await import(process.argv[1]); fuse.raiseReadahead($$); fuse.abortSharedMounts([$$])" "$1"
    cat /sys/class/bdi/$(grep swarm-shared /proc/$$/mountinfo | cut -d' ' -f3)/read_ahead_kb
    LC_ALL=C timeout -s KILL 60 ls /mnt 2>&1 || true`
  const args = ['-m', 'sh', '-ec', script, process.execPath, import.meta.resolve('./fuse.ts')]
  t.regex((await execa('unshare', args, { cwd: tmpdir() })).stdout, /^2048\n.*not connected/)
})
