import { join } from 'node:path';
import type { Page } from 'playwright-core';

/** Where pictures go, if they are wanted. They are for looking at: no test compares them. */
export const PICTURES = process.env.CONSOLE_PICTURES;

export async function picture(page: Page, name: string, options?: { fullPage: boolean }): Promise<void> {
  if (!PICTURES) return;
  const fullPage = (await page.getByRole('dialog').count()) === 0;
  await page.screenshot({ path: join(PICTURES, `${name}.png`), fullPage, ...options });
}
