import { join } from 'node:path';
import type { Page } from 'playwright-core';

/** Where pictures go, if they are wanted. They are for looking at: no test compares them. */
export const PICTURES = process.env.CONSOLE_PICTURES;

/** The page as it is, in light and dark, wide and on a phone. */
export async function pictures(page: Page, name: string): Promise<void> {
  const viewport = page.viewportSize();
  if (!PICTURES || !viewport) return;
  for (const size of [{ width: 390, height: 800 }, viewport]) {
    await page.setViewportSize(size);
    for (const colorScheme of ['dark', 'light'] as const) {
      await page.emulateMedia({ colorScheme });
      await picture(page, `${name}-${size.width}-${colorScheme}`);
    }
  }
}

export async function picture(page: Page, name: string, options?: { fullPage: boolean }): Promise<void> {
  if (!PICTURES) return;
  const fullPage = (await page.getByRole('dialog').count()) === 0;
  await page.screenshot({ path: join(PICTURES, `${name}.png`), fullPage, ...options });
}
