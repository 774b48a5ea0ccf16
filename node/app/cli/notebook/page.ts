/** Prints the address of a notebook, and opens it. */
import { answer, type ApiClient } from '../../http/client.ts'
import { type Output, printJson } from '../../terminal/output.ts'
import { forBrowser, printed } from '../../connection/page-address.ts'
import { openBrowser } from './browser.ts'

/** Prints a new address of a notebook, and opens it. Waits until JupyterLab has started. */
export async function showPage(client: ApiClient, output: Output, job: string, browser: boolean): Promise<void> {
  const address = await answer(client.jobs[':job'].notebook.$post({ param: { job } }))
  if (output.json) return printJson(output, { job, ...address })
  output.out.line(printed(output.out, address))
  if (browser) await openBrowser(forBrowser(address))
}
