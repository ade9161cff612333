// Writes the results of a run between the markers of two pages, and draws each table of headlines as a chart.

import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { type Figure, type Headline, shown, tableLine } from './figures.ts';

export type Result = Figure & { readonly row: string };

const gateways = Object.entries({ easegress: 'Easegress', nginx: 'nginx', envoy: 'Envoy', traefik: 'Traefik' });

/** The page for users, with the headlines, and the page for contributors, with all figures. */
export const pages = ['README.md', '../../docs/internals/benchmark-targets.md'].map((file) =>
  path.join(import.meta.dirname, file),
);

/** These rows have tables of their own, which a run of just these rows can replace. All other rows form the part `other`. */
export const rowsByPart = { mixed: ['mixed'], json: ['aggregation', 'large-bodies', 'grpc-json'] };

function partsOf(results: readonly Result[]): Map<string, Result[]> {
  const parts = Object.entries(rowsByPart);
  return Map.groupBy(results, ({ row }) => parts.find(([, rows]) => rows.includes(row))?.[0] ?? 'other');
}

/** `run` names the date, the commit and the machine. */
export function writePage(run: string, results: readonly Result[]): void {
  for (const page of pages) writeFileSync(page, withResults(readFileSync(page, 'utf8'), run, results));
  for (const [part, own] of partsOf(results)) {
    const headlines = headlinesOf(own);
    if (headlines.length > 0) writeFileSync(path.join(import.meta.dirname, `chart-${part}.svg`), drawChart(headlines));
  }
}

export function withResults(page: string, run: string, results: readonly Result[]): string {
  const parts = partsOf(results);
  const tables = /(?<=<!-- (\w+) (headlines|results) -->).*?(?=<!-- end -->)/gs;
  return page.replace(tables, (previous, part: string, kind: string) => {
    const own = parts.get(part);
    if (own === undefined) return previous;
    return `\n\n${(kind === 'headlines' ? headlineTable(own) : resultTable(own)).join('\n')}\n\n${run}\n\n`;
  });
}

function headlineTable(results: readonly Result[]): string[] {
  const line = (...cells: string[]): string => `| ${cells.join(' | ')} |`;
  return [
    line('Less is better, unless noted', ...gateways.map(([, label]) => label)),
    `|---|${'--:|'.repeat(gateways.length)}`,
    ...headlinesOf(results).map(({ title, unit, values }) =>
      line(title, ...gateways.map(([name]) => shown(values[name] ?? Number.NaN, unit))),
    ),
  ];
}

function resultTable(results: readonly Result[]): string[] {
  return [
    '| Row | Figure | Result | Target or guard | | Detail |',
    '|---|---|---|---|---|---|',
    ...results.filter(({ isReleaseCheck }) => isReleaseCheck !== true).map((result) => tableLine(result.row, result)),
  ];
}

function headlinesOf(results: readonly Result[]): Headline[] {
  return results.flatMap(({ headline }) => headline ?? []);
}

/** In pixels. */
const panel = { width: 440, height: 112, label: 72, longestBar: 260, line: 19 };

/** One panel of bars for each figure, in two columns. Each panel has its own scale, which begins at zero. */
export function drawChart(headlines: readonly Headline[]): string {
  const [width, height] = [2 * panel.width + 16, Math.ceil(headlines.length / 2) * panel.height + 12];
  const panels = headlines.map((headline, index) => {
    const [x, y] = [16 + (index % 2) * panel.width, 24 + Math.floor(index / 2) * panel.height];
    return `<g transform="translate(${x} ${y})">${drawPanel(headline)}</g>`;
  });
  return `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${width} ${height}" font-family="sans-serif" font-size="12">
<rect width="100%" height="100%" fill="#fff"/>
${panels.join('\n')}
</svg>
`;
}

function drawPanel({ title, unit, values }: Headline): string {
  const largest = Math.max(...gateways.map(([name]) => values[name] ?? 0));
  const bars = gateways.map(([name, label], index) => {
    const value = values[name] ?? Number.NaN;
    const [length, y] = [Math.ceil((panel.longestBar * value) / largest), (index + 1) * panel.line];
    return [
      `<text y="${y}">${label}</text>`,
      `<rect x="${panel.label}" y="${y - 11}" width="${length}" height="14" fill="${index === 0 ? '#0969da' : '#afb8c1'}"/>`,
      `<text x="${panel.label + length + 6}" y="${y}">${shown(value, unit)}</text>`,
    ].join('');
  });
  return `<text font-weight="bold">${title}</text>${bars.join('')}`;
}
