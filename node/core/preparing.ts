/** Formats a provider's preparation progress line for display. Lines that do not name their activity get a prefix. */
export function preparingText(line: string): string {
  return /^(fetching|installing|packing|unpacking|starting Ray|waiting for) /.test(line)
    ? line
    : `building the environment: ${line}`
}
