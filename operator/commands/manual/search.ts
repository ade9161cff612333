// Ranks the sections of the manual for a question in the reader's own words, for a page's title, or for a name.
// `easegress docs` runs it in Node and the web site in the browser, so it imports nothing of Node.
//
// Words are scored as in BM25F: a rare word counts more than a common one, a word in a title more than one in the text,
// and repetitions count less and less. A section's score includes that of its page.

import { nearest } from '#proxy/common/primitives/text/nearest.ts';
import { isReference, type Section } from './sections.ts';
import { termsOf } from './terms.ts';

export interface Found {
  /** Best first. */
  readonly sections: readonly Section[];
  /** What was searched for, to choose or mark an excerpt. */
  readonly terms: readonly string[];
}

/** The terms of a section. Each field has a space before and after every term, so that `includes` finds terms and phrases. */
interface Indexed {
  readonly section: Section;
  readonly title: string;
  readonly heading: string;
  readonly links: string;
  readonly text: string;
}

/** How many occurrences in the text one occurrence elsewhere is worth. */
const weights = { title: 6, heading: 4, link: 1.5 };
/** The number of occurrences that earns half of a term's highest score. */
const saturation = 2.5;
/** In characters of terms. An occurrence in a longer text counts less. */
const usualLength = { section: 600, page: 4000 };
/** Results below this share of the best score match only by accident. */
const cutoff = 0.3;

export class ManualSearch {
  readonly #pages: readonly (readonly Indexed[])[];
  readonly #sections: readonly Section[];
  /** How often each term occurs. */
  readonly #vocabulary = new Map<string, number>();

  constructor(sections: readonly Section[]) {
    const field = (text: string): string => ` ${termsOf(text).join(' ')} `;
    this.#sections = sections;
    this.#pages = Array.from(
      Map.groupBy(sections, ({ page }) => page),
      ([page, parts]) => {
        const title = field(`${parts[0]?.titles[0]} ${fileNameOf(page)}`);
        return parts.map((section) => ({
          section,
          title,
          heading: field([...section.titles.slice(1), ...section.names].join(' ')),
          links: field(section.linkTexts.join(' ')),
          text: field(section.text),
        }));
      },
    );
    for (const { title, heading, text } of this.#pages.flat())
      for (const term of (title + heading + text).split(' '))
        this.#vocabulary.set(term, (this.#vocabulary.get(term) ?? 0) + 1);
  }

