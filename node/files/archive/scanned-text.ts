/**
 * A file's content, as the scans for secrets search it. A file is uploaded whatever its encoding, and may even mix
 * UTF-8 with the UTF-16 that PowerShell's `>>` appends. Dropping NUL and invalid bytes reveals the ASCII in both.
 */
export function scannedText(bytes: Uint8Array): string {
  return new TextDecoder().decode(bytes).replaceAll(/[\0\uFFFD]/g, '')
}
