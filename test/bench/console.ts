// The console in Chromium, with 10,000 objects and routes: how soon it shows the traffic, and how fast it searches.

import { setTimeout as sleep } from 'node:timers/promises';
import { launchChromium, openConsole } from '#test/support/clients/console-browser.ts';
import { manyRoutes } from '#test/support/fixtures/console-shop.ts';
import { reservePort } from '#test/support/ports.ts';
import { atMost, type Figure, median } from './figures.ts';

/** Milliseconds from the start of the navigation until the graph is painted. */
const paintTime = `new Promise((resolve) => {
  const look = () => document.querySelector('.node') ? setTimeout(() => resolve(performance.now())) : requestAnimationFrame(look);
  requestAnimationFrame(look);
})`;

/** Milliseconds from the input until its result is painted. */
const searchTime = (text: string): string => `new Promise((resolve) => {
  const start = performance.now();
  const field = document.querySelector('[data-search]');
  field.value = '${text}';
  field.dispatchEvent(new Event('input'));
  const look = () => document.querySelector('tbody tr').textContent.includes('${text}')
    ? setTimeout(() => resolve(performance.now() - start)) : requestAnimationFrame(look);
  requestAnimationFrame(look);
})`;

export async function measureConsole(): Promise<Figure[]> {
  await using browser = await launchChromium();
  await using opened = await openConsole(browser, manyRoutes(await reservePort()));
  const { page } = opened;
  await page.getByText('9,980 more routes').waitFor({ timeout: 120_000 });
  const devTools = await page.context().newCDPSession(page);
  const paints: number[] = [];
  for (let round = 0; round < 5; round++) {
    await page.goto('about:blank');
    await devTools.send('Network.clearBrowserCache');
    // The operator shares a response for a second.
    await sleep(1100);
    await page.goto(new URL('/', opened.link).href, { waitUntil: 'commit' });
    paints.push(await page.evaluate(paintTime));
  }
  await page.getByRole('link', { name: 'Search all routes' }).click();
  await page.getByText('1–50 of 10,000').waitFor();
  const searches: number[] = [];
  for (const number of [9876, 1234, 5555, 142, 7001])
    searches.push(await page.evaluate(searchTime(`/item-${number}/`)));

  return [
    atMost('10,000 routes: from opening the page to the painted graph', 1000, median(paints), ' ms'),
    atMost('from a search to its painted result', 100, median(searches), ' ms'),
  ];
}
