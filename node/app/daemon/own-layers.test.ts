import { mkdtempDisposableSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import { loadConfig } from '../../core/config/index.ts'
import { markConfined } from '../setup/confinement.ts'
import { withSafeLayers } from './own-layers.ts'

test('a node shares the default layers until their node is confined', (t) => {
  using shared = mkdtempDisposableSync(join(tmpdir(), 'swarm-layers-'))
  const { config } = loadConfig({ dataDir: `${shared.path}-second` }, {})
  t.is(withSafeLayers(config, shared.path).environmentsDir, undefined)
  markConfined(shared.path)
  t.is(withSafeLayers(config, shared.path).environmentsDir, `${shared.path}-second/environments/layers`)
  t.is(withSafeLayers({ ...config, environmentsDir: '/big' }, shared.path).environmentsDir, '/big')
})
