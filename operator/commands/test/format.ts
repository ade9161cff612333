// Parses the lines of tests. A line that is not understood is an error, so that no typing mistake makes a test pass.

import { messageOf } from '#proxy/common/primitives/errors.ts';
import { isMapping, type Mapping, tryJson } from '#proxy/common/primitives/mapping.ts';
import { parseDuration } from '#proxy/common/primitives/schema/duration.ts';
import { editDistance } from '#proxy/common/primitives/text/nearest.ts';
import { quoted } from '#proxy/common/primitives/text/wording.ts';
import { readCurl, type ReadFile, type TestRequest } from './curl.ts';

/** Selects requests to stand-ins. `` matches all, and `path` is a prefix. */
export interface Selector {
  readonly server: string;
  readonly path: string;
}

export interface Answer {
  status: number;
  readonly headers: [string, string][];
  /** Without a body, the stand-in responds with a description of the request. */
  body?: Buffer;
  delayMs: number;
}

/** How a stand-in server behaves. It gives the answers in turn and repeats the last one. Without any, it is down. */
export interface Script extends Selector {
  readonly answers: Answer[];
}

export interface Expectation {
  readonly text: string;
  /** The requests to stand-ins that are checked. Null checks the response to the client instead. */
  readonly of: Selector | null;
  readonly kind: (typeof forms)[number][0];
  /** The name of the header that is checked, in lower case. */
  readonly name: string;
  readonly value: string;
}

export interface Test {
  readonly file: string;
  readonly line: number;
  readonly title: string;
  readonly request: TestRequest;
  readonly scripts: Script[];
  readonly expectations: Expectation[];
  token?: Identity;
  login?: Identity;
}

interface Identity {
  /** The name after `for`, or ``. */
  readonly pipeline: string;
  readonly claims: Mapping;
}

export interface TestFile {
  readonly tests: Test[];
  /** Server behaviour that is declared outside of any test, and so applies to all tests of the file. */
  readonly scripts: Script[];
  readonly errors: string[];
}

/** The syntax of each kind of expectation. The first pattern that matches a line decides. */
const forms = [
  ['status', /^(?<value>[1-5]\d\d)$/, 'client'],
  ['from', /^from server (?<value>\S+)$/, 'client'],
  ['firewall', /^firewall (?<value>passes|refuses|matches \d+)$/, 'client'],
  ['target', /^(?<value>[A-Z]+ \/\S*)$/, 'server'],
  ['version', /^(?<value>HTTP\/(?:1\.1|2))$/, 'server'],
  ['count', /^(?:nothing|(?<value>\d+) requests?)$/, 'server'],
  ['size', /^(?:no body|(?<value>\d+) bytes?)$/],
  ['bodyPart', /^body contains (?<value>.+)$/],
  ['body', /^body (?<value>.+)$/],
  ['json', /^json (?<value>.+)$/],
  ['noHeader', /^no (?<name>[A-Z][\w-]*|\w+-[\w-]+)$/],
  ['header', /^(?<name>[\w-]+): *(?<value>.*)$/],
  ['headerPart', /^(?<name>[\w-]+) contains (?<value>.+)$/],
] as const;

export const requestLine = /^(?:(?:echo|head) .*\| *)?curl /;
const serverLine = /^server(?: +([^\s/]+))??(?: +(\/\S*))? +(gets|answers|then answers|is down$) *(.*)$/;

export function parseTests(lines: readonly string[], file: string, read: ReadFile): TestFile {
  const found: TestFile = { tests: [], scripts: [], errors: [] };
  let test: Test | 'unreadable' | null = null;
  for (const [index, line] of lines.entries()) {
    const text = line.trim();
    if (text === '' || text.startsWith('#')) continue;
    try {
      if (requestLine.test(text)) {
        test = 'unreadable';
        const request = readCurl(text, read);
        const { method, url } = request;
        const title = /^# *(.+)/.exec(lines[index - 1] ?? '')?.[1] ?? `${method} ${url.origin}${url.pathname}`;
        test = { file, line: index + 1, title, request, scripts: [], expectations: [] };
        found.tests.push(test);
      } else if (test === null || !/^\s/.test(line)) {
        test = null;
        if (!addScript(found.scripts, text, read))
          throw new Error(`${quoted(text)} is no request; begin a test with curl, and indent the lines below it`);
      } else if (test !== 'unreadable' && !addScript(test.scripts, text, read)) addLine(test, text);
    } catch (error) {
      found.errors.push(`${file}:${index + 1}: ${messageOf(error)}`);
    }
  }
  return found;
}

