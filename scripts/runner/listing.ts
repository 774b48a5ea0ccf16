/** What `--list` prints: the selected files of each part. */
import { PART_NAMES, partOf } from './parts.ts'
import type { Selection } from './selection.ts'
import { suiteOf } from './suite.ts'
import { section } from './summary.ts'

export function listing({ files, json }: Selection): string {
  const groups = Map.groupBy(files, partOf)
  const parts = [...PART_NAMES, undefined].flatMap((part) => {
    const partFiles = groups.get(part)
    return partFiles === undefined ? [] : [[part ?? 'in no part', partFiles] as const]
  })
  if (json === true) return JSON.stringify(Object.fromEntries(parts), undefined, 2)
  const sections = parts.map(([part, partFiles]) => {
    const system = partFiles.filter((file) => suiteOf(file) === 'system')
    const others = partFiles.length - system.length
    return section(part, others === 0 ? system : [`${others} unit, Python or network files`, ...system])
  })
  return `${sections.join('')}${files.length} files`
}
