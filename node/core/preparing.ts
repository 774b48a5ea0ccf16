/** What a provider prepares, for people. Some lines say themselves what it is. */
export function preparingText(line: string): string {
  return /^(fetching|installing|packing|unpacking|starting Ray|waiting for) /.test(line)
    ? line
    : `building the environment: ${line}`
}
