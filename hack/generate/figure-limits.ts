// The rows of the figures of `top` and the console on the page of limits.

import { mostFigureBytes } from '#proxy/figures/open-figures.ts';
import { mostCodes } from '#proxy/figures/period.ts';

export function figureRows(size: (bytes: number) => string): (readonly [string, string, string, string])[] {
  return [
    [
      'memory for the figures of `top` and the console, per data thread',
      `${size(mostFigureBytes)}, or a quarter of the memory for clients if that is less`,
      '`--memory-budget`',
      'figures of the quietest routes, filters and servers are dropped; `easegress_figures_dropped_total`',
    ],
    [
      'different status codes in the figures of a route or server, per minute and data thread',
      String(mostCodes),
      'none',
      'further ones are counted as `other`',
    ],
  ];
}
