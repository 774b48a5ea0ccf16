/** `work_folder_ms`: the time to mount a private `/work` with 20,000 initial files in a job's sandbox. */
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import {
  jobName,
  ownerName,
  sandboxSpec,
  tempFolder,
  unavailableReason
} from '../../../node/machine/privileged/_lab.ts'
import { createPrivileged } from '../../../node/machine/privileged/privileged.ts'
import { generateWireguardKeys } from '../../../node/network/wireguard/keys.ts'
import { MeshPorts } from '../../../node/network/wireguard/ports.ts'
import type { Bench } from '../bench.ts'

const RUNS = 15
const FOLDERS = 200
const FILES_PER_FOLDER = 100

export const bench: Bench = {
  measurements: [{ name: 'work_folder_ms', unit: 'ms', goal: 20, better: 'less' }],
  missing: async () => (await unavailableReason()) || undefined,
  run: async (report) => {
    const state = tempFolder()
    const uploadDir = tempFolder()
    const logs = tempFolder()
    const privileged = createPrivileged({ owner: ownerName('b'), stateDir: state.path })
    const ports = new MeshPorts()
    const runs: number[] = []
    try {
      writeTestFiles(uploadDir.path)
      // Start the helper that mounts directories in advance, as a provider does.
      await privileged.keepReady(1)
      for (let run = 0; run <= RUNS; run++) {
        const name = jobName()
        const { privateKey } = generateWireguardKeys()
        await privileged.createNetwork({ name, privateKey, listenPort: await ports.take() })
        await privileged.createSandbox(sandboxSpec(name, uploadDir.path, { logFile: join(logs.path, name) }))
        const startMs = performance.now()
        await privileged.attachWork(name)
        const ms = performance.now() - startMs
        await privileged.destroy(name)
        // Discard the first run, which loads the kernel module.
        if (run > 0) runs.push(ms)
        report(`${run === 0 ? 'warm-up' : `run ${run} of ${RUNS}`}: ${ms.toFixed(1)} ms`)
      }
    } finally {
      await privileged.keepReady(0)
      await privileged.sweep([])
      for (const folder of [state, uploadDir, logs]) folder.remove()
    }
    return { work_folder_ms: runs }
  }
}

function writeTestFiles(folder: string): void {
  for (let index = 0; index < FOLDERS * FILES_PER_FOLDER; index++) {
    const subfolder = join(folder, `folder-${index % FOLDERS}`)
    if (index < FOLDERS) mkdirSync(subfolder)
    writeFileSync(join(subfolder, `file-${index}`), String(index))
  }
}
