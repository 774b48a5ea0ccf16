/** Asks a question in Open WebUI, as a person does in a browser. Needs playwright-core, and Chromium in $CHROMIUM. */
import { chromium } from 'playwright-core'

const browser = await chromium.launch({
  executablePath: process.env.CHROMIUM ?? '/usr/bin/chromium',
  args: ['--no-sandbox']
})
const page = await browser.newPage()
page.setDefaultTimeout(120_000)
try {
  await page.goto('http://127.0.0.1:3000')
  // The first visit opens a dialog with release notes.
  await page.getByRole('button', { name: 'Okay' }).click()
  const input = page.locator('#chat-input')
  await input.click()
  await input.pressSequentially('What is a graphics card?')
  await input.press('Enter')
  const answer = page.locator('[id^=response-content-container]').first()
  await page.locator('button[aria-label="Copy"]').nth(1).waitFor()
  console.log(await answer.innerText())
} finally {
  await page.screenshot({ path: 'open-webui.png' })
  await browser.close()
}
