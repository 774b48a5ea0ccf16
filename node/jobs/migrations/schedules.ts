/** Up to 0.8.0, `mon,wed 8-12` meant all of Monday and Wednesday's morning. Stored schedules keep that meaning. */
import { join } from 'node:path'
import * as z from 'zod'
import { patchConfigFile, readConfigFile } from '../../core/config/file.ts'
import { configFileOf } from '../../core/config/paths.ts'
import { parseHours, spellOutDays } from '../../core/offering/hours.ts'
import type { Migration } from './migration.ts'
import { convertState, workloadDirs } from './workloads-files.ts'

const Service = z.object({ warm: z.string().optional() })

type Directory = Pick<Migration, 'dataDir' | 'isFirstStart' | 'settings'>

export async function convertSchedules(directory: Directory): Promise<void> {
  if (directory.isFirstStart) return
  convertSavedHours(directory)
  const services = await workloadDirs(join(directory.dataDir, 'services'))
  const rollbacks = services.map((dir) => join(dir, 'earlier'))
  for (const dir of [...services, ...rollbacks])
    await convertState(dir, 'service.json', Service, (service) => {
      service.warm &&= keepWholeDays(service.warm)
    })
}

function convertSavedHours({ dataDir, settings }: Directory): void {
  const file = configFileOf(dataDir)
  const saved = readConfigFile(file)['hours']
  if (typeof saved !== 'string') return
  const hours = keepWholeDays(saved)
  if (hours === saved) return
  patchConfigFile(file, { hours })
  // Otherwise, a flag or a variable overrides the file.
  if (settings.hours === spellOutDays(saved)) settings.hours = hours
}

/** Changes only a schedule that reads in two ways. This release stores none. */
export function keepWholeDays(schedule: string): string {
  if (parseHours(schedule) === undefined || spellOutDays(schedule) === schedule) return schedule
  const parts = schedule.split(',').map((part) => part.trim())
  return parts.map((part) => (/\d/.test(part) ? part : `${part} 0-24`)).join(', ')
}
