// Gives each field, flag and error code in a table its own link, and lets long names wrap between their parts.
// search.js indexes these entries, and the theme marks the one that the URL names.

const nameColumn = /^(Field|Flag|Code|Annotation|Option)\b/;
/** After a separator, before the labels of a metric, and within a very long name in camel case. */
const breaks = /(?<=[\w\]][./_,=|]|\w:)(?=\w)|(?<=\w)(?=\{)|(?<=[A-Za-z]{11}[a-z])(?=[A-Z][A-Za-z]{9})/g;

export function entries({ core, renderer: { rules } }) {
  core.ruler.push('entries', ({ tokens }) => {
    const ids = new Set();
    let [section, table, headings, column] = ['', null, [], 0];
    for (const [index, token] of tokens.entries()) {
      const { children } = tokens[index + 1] ?? {};
      if (token.type === 'heading_open') section = token.attrGet('id');
      if (token.type === 'table_open') [table, headings] = [token, []];
      if (token.type === 'tr_open') column = 0;
      if (token.type === 'th_open') headings.push(children.map(({ content }) => content).join(''));
      if (token.type === 'thead_close' && headings.join() === 'Field,Type,Default,Description')
        table.attrSet('class', 'fields');
      if (token.type !== 'td_open') continue;
      const heading = headings[column++];
      // style.css shows this heading in the cell if the columns do not fit side by side.
      token.attrSet('data-label', heading);
      const hasNames = nameColumn.test(heading) && !children.some(({ type }) => type === 'link_open');
      for (const code of children.filter(({ type }) => type === 'code_inline'))
        code.meta = { isInCell: true, id: hasNames ? newId(`${section}-${nameIn(code.content)}`, ids) : undefined };
    }
  });
  const renderCode = rules.code_inline;
  rules.code_inline = (tokens, index, ...rest) => {
    const { isInCell, id } = tokens[index].meta ?? {};
    const html = renderCode(tokens, index, ...rest);
    if (!isInCell) return html;
    const code = html.replace(/(?<=>)[^<]{16,}/, (text) => text.replaceAll(breaks, '<wbr>'));
    return id === undefined ? code : `<a class="entry" id="${id}" href="#${id}">${code}</a>`;
  };
  // VitePress's own rule drops the attributes of a table. A table that scrolls must be reachable by keyboard.
  rules.table_open = (tokens, index) => `<table tabindex="0" class="${tokens[index].attrGet('class') ?? ''}">`;
}

/** `-f, --files PATH` is the flag `--files`. */
export function nameIn(code) {
  return /--[\w-]+/.exec(code)?.[0] ?? code;
}

function newId(text, ids) {
  const base = text
    .toLowerCase()
    .replaceAll(/[^a-z\d]+/g, '-')
    .replace(/-$/, '');
  let id = base;
  for (let number = 2; ids.has(id); number++) id = `${base}-${number}`;
  ids.add(id);
  return id;
}
