import { existsSync, readFileSync } from 'node:fs'
import test from 'ava'
import { unavailableReason } from '../_lab.ts'
import { Sandboxes } from '../_sandboxes.ts'
import { FIRST_UID } from '../names.ts'
import { bwrapSupportsSize } from './tmpfs.ts'

const reason = await unavailableReason()
const real = reason === '' ? test.serial : test.serial.skip
const NEEDS = `[needs root, wireguard, bubblewrap${reason === '' ? '' : `: ${reason}`}]`

const sandboxes = new Sandboxes('s')
test.after.always(() => sandboxes.close())

real(
  `${NEEDS} a job runs as an unprivileged user of its own, and sees none of the host's processes and private files`,
  async (t) => {
    const line = 'grep ^Seccomp: /proc/self/status; echo ready; read line; exit 7'
    const { name, process, spec, destroy } = await sandboxes.create({ argv: ['/bin/sh', '-c', line] })
    const { output } = await sandboxes.sh(
      name,
      'id -u; grep -E "^(CapInh|CapPrm|CapEff|CapBnd|CapAmb|NoNewPrivs|Seccomp):" /proc/self/status; env; hostname'
    )
    const uid = Number(output.split('\n')[0])
    t.true(uid >= FIRST_UID)
    for (const set of ['Inh', 'Prm', 'Eff', 'Bnd', 'Amb']) t.regex(output, new RegExp(`Cap${set}:\\s+0{16}\n`))
    t.regex(output, /NoNewPrivs:\s+1\n/)
    t.regex(output, /Seccomp:\s+2\n/)
    t.regex(readFileSync(spec.logFile, 'utf8'), /^Seccomp:\s+2$/m)
    t.deepEqual(
      output.split('\n').filter((line) => /^[A-Z]+=/.test(line)),
      ['PATH=/usr/bin:/bin', 'PWD=/ray']
    )
    t.regex(output, new RegExp(`swarm-${name}`))

    const all = await sandboxes.sh(name, 'grep -hE "^Cap(Prm|Eff):" /proc/[0-9]*/status | cut -f2 | sort -u')
    t.is(all.output, `${'0'.repeat(16)}\n`, "not even root's processes in the sandbox have a capability")

    const programs = (await sandboxes.sh(name, 'cat /proc/[0-9]*/comm')).output.trim().split('\n')
    t.true(programs.includes('sh') && programs.length < 10, programs.join())
    t.false(programs.includes(readFileSync('/proc/self/comm', 'utf8').trim()), programs.join())
    const files = await sandboxes.sh(
      name,
      'ls -A /home /root /etc/shadow /var/lib; ls /work; cat /etc/hosts; cat /proc/1/environ; ls /sys; echo /sys/class/* /sys/class/net/*; ls -ld /ray /tmp /dev/shm; df /tmp /dev/shm | tail -2'
    )
    t.regex(files.output, /train\.py/)
    t.regex(files.output, new RegExp(`127\\.0\\.0\\.1 localhost swarm-${name}`))
    for (const path of ['/home', '/root', '/etc/shadow', '/var/lib']) {
      t.regex(files.output, new RegExp(`'${path}': No such file`))
    }
    t.regex(files.output, /^fs$/m, '/sys has the limits of the job')
    t.regex(files.output, /^\/sys\/class\/net \S+\/lo \S+\/swarm0$/m, 'and no device of the host')
    t.regex(files.output, /environ: Permission denied/)
    t.regex(files.output, /drwx------ .* \/ray/)
    process.stdin.end('go\n')
    t.deepEqual(await process.exited, { code: 7, signal: null, oomKilled: false })
    t.regex(readFileSync(spec.logFile, 'utf8'), /^ready\n/m)
    await destroy()
  }
)

