import { spawnSync } from 'node:child_process'

/** Whether tests may act as another user. Root may not if its capabilities were dropped, or if only one uid is mapped. */
export function canSwitchUser(): boolean {
  const id = process.getuid?.() === 65534 ? 1 : 65534
  return spawnSync('/bin/sh', ['-c', ':'], { uid: id, gid: id, cwd: '/' }).status === 0
}
