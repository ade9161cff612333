// Steps that the tests of the console share. EASEGRESS_SCREENSHOTS names a folder that gets a screenshot of each view.

import path from 'node:path';
import type { Page } from 'playwright-core';
import { expect } from 'vitest';
import { accessibilityFaults } from '#test/support/clients/console-browser.ts';

export async function openTab(page: Page, name: string): Promise<void> {
  if ((page.viewportSize()?.width ?? 0) < 900) await page.getByRole('button', { name: 'Menu' }).click();
  await page.getByRole('navigation').getByRole('link', { name }).click();
}

export const shows = (page: Page, text: string | RegExp) =>
  expect.poll(() => page.locator('main').innerText()).toMatch(text);

/** Runs axe, checks the width on a desktop and a phone, and takes the screenshots. */
export async function inspect(
  page: Page,
  name: string,
  schemes: readonly ('light' | 'dark')[] = ['light'],
): Promise<void> {
  const folder = process.env['EASEGRESS_SCREENSHOTS'];
  for (const colorScheme of schemes) {
    await page.emulateMedia({ colorScheme });
    await page.locator(`html[data-theme=${colorScheme}]`).waitFor();
    if (folder !== undefined) {
      await page.screenshot({ path: path.join(folder, `${name}-${colorScheme}.png`), fullPage: true });
    }
    expect.soft(await accessibilityFaults(page), `${name}, ${colorScheme}`).toEqual([]);
    expect.soft(await page.evaluate('document.documentElement.scrollWidth <= innerWidth'), `${name} fits`).toBe(true);
  }
  await page.setViewportSize({ width: 390, height: 800 });
  const tooWide = `[...document.querySelectorAll('html, .scroller:has(table)')].filter((one) => one.scrollWidth > one.clientWidth).length`;
  await expect.poll(() => page.evaluate(tooWide), { message: `${name} and its tables fit a phone` }).toBe(0);
  if (folder !== undefined) await page.screenshot({ path: path.join(folder, `${name}-phone.png`), fullPage: true });
  await page.setViewportSize({ width: 1366, height: 768 });
}
