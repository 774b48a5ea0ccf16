/** Prints invitations of all kinds. */
import type { Output } from './output.ts'

/** Writes the invitation to stdout, for pipes, and its QR code to stderr if that is a terminal. */
export async function printInvitation({ out, err }: Output, invitation: string): Promise<void> {
  if (err.isTerminal) err.line(await qrCode(invitation))
  out.line(invitation)
}

/** Uses half-block characters, so that the code fits the terminal. */
async function qrCode(text: string): Promise<string> {
  const { renderUnicodeCompact } = await import('uqr')
  return renderUnicodeCompact(text, { border: 2 })
}
