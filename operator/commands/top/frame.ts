// Lays out one screen of `top`: totals, problems, the table, the selected row in detail, and the keys.

import { visible } from '#proxy/common/primitives/text/control-characters.ts';
import { viewNames, type TopPage, type TopQuery } from '#operator/admin/traffic/page.ts';
import { labelled, labelWidth, problemLines, summaryLines, timeOf, type Line } from './report.ts';
import { detailLines, tableLines } from './table.ts';

export interface FrameState {
  readonly page: TopPage;
  readonly query: TopQuery;
  /** When the page was read, in milliseconds since 1970. */
  readonly time: number;
  /** Why the page could not be refreshed. Empty if it is current. */
  readonly error: string;
  /** Id of a row, or empty. */
  readonly selected: string;
  readonly isPaused: boolean;
  /** The problems take the whole screen. */
  readonly isExpanded: boolean;
}

const keys = '←→ view  ↑↓ row  enter focus  esc all  r e f l sort  p problems  space pause  q quit';
const shortKeys = '←→ view  ↑↓ row  enter focus  esc all  r e f l sort  p problems  q quit';

/** No more lines than `height`, none longer than `width`, and none with control characters. */
export function frameOf(state: FrameState, width: number, height: number): Line[] {
  const { page, time, error, isPaused, isExpanded } = state;
  const notes = [
    ...(error === '' ? [] : [labelled('STALE', `no statistics since ${timeOf(time, 0)}: ${error}`, 'red')]),
    ...(isPaused ? [labelled('PAUSED', 'press space to continue', 'inverse')] : []),
  ];
  const head = [...summaryLines(page, time), ...notes].flatMap((line) => wrapped(line, width));
  const all = problemLines(page, time).flatMap((line) => wrapped(line, width));
  const room = Math.max(2, isExpanded ? height - head.length - 2 : Math.floor((height - head.length) / 2));
  const hint = isExpanded ? 'enlarge the terminal or use --once' : 'press p';
  const more: Line = labelled('', `… ${hint} for ${all.length - room + 1} more lines`, 'dim');
  const top = [...head, { text: '' }, ...(all.length > room ? [...all.slice(0, room - 1), more] : all)];
  const body = [...top, ...(isExpanded ? [] : tableOf(state, width, height - top.length - 1))];
  const filled = Array.from({ length: height - 1 }, (_, at) => body[at] ?? { text: '' });
  const foot: Line = { text: width >= keys.length ? keys : shortKeys, style: 'dim' };
  return [...filled, foot].map((line) => ({ ...line, text: visible(line.text.slice(0, width)) }));
}

function tableOf({ page, query, selected }: FrameState, width: number, height: number): Line[] {
  const at = page.rows.findIndex(({ id }) => id === selected);
  const row = page.rows[at];
  const details = row === undefined ? [] : detailLines(row);
  const [titles = { text: '' }, ...rows] = tableLines(page, query, { isWide: false, width });
  const room = Math.max(1, height - details.length - 3);
  const first = Math.max(0, at - room + 1);
  const shown = rows
    .map((line, index): Line => (index === at ? { ...line, style: 'inverse' } : line))
    .slice(first, first + room);
  const space = Array.from({ length: Math.min(1, room - shown.length) }, () => ({ text: '' }));
  return [{ text: '' }, { text: tabsOf(query, width), style: 'dim' }, titles, ...shown, ...space, ...details];
}

function tabsOf({ view, sort, kind, namespace, name }: TopQuery, width: number): string {
  const object = [kind, [namespace, name].filter((part) => part !== '').join('/')].join(' ').trim();
  const order = `by ${sort}${object === '' ? '' : `, only ${object}`}`;
  const tabs = `${viewNames.map((one) => (one === view ? `[${one}]` : one)).join(' ')}  ${order}`;
  return tabs.length <= width ? tabs : `[${view}]  ${order}`;
}

/** Wraps at spaces. Continuation lines are aligned with the text after a label. */
function wrapped(line: Line, width: number): Line[] {
  if (line.text.length <= width || width < 3 * labelWidth) return [line];
  const space = line.text.lastIndexOf(' ', width);
  const end = space > width / 2 ? space : width;
  const rest = { ...line, text: ' '.repeat(labelWidth + 2) + line.text.slice(end, 2_000).trimStart() };
  return [{ ...line, text: line.text.slice(0, end) }, ...wrapped(rest, width)];
}