function addLine(test: Test, text: string): void {
  const [, kind, pipeline = '', json = '{}'] =
    /^(token|login(?! contains ))(?: for (\S+))?(?: (.*))?$/.exec(text) ?? [];
  if (kind === 'token' || kind === 'login') {
    const claims = tryJson(json);
    if (!isMapping(claims) || test[kind]) throw new Error(`a test takes one ${kind}, as in: ${kind} {"sub": "ada"}`);
    test[kind] = { pipeline, claims };
    return;
  }
  const [, server = '', path = '', verb, rest = text] = serverLine.exec(text) ?? [];
  const of = verb === undefined ? null : { server, path };
  const fact = factOf(rest, of === null ? 'client' : 'server');
  if (fact === null) {
    const examples = '`404`, `Name: value`, `no Name`, `body TEXT`, `from server NAME` or `server gets GET /path`';
    throw new Error(`${quoted(text)} is no expectation; write one such as ${examples}`);
  }
  test.expectations.push({ text, of, ...fact });
}

function factOf(text: string, side: 'client' | 'server'): Omit<Expectation, 'text' | 'of'> | null {
  for (const [kind, pattern, only = side] of forms) {
    const match = only === side ? pattern.exec(text) : null;
    if (match === null) continue;
    const { name = '', value = '0' } = match.groups ?? {};
    if (kind === 'noHeader' && editDistance(name.toLowerCase(), 'body') < 2) return null;
    if (kind === 'json' && tryJson(value) === undefined) throw new Error(`${quoted(value)} is not JSON; correct it`);
    return { kind, name: name.toLowerCase(), value };
  }
  return null;
}

/** False if the line does not say how a server behaves. */
function addScript(scripts: Script[], text: string, read: ReadFile): boolean {
  const [, server = '', path = '', verb = 'gets', rest = ''] = serverLine.exec(text) ?? [];
  if (verb === 'gets') return false;
  const known = scripts.find((each) => each.server === server && each.path === path);
  const answers = known?.answers ?? [];
  if (verb === 'is down' ? known !== undefined || path !== '' : known?.answers.length === 0)
    throw new Error('a server that is down has no paths and no answers; remove them');
  if (known === undefined) scripts.push({ server, path, answers });
  if (verb === 'is down') return true;
  const answer = (verb === 'answers' ? answers.pop() : undefined) ?? { status: 200, headers: [], delayMs: 0 };
  answers.push(answer);
  describeAnswer(answer, rest, read);
  return true;
}

function describeAnswer(answer: Answer, text: string, read: ReadFile): void {
  const { kind, name = '', value = '' } = factOf(text, 'client') ?? {};
  const delayMs = text.startsWith('after ') ? parseDuration(text.slice(6)) : null;
  if (kind === 'json') answer.headers.push(['content-type', 'application/json']);
  if (kind === 'json' || kind === 'body') answer.body = Buffer.from(value);
  else if (text === 'no body') answer.body = Buffer.alloc(0);
  else if (text.startsWith('file ')) answer.body = read(text.slice(5));
  else if (kind === 'status' && Number(value) >= 200) answer.status = Number(value);
  else if (kind === 'header') answer.headers.push([name, value]);
  else if (delayMs === null) {
    const examples = '`503`, `Name: value`, `body TEXT`, `json VALUE`, `file PATH` or `after 2s`';
    throw new Error(`${quoted(text)} is no answer; write one such as ${examples}`);
  } else answer.delayMs = delayMs;
}
