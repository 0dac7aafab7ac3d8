/** Uses the dashboard's editor as a person does. */
import type { Page } from 'playwright-core'

/** Finds the first occurrence of a text with the editor's search, and types over it. */
export async function typeOver(page: Page, text: string, replacement: string): Promise<void> {
  await page.getByRole('button', { name: 'Find in data' }).click()
  const field = page.getByRole('textbox', { name: 'Find' })
  await field.fill(text)
  await field.press('End')
  await field.press('Enter')
  await field.press('Escape')
  await page.keyboard.type(replacement)
}

/** Saves the edit, and waits until the editor has closed. */
export async function save(page: Page, button: RegExp = /^Save as/): Promise<void> {
  await page.getByRole('button', { name: button }).click()
  await page.getByRole('button', { name: 'Edit', exact: true }).waitFor()
}
