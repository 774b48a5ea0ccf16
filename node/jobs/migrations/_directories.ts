/** Migrates a data directory without starting its node. */
import { join } from 'node:path'
import { openStore } from '../../core/store/store.ts'
import { createVerify, loadOrCreateIdentity } from '../../network/p2p/identity.ts'
import { migrate } from './migrate.ts'

export async function migrateDirectory(dataDir: string, network: string): Promise<void> {
  const store = await openStore({ dir: dataDir })
  try {
    const { peer: self, sign } = loadOrCreateIdentity(join(dataDir, 'identity.key'))
    const wallMs = Date.UTC(2027, 0, 5)
    const earlier = { dataDir, isFirstStart: false, settings: { hours: '' } }
    await migrate({ ...earlier, store, self, network, sign, verify: createVerify(), units: [], wallMs })
  } finally {
    await store.close()
  }
}
