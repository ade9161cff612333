// `easegress docs`: prints a page of the manual, or searches all pages. Messages refer to pages by this command, which works
// wherever they appear: in a checkout, an installed package or the image.

import { existsSync, globSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { nearest } from '#proxy/common/primitives/text/nearest.ts';
import { parseArguments, SettingsError } from '#proxy/common/process/flags.ts';
import type { Terminal } from './terminal.ts';
import { counted } from '#proxy/common/primitives/text/wording.ts';
import { lines } from './print.ts';

/** Where the manual is, relative to this module: in the bundle, or in a checkout. */
const places = ['../docs', '../../docs'];
const fillerWord =
  /^(a|an|the|how|do|does|can|i|my|is|are|to|of|in|on|for|from|with|when|why|what|get|want|use|using)$/;
/** Pages for contributors and the index, which match many searches without answering them. */
const rankedLast = /^(internals\/|README$)/;
const maxResults = 8;
const excerptLength = 110;

export function docsCommand(argv: readonly string[], { out }: Pick<Terminal, 'out'>): number {
  const root = places
    .map((place) => path.join(import.meta.dirname, place))
    .find((place) => existsSync(path.join(place, 'reference')));
  if (root === undefined) throw new Error('this installation has no manual; install the package again');
  const pages = globSync('**/*.md', { cwd: root })
    .map((file) => file.slice(0, -'.md'.length))
    .toSorted();
  const read = (page: string): string => readFileSync(path.join(root, `${page}.md`), 'utf8');
  const asked = parseArguments({}, argv).words.join(' ').trim() || 'README';
  const wanted = simplified(asked.replace(/^docs\/|\.md$/g, ''));
  const named = pages.filter((page) => simplified(page) === wanted || simplified(path.basename(page)) === wanted);
  // The guide `cache` comes before the filter of that name.
  const [page] = named.toSorted((a, b) => a.split('/').length - b.split('/').length);
  if (page !== undefined) {
    out(read(page));
    return 0;
  }
  const found = pages.flatMap((name) => search(name, read(name), asked) ?? []).toSorted((a, b) => b.score - a.score);
  if (found.length > 0) {
    const listed = found
      .slice(0, maxResults)
      .flatMap(({ name, excerpt }) => [`easegress docs ${name}`, `  ${excerpt}`]);
    out(
      lines([
        ...listed,
        ...(found.length > maxResults ? [`and ${counted(found.length - maxResults, 'more page')}`] : []),
      ]),
    );
    return 0;
  }
  const near = nearest(
    asked,
    pages.map((each) => path.basename(each)),
  );
  throw new SettingsError(
    `there is no page about ${asked}; ${near === null ? '`easegress docs` lists them' : `did you mean ${near}?`}`,
  );
}

/**
 * Null unless the page has all words, or is a task whose title has half of them. A page's title weighs most, then its
 * headings, then how many lines match.
 */
function search(name: string, text: string, query: string): { name: string; score: number; excerpt: string } | null {
  const terms = searchTerms(query);
  const termsIn = (line: string): number => terms.filter((term) => simplified(line).includes(term)).length;
  const prose = text.replaceAll(/\[([^\]]*)\]\([^)]*\)|<!--.*?-->/g, '$1');
  const all = prose.split('\n');
  const matching = all.filter((line) => termsIn(line) === terms.length);
  const isTask = name.startsWith('tasks/') && name !== 'tasks/setup';
  // Each heading of a task names a job with a whole example, so it counts as part of the title.
  const headings = isTask ? all.filter((line) => line.startsWith('## ')) : [];
  const inTitle = Math.max(...['', ...headings].map((line) => termsIn(`${name} ${all[0]} ${line}`))) / terms.length;
  if (termsIn(name + prose) < terms.length && !(isTask && terms.length > 2 && inTitle >= 0.5)) return null;
  const inHeading = matching.some((line) => line.startsWith('##'));
  const score = 100 * inTitle + (inHeading ? 20 : 0) + Math.min(matching.length, 19) + (isTask ? 40 * inTitle + 20 : 0);
  const best = (matching[0] ?? all.find((line) => termsIn(line) > 0) ?? all[0] ?? '').replace(/^[#|\s-]+/, '');
  const start = best.lastIndexOf(' ', best.toLowerCase().indexOf(terms[0] ?? '') - excerptLength / 2) + 1;
  const end = start + excerptLength;
  const excerpt = `${start > 0 ? '… ' : ''}${best.slice(start, end)}${end < best.length ? ' …' : ''}`;
  return { name, score: rankedLast.test(name) ? score / 20 : score, excerpt };
}

/** Leaves out the filler words of a question. Without its ending, a word also finds its other forms. */
function searchTerms(query: string): string[] {
  const words = query.replace(/\?$/, '').split(/\s+/).map(simplified);
  const meaningful = words.filter((word) => !fillerWord.test(word));
  return (meaningful.length > 0 ? meaningful : words).map((word) =>
    word === 'https' ? word : word.replace(/(?<=\w{3})(ing|s)$/, ''),
  );
}

/** So that `RateLimiter` finds `rate-limiter`. */
function simplified(name: string): string {
  return name.toLowerCase().replaceAll(/[-\s]/g, '');
}
