// Reads the text of `--requests`: a list, an access log, or a table as spreadsheets and crawlers export it. Commas and
// semicolons are valid in URLs, so they only separate columns below a header row. Cells with line breaks are not supported.

import { createReadStream } from 'node:fs';
import { buffer } from 'node:stream/consumers';
import { decodeText } from '#operator/resources/yaml/text.ts';
import { sizeText } from '#proxy/common/primitives/text/wording.ts';
import { SettingsError } from '#proxy/common/process/flags.ts';
import type { Terminal } from '../terminal.ts';
import { type LoggedRequest, maxLineLength, readRequestLine } from './request-lines.ts';

interface Columns {
  readonly cell: RegExp;
  readonly url: number;
  /** -1 if the table has no such column. */
  readonly host: number;
  readonly method: number;
}

/** Exports may have a title above the header. */
const headerWithin = 10;
const urlTitles = [
  /^((request|full|page) ?)?ur[li]s?$/,
  /^((request|url|page) ?)?paths?$/,
  /^(address|(top )?pages?)$/,
];

const maxLogBytes = 64 * 1024 * 1024;

export async function readRequests(
  file: string,
  { stdin }: Terminal,
  notes: string[],
): Promise<(LoggedRequest | null)[]> {
  const whole = await (file === '-' ? stdin() : buffer(createReadStream(file, { end: maxLogBytes }))).catch(
    (error: NodeJS.ErrnoException) => {
      throw new SettingsError(`--requests: ${file} cannot be read (${error.code}); correct the path`, { cause: error });
    },
  );
  const bytes = whole.subarray(0, maxLogBytes);
  const decoded = decodeText(bytes);
  const all = ('text' in decoded ? decoded.text : bytes.toString()).split(/\r\n?|\n/);
  if (whole.length > maxLogBytes) {
    all.pop();
    notes.push(`only the first ${sizeText(maxLogBytes)} of --requests were read`);
  }
  return readRequestList(all, notes);
}

/** Null stands for a line without a request. */
export function readRequestList(all: readonly string[], notes: string[]): (LoggedRequest | null)[] {
  const lines = all.filter((line) => /[^\s,;"]/.test(line) && !line.trimStart().startsWith('#'));
  for (const [index, line] of lines.slice(0, headerWithin).entries()) {
    const columns = columnsOf(line);
    if (columns !== null) return lines.slice(index + 1).map((row) => readRow(row, columns));
  }
  const requests = lines.map((line) => readRequestLine(unquoted(line)));
  if (lines.length > 0 && lines.every((line, index) => /[,;\t]/.test(requests[index]?.target ?? line)))
    notes.push('if --requests is a table, add a header row that calls one column `url`');
  return requests;
}

function columnsOf(line: string): Columns | null {
  // A header has no URL. This also keeps `/a?fields=id,url` a request.
  if (/^\W*\/|:\/\/|[?{]/.test(line)) return null;
  const separator = /[,;\t]/.exec(line)?.[0] ?? '\t';
  const cell = new RegExp(`( *"(?:[^"]|"")*" *|[^${separator}]*)(?:${separator}|$)`, 'g');
  const titles = cellsOf(line, cell).map((title) => title.toLowerCase().replaceAll(/[_.-]/g, ' '));
  const column = (name: RegExp): number => titles.findIndex((title) => name.test(title));
  const url = urlTitles.map(column).find((index) => index !== -1);
  if (url === undefined) return null;
  return { cell, url, host: column(/^(v|http )?host ?(name)?$/), method: column(/^(request |http )?method$/) };
}

function readRow(row: string, columns: Columns): LoggedRequest | null {
  const cells = cellsOf(row, columns.cell);
  const url = (cells[columns.url] ?? '').replaceAll(' ', '%20');
  // Rows such as "Total" name no host.
  if (!/[./]/.test(url)) return null;
  const host = url.startsWith('/') ? (cells[columns.host] ?? '') : '';
  return readRequestLine(`${cells[columns.method]?.toUpperCase() || 'GET'} ${host}${url}`);
}

function cellsOf(line: string, cell: RegExp): string[] {
  return line.length > maxLineLength ? [] : [...line.matchAll(cell)].map(([, text = '']) => unquoted(text));
}

function unquoted(cell: string): string {
  const text = cell.trim();
  const inner = text.slice(1, -1);
  const isQuoted = text.startsWith('"') && text.endsWith('"') && !inner.replaceAll('""', '').includes('"');
  return isQuoted ? inner.replaceAll('""', '"').trim() : text;
}
