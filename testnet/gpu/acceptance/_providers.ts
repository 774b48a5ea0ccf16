/** Providers on loopback with one GPU each, or with none if this machine has none. They need no namespaces. */
import ava, { type ExecutionContext } from 'ava'
import { DOWNLOAD_MS } from '../../../node/lease/environment/_downloads.ts'
import type { Variables } from '../../rootless/command.ts'
import { Site } from '../../rootless/site.ts'
import { gpusToTest } from './hardware.ts'

const GPUS = await gpusToTest()
export const HAS_GPU = GPUS.length > 0

/** A node that has just started tests its GPU before it bids. */
export const GPU_FLAGS = ['--gpus', '1', '--wait', '6m']

/** @param needs why the test cannot run here, such as `needs g++`; empty if it can */
export function test(title: string, needs: string, body: (t: ExecutionContext, site: Site) => Promise<void>): void {
  const missing = process.getuid?.() === 0 ? needs : 'needs root'
  if (missing !== '') return ava.serial.skip(`[${missing}] ${title}`, () => {})
  ava.serial(title, async (t) => {
    t.timeout(2 * DOWNLOAD_MS)
    const site = new Site()
    t.teardown(() => site.close())
    await body(t, site)
  })
}

/** The first provider has the last GPU, whose index changes in a sandbox. With only one GPU, both providers offer it. */
export function providerSettings(index: 0 | 1): Variables {
  const gpu = GPUS.at(index - 1)
  const { LD_LIBRARY_PATH } = process.env
  return {
    SWARM_SANDBOX: 'auto',
    ...(gpu === undefined ? {} : { SWARM_GPU_IDS: gpu }),
    // Some containers find the driver only through it.
    ...(LD_LIBRARY_PATH === undefined ? {} : { LD_LIBRARY_PATH })
  }
}
