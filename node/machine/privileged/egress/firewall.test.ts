import test from 'ava'
import { allowCommands, mayDrop } from './firewall.ts'

const table = (name: string, chain: string, ...lines: string[]) => ({
  name,
  text: `table ${name} {\n\tchain ${chain} {\n\t\t${lines.join('\n\t\t')}\n\t}\n}`
})
const FORWARD = 'type filter hook forward priority filter; policy accept;'
const LIBVIRT = table('ip libvirt_network', 'forward', FORWARD, 'oif "virbr0" counter reject')
const DISABLED_UFW = table('ip filter', 'FORWARD', FORWARD, 'counter jump ufw-reject-forward')

test('the commands are for the firewall that drops by default, and leave other tables alone', (t) => {
  const firewalld = table('inet firewalld', 'filter_FORWARD', FORWARD, 'reject with icmpx admin-prohibited')
  t.deepEqual(allowCommands({ tables: [LIBVIRT, DISABLED_UFW, firewalld], legacy: '' }, ['connections']), [
    'sudo firewall-cmd --permanent --zone=trusted --add-interface=swe+',
    'sudo firewall-cmd --reload'
  ])
})

test('what a disabled ufw leaves behind needs no probe, and any other drop does', (t) => {
  t.false(mayDrop({ tables: [DISABLED_UFW], legacy: '' }))
  t.true(mayDrop({ tables: [LIBVIRT], legacy: '' }))
  t.true(mayDrop({ tables: [], legacy: '*filter\n:FORWARD DROP\nCOMMIT\n' }))
})