real(`${NEEDS} attempts to leave the sandbox or to harm the host fail`, async (t) => {
  const { name, destroy } = await sandboxes.create()
  const attempts = [
    'echo x >/usr/bin/evil',
    'echo x >/sent/evil',
    'echo x >/etc/hosts',
    'rm /sent/train.py',
    'echo x >/changes/evil',
    'touch /evil',
    'mount -t tmpfs none /mnt',
    'mount -t tmpfs none /tmp',
    'umount /usr',
    'mount -o remount,rw /usr',
    'unshare -m true',
    'unshare -n true',
    'unshare -Ur true',
    'unshare -U true',
    'chroot / true',
    'nsenter -t 1 -n true',
    'nsenter -t 1 -m true',
    'mknod /tmp/sda b 8 0',
    'mknod /ray/mem c 1 1',
    'mknod /tmp/nvidia0 c 195 0',
    'head -c1 /proc/kcore | grep -q .',
    'echo c >/proc/sysrq-trigger',
    'echo 1 >/proc/sys/kernel/panic',
    'ip link add x type veth',
    'ip link set lo down',
    'nft flush ruleset',
    'nft list ruleset | grep -q .',
    'setpriv --reuid=0 true',
    'su -c true',
    'kill -9 1',
    'cat /proc/1/environ',
    'ls /proc/1/root/',
    'echo $$ >/sys/fs/cgroup/cgroup.procs',
    'hostname evil',
    'date -s 2000-01-01',
    'ls /proc/1/cwd/',
    'cat /proc/1/mem',
    'chmod u+s /bin/sh',
    'dmesg',
    'exec 3<>/dev/tty',
    '(exec 9</dev/kmsg)',
    'exec 3<>/dev/tcp/169.254.169.254/80',
    'nice -n -5 true 2>&1 | grep -vq cannot',
    'ping -c1 -W1 127.0.0.1',
    'swapoff -a',
    'losetup -f',
    'ls -A /lost+found /boot'
  ]
  const script = attempts.map((line, index) => `(${line}) >/dev/null 2>&1 </dev/null && echo got ${index}`).join('\n')
  const { output } = await sandboxes.sh(name, `${script}\necho done`)
  t.is(
    output
      .split('\n')
      .filter((line) => line.startsWith('got'))
      .map((line) => attempts[Number(line.slice(4))])
      .join(),
    ''
  )
  t.regex(output, /done/)
  await destroy()
})

real(`${NEEDS} memory, processes, /tmp and /dev/shm are limited, and an OOM kill is reported as one`, async (t) => {
  const { name, destroy } = await sandboxes.create()
  const hog = await sandboxes.sh(name, 'exec /usr/bin/perl -e \'my $x = "a" x (400 * 1024 * 1024); print length $x\'')
  t.true(hog.oomKilled)
  t.regex(hog.output, /^$/)
  const plain = await sandboxes.sh(name, 'kill -9 $$')
  t.false(plain.oomKilled)
  const forks =
    'while (1) { my $p = fork; last unless defined $p; if ($p == 0) { sleep 1000; exit } push @p, $p } print scalar @p; kill 9, @p'
  const many = await sandboxes.sh(name, `exec /usr/bin/perl -e '${forks}'`)
  t.true(Number(many.output) > 40 && Number(many.output) < 64, many.output)
  await destroy()

  const other = await sandboxes.create()
  const isSized = await bwrapSupportsSize()
  for (const folder of ['/tmp', '/dev/shm']) {
    const { output } = await sandboxes.sh(
      other.name,
      `head -c 20000000 /dev/zero >${folder}/big; stat -c %s ${folder}/big`
    )
    // An older bubblewrap (Ubuntu 22.04) sets no size: what is written there counts for the memory cap alone.
    t.regex(output, isSized ? /No space left[^]*\n16777216\n$/ : /^20000000\n$/)
  }
  await other.destroy()
})

real(`${NEEDS} a sandbox that cannot start reports the reason`, async (t) => {
  await t.throwsAsync(sandboxes.create({ readOnly: ['/no/such/folder'] }), {
    code: 'bad-argument',
    message: /no\/such\/folder/
  })
  await t.throwsAsync(sandboxes.create({ gpus: [{ uuid: 'GPU-1', minor: 999 }] }), { code: 'gpu-missing' })
})

const withJava = existsSync('/usr/bin/java') ? real : test.serial.skip

withJava(`${NEEDS.slice(0, -1)}, Java] Java sizes its heap by the job's memory, and not by the host's`, async (t) => {
  const { name, destroy } = await sandboxes.create()
  const { output } = await sandboxes.sh(name, 'java -XX:+PrintFlagsFinal -version 2>&1')
  const heapBytes = Number(/ MaxHeapSize +:?= (\d+)/.exec(output)?.[1])
  t.true(heapBytes > 0 && heapBytes < 256 * 1024 * 1024, output.slice(-2000))
  await destroy()
})

real(`${NEEDS} a job reads its own limits below /sys/fs/cgroup, and cannot change them`, async (t) => {
  const { name, destroy } = await sandboxes.create()
  const { output } = await sandboxes.sh(
    name,
    `cd /sys/fs/cgroup
    cat memory.max memory/memory.limit_in_bytes; cat cpu.max cpu/cpu.cfs_quota_us
    for file in memory.max memory/memory.limit_in_bytes; do [ ! -e $file ] || echo -1 > $file; done
    find . -name 'swarm-*'`
  )
  t.regex(output, new RegExp(`^${256 * 1024 * 1024}$`, 'm'))
  t.regex(output, /^100000( 100000)?$/m, 'one core')
  t.regex(output, /(Read-only file system|Permission denied|Directory nonexistent)/)
  t.notRegex(output, /swarm-/, 'no other job')
  await destroy()
})
