// Splits a page into what the search can find: its sections, and the entries of its tables (entries.js).
// An entry also gets a term for its exact name, which search.js ranks above all words.

import { nameIn } from './entries.js';

/** Which entry has a name that is also an ordinary word, such as `timeout`. Dozens of them would push out the tasks. */
const holders = new Map();

export function* searchSections(file, html) {
  const [, ...parts] = html.split(/<h(\d) id="([^"]*)"[^>]*>(.*?)<\/h\1>/g);
  const path = [];
  for (let at = 0; at < parts.length; at += 4) {
    const [level, anchor, heading, content] = parts.slice(at, at + 4);
    const title = textOf(heading.replace(/<a class="header-anchor".*/, ''));
    path.length = level - 1;
    path.push(title);
    const titles = path.filter(Boolean);
    const rows = (content.match(/<tr>.*?<\/tr>/gs) ?? []).filter((row) => row.includes('class="entry"'));
    const isReference = file.includes('/docs/reference/');
    const text = textOf(isReference ? rows.reduce((rest, row) => rest.replace(row, ''), content) : content);
    const names = namesOfSection(file, { level, heading, title, content });
    yield { anchor, titles, text: `${text} ${exactTerms(names, `${file}#${anchor}`)}` };
    for (const row of rows) {
      for (const [, id, code] of row.matchAll(/<a class="entry" id="([^"]*)"[^>]*>(.*?)<\/a>/g)) {
        const name = nameIn(textOf(code));
        // Guides have tables of fields too, but a name leads to its reference.
        const isDefinition = isReference || file.includes('/docs/operations/');
        const exact = isDefinition
          ? exactTerms([name, name.replace(/^--|^.*\/|^.*\.(?=\w+[A-Z])/, '')], `${file}#${id}`)
          : '';
        yield { anchor: id, titles: [...titles, name], text: `${textOf(row)} ${exact}` };
      }
    }
  }
}

function namesOfSection(file, { level, heading, title, content }) {
  if (file.endsWith('/troubleshooting.md'))
    return [...content.matchAll(/data-label="Status">([^<]*)/g)].flatMap(([, cell]) => cell.match(/\d{3}/g) ?? []);
  if (file.endsWith('/reference/diagnostics.md')) return level === '2' ? [title] : [];
  if (file.includes('/reference/filters/')) return level === '1' ? [title] : [];
  if (!file.endsWith('/nginx-annotations.md') || !heading.startsWith('<code')) return [];
  // Only the example of an annotation has its prefix.
  const [prefix = ''] = new RegExp(`[\\w.]+/(?=${title}:)`).exec(textOf(content)) ?? [];
  return [title.replace(/.*\//, ''), prefix + title];
}

function exactTerms(names, place) {
  const own = names.filter((name) => {
    if (!/^[a-z]+$/.test(name)) return true;
    if (!holders.has(name)) holders.set(name, place);
    return holders.get(name) === place;
  });
  // search.js makes the same term of a query. Terms ignore case, but `ConnectTimeout` is not `connectTimeout`.
  const termOf = (name) => `0${name.replaceAll('[]', '').replaceAll(/^(?=[A-Z])|[^A-Za-z\d]/g, '0')}0`;
  return [...new Set(own.map(termOf))].join(' ');
}

function textOf(html) {
  return html
    .replaceAll(/<\/t[dh]>/g, ' ')
    .replaceAll(/<[^>]*>/g, '')
    .trim();
}
