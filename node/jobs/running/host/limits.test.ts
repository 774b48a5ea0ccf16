import test from 'ava'
import { FULL_ISOLATION, type Isolation } from '../../../machine/privileged/isolation.ts'
import { type Enforcement, limitWarnings, type OwnerLimits } from './limits.ts'

const NONE: OwnerLimits = { monthlyTrafficGib: 0, leaveFreeGib: 0, egress: 'none' }
const ALL: OwnerLimits = { ...NONE, monthlyTrafficGib: 1, leaveFreeGib: 1, cpus: 1, memoryMib: 1000, gpuIds: ['0'] }
const ONLINE: OwnerLimits = { ...ALL, egress: 'internet' }
const USERNS: Isolation = { ...FULL_ISOLATION, sandbox: 'userns', hasOwnUser: false, limitsMemory: false }
const PROCESS: Isolation = { ...USERNS, sandbox: 'process', hasOwnNetwork: false }

const flags = (config: OwnerLimits, host: Enforcement): string =>
  limitWarnings(config, host)
    .map((warning) => warning.split(' ')[0])
    .join(' ')

test('each sandbox names the limits that it cannot enforce, if the owner has set them', (t) => {
  const full = { isolation: FULL_ISOLATION, limitsCpu: true }
  t.is(flags(ONLINE, full), '')
  t.is(flags(ALL, { ...full, limitsCpu: false }), '--cpus')
  t.is(flags(ALL, { ...full, disks: { unwatched: ['/home'] } }), '--leave-free')
  t.is(flags(ALL, { isolation: USERNS }), '--cpus --memory')
  const shared = '--monthly-traffic --cpus --memory'
  t.is(flags(ONLINE, { isolation: USERNS }), shared)
  t.is(flags(ALL, { isolation: { ...USERNS, hasOwnNetwork: false } }), shared)
  t.is(flags(ALL, { isolation: PROCESS }), shared)
  const bare = { isolation: { ...PROCESS, hidesFiles: false } }
  t.is(flags(ALL, bare), `${shared} --gpu-ids --leave-free`)
  t.is(flags(NONE, bare), '')
  t.regex(
    limitWarnings(NONE, { ...bare, disks: { unwatched: ['/var/tmp'] } }).join(),
    /\/var\/tmp is too small.*TMPDIR/
  )
  t.is(flags(ALL, {}), '')
})