  find(query: string): Found {
    const terms = this.#termsOfQuery(query);
    const byWords = this.#byWords(terms);
    const byName = sectionsWithName(this.#sections, query);
    // Dozens of fields are called `timeout`. They follow two sections that explain this subject.
    const isPlainWord = /^([A-Z]?[a-z]+|[A-Z]+)$/.test(query.trim());
    const isAbout = ({ page, titles }: Section): boolean =>
      !isReference(page) && termsOf(titles.join(' ')).includes(terms[0] ?? '');
    const subjects = isPlainWord ? byWords.filter(isAbout).slice(0, 2) : [];
    const sections = [...new Set([...pagesWithTitle(this.#sections, query), ...subjects, ...byName, ...byWords])];
    return { sections, terms };
  }

  /** A word that the manual lacks may be incomplete, because the reader is still typing, or it may be misspelt. */
  #termsOfQuery(query: string): string[] {
    return termsOf(query).flatMap((term) => {
      if (this.#vocabulary.has(term)) return term;
      if (!/^[a-z]{3,}$/.test(term)) return [];
      const completions = this.#vocabulary.entries().filter(([known]) => known.startsWith(term));
      const [commonest] = [...completions].toSorted((a, b) => b[1] - a[1]);
      return commonest?.[0] ?? (term.length > 5 ? nearest(term, this.#vocabulary.keys()) : null) ?? [];
    });
  }

  #byWords(terms: readonly string[]): Section[] {
    const scores = new Map<Section, number>();
    const pairs = terms.slice(1).map((term, index) => `${terms[index]} ${term}`);
    for (const term of new Set([...terms, ...pairs])) {
      const matches = this.#pages.map((parts) => scoresInPage(parts, ` ${term} `)).filter((one) => one.size > 0);
      const rarity = Math.log(1 + this.#pages.length / matches.length) * (pairs.includes(term) ? 0.3 : 1);
      for (const [section, score] of matches.flatMap((one) => [...one]))
        scores.set(section, (scores.get(section) ?? 0) + rarity * score * weightOfPage(section.page));
    }
    // Each further section of a page counts less, so that the first results offer different pages.
    const seen = new Map<string, number>();
    const ranked = bestFirst([...scores]).map(([section, score]): [Section, number] => {
      const earlier = seen.get(section.page) ?? 0;
      seen.set(section.page, earlier + 1);
      return [section, score * 0.7 ** earlier];
    });
    const least = (ranked[0]?.[1] ?? 0) * cutoff;
    return bestFirst(ranked).flatMap(([section, score]) => (score < least ? [] : section));
  }
}

/** Empty if the page does not have the term. */
function scoresInPage(parts: readonly Indexed[], term: string): Map<Section, number> {
  const saturated = (count: number): number => count / (count + saturation);
  const diluted = (count: number, share: number): number => count / (0.4 + 0.6 * share);
  const inTitle = parts[0]?.title.includes(term) === true ? weights.title : 0;
  const counts = parts.map(({ section, heading, links, text }) => ({
    section,
    length: text.length,
    inText: occurrences(text, term),
    inLabels: (heading.includes(term) ? weights.heading : 0) + weights.link * Math.min(2, occurrences(links, term)),
  }));
  const total = (key: 'length' | 'inText' | 'inLabels'): number => counts.reduce((sum, one) => sum + one[key], 0);
  const inPage = inTitle + diluted(total('inText') + total('inLabels'), total('length') / usualLength.page);
  if (inPage === 0) return new Map();
  return new Map(
    counts.map(({ section, length, inText, inLabels }) => {
      const own = inTitle + inLabels + diluted(inText, length / usualLength.section);
      return [section, saturated(own) + saturated(inPage)];
    }),
  );
}

/** Tasks have whole examples. The reference and the pages for contributors mention almost every word. */
function weightOfPage(page: string): number {
  if (/^docs\/(tasks\/(?!setup)|operations\/)/.test(page)) return 1;
  if (/^(docs\/(start|guides|concepts|tasks)|charts)\//.test(page)) return 0.95;
  return isReference(page) ? 0.8 : 0.5;
}

/** The query may be the title, its part before a colon or the name of the file, or a question with no other terms. */
function pagesWithTitle(sections: readonly Section[], query: string): Section[] {
  const letters = (text: string): string => text.toLowerCase().replaceAll(/[^a-z\d]/g, '');
  const [wanted, terms] = [letters(query), termsOf(query).join()];
  const ranked = sections.flatMap((section): [Section, number][] => {
    const [title = '', heading] = section.titles;
    if (heading !== undefined) return [];
    const forms = [title, title.replace(/:.*/, ''), fileNameOf(section.page)].filter(Boolean);
    const fits = [...forms.map((form) => letters(form) === wanted), terms !== '' && termsOf(title).join() === terms];
    return fits.includes(true) ? [[section, weightOfPage(section.page) - fits.indexOf(true)]] : [];
  });
  return bestFirst(ranked).map(([section]) => section);
}

/** The query may be the end of a field's path, and may be pasted from a manifest or a command line with its value. */
function sectionsWithName(sections: readonly Section[], query: string): Section[] {
  const wanted = query.trim().replaceAll(/^(spec|\.Values)\.|^nginx\.ingress\.kubernetes\.io\/|\[\d*\]|[=:].*/g, '');
  if (wanted === '') return [];
  const fitOf = (written: string): number => {
    const name = written.replaceAll('[]', '');
    if (name === wanted) return 4;
    // An alert is also known without its prefix `Easegress`.
    if (name.endsWith(wanted) && /([./]|^--|^Easegress)$/.test(name.slice(0, -wanted.length))) return 3;
    return name.length === wanted.length && name.toLowerCase() === wanted.toLowerCase() ? 1 : 0;
  };
  const ranked = sections.flatMap((section): [Section, number][] => {
    const fit = Math.max(0, ...section.names.map(fitOf));
    // Guides have tables of fields too, but a name leads to its reference.
    return fit === 0 ? [] : [[section, fit + (isReference(section.page) ? 1.5 : 0)]];
  });
  return bestFirst(ranked).map(([section]) => section);
}

function bestFirst(scored: readonly [Section, number][]): [Section, number][] {
  return scored.toSorted((a, b) => b[1] - a[1]);
}

function occurrences(text: string, term: string): number {
  let count = 0;
  for (let at = text.indexOf(term); at >= 0; at = text.indexOf(term, at + 1)) count++;
  return count;
}

function fileNameOf(page: string): string {
  return page.replaceAll(/^.*\/|(README|index)?\.md$/g, '');
}
