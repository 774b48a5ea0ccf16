import test from 'ava'
import { listConfig, resolveConfig } from '../../core/config/index.ts'
import { withRunningSettings } from './running-settings.ts'

test('the flags of the running node count, and settings that it was started without do not', (t) => {
  const flags = { listen: '/ip4/127.0.0.1/tcp/4555', meshPorts: '52000-52009', mapPorts: false, offer: false }
  const usual = resolveConfig({ env: {} })
  const flagged = resolveConfig({ env: {}, flags })
  t.deepEqual(withRunningSettings(usual, listConfig(flagged)), flagged)
  t.deepEqual(withRunningSettings(flagged, listConfig(usual)), usual)
  t.deepEqual(withRunningSettings(usual, [{ key: 'meshPorts', value: 'any', source: 'flag' }]), usual)
})
