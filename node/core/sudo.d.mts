export const SUDO_PATH: string
export function sudoFinds(name: string, file: string): boolean
export function isRootInUsersFolder(folder: string): boolean
export function returnToOwner(clone: string, folders?: string[]): void
