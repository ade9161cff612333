// `easegress explain HOST/PATH`: which rule would serve a request, which were considered and why not, through which
// pipeline and to which endpoints. The objects are compiled here and the proxy's own router is asked, which is handed in,
// because this half of the product does not know the other one. Without a port every listener is asked.

import type { AnyUnit, Unit } from '#proxy/contract/units.ts';
import { hostName } from '#proxy/primitives/host-name.ts';
import { ipVersion } from '#proxy/primitives/ip.ts';
import { unitsOnPath, type ExplainedUpstream, type Explanation, type Question } from '#proxy/contract/explanation.ts';
import type { StatesPage } from '#proxy/contract/live-state.ts';
import { SettingsError } from '#proxy/process/flags.ts';
import { commandFields, readArguments, settingField } from './arguments.ts';
import { callsOf, callText, type FunctionCall } from './function-calls.ts';
import { claimsOf, hostsOfListener } from './host-claims.ts';
import { judge } from './judge.ts';
import type { PlacedFinding } from './placed-finding.ts';
import { findingLines, lines, printed, tellUnread } from './print.ts';
import { debugAddresses, readStates } from './read-debug.ts';
import { readInput } from './read-input.ts';
import { stateLines } from './state-lines.ts';
import type { Terminal } from './terminal.ts';

/** `listener` is the name of a unit. */
export type Explain = (units: ReadonlyMap<string, AnyUnit>, listener: string, question: Question) => Explanation;

export const explainFields = {
  ...commandFields,
  method: settingField('GET', 'method of the request'),
  ip: settingField('127.0.0.1', 'address of the client').refine((text) => ipVersion(text) !== 0, 'an IP address'),
  debug: debugAddresses.describe(
    'debug address of an operator such as 127.0.0.1:9092, to show open breakers, ejected servers, caches and limits',
  ),
};

interface Answer extends Explanation {
  readonly url: string;
  /** The existing hosts, listed when no owner has the requested one. */
  readonly hosts: readonly string[];
  /** Absent if the pipeline calls no function. */
  readonly functions?: readonly FunctionCall[];
  /** About the objects that take part. */
  readonly findings: readonly PlacedFinding[];
  /** With `--debug`: the live states on the path of the request. */
  readonly live?: StatesPage;
}

export async function explainCommand(argv: readonly string[], terminal: Terminal, explain: Explain): Promise<number> {
  const asked = readArguments(explainFields, argv, terminal, { several: ['--header'], words: 1 });
  const { method, ip, output } = asked.settings;
  const place = readPlace(asked.words[0] ?? '');
  const headers = (asked.several.get('--header') ?? []).map(readHeader);
  const input = await readInput(asked, terminal);
  tellUnread(input, terminal);
  const live = await readLive(asked.settings.debug);
  const judged = judge({ ...input, judged: new Set(input.keys) }, terminal.now);
  const { units, findings } = judged;
  const all = new Map([...units].map(([name, { unit }]) => [name, unit]));
  const listeners = [...all.values()].filter((unit) => unit.kind === 'listener').filter((unit) => suits(unit, place));
  const answers = listeners.toSorted(byPort).map((listener): Answer => {
    const port = portOf(listener);
    const { protocol } = listener.content;
    const usual = port === (protocol === 'https' ? 443 : 80);
    const authority = usual ? place.host : `${place.host}:${port}`;
    const question = { method, authority, target: place.target, scheme: protocol, headers, ip } as const;
    const explanation = explain(all, listener.name, question);
    const url = `${protocol}://${authority}${place.target}`;
    const hosts = explanation.owner === null ? hostsOfListener(all, listener.name) : [];
    const functions = callsOf(all.get(explanation.pipeline?.name ?? ''));
    const called = functions.length === 0 ? {} : { functions };
    return {
      url,
      ...explanation,
      ...called,
      hosts,
      findings: concerned(explanation, findings),
      ...onPath(explanation, live),
    };
  });
  // A listener without the host is of little interest if another one serves it.
  const claimed = answers.filter(({ owner }) => owner !== null);
  const shown = claimed.length > 0 ? claimed : answers;
  const where = `${place.scheme === null ? '' : ` for ${place.scheme}`}${place.port === null ? '' : ` on port ${place.port}`}`;
  const none = `nothing listens${where}; no object defines a listener for it`;
  const stated = claimed.length > 0 ? [] : claimsOf(place.host, input, judged);
  const text = (): string => {
    const said = shown.length === 0 ? `${none}\n` : shown.map((one) => textOf(one, method, terminal.now())).join('\n');
    return stated.length === 0
      ? said
      : `${said}\n${lines(['objects that name the host', ...stated.map((line) => `  ${line}`)])}`;
  };
  terminal.out(printed(output, { method, answers: shown, stated }, text));
  return isWell(shown) ? 0 : 1;
}

async function readLive(addresses: readonly string[]): Promise<StatesPage | null> {
  const live = await readStates(addresses);
  if (live !== null || addresses.length === 0) return live;
  throw new Error(
    `${addresses.join(', ')} has no page /debug/states; is it the debug port of an operator of this version?`,
  );
}

function onPath(explanation: Explanation, live: StatesPage | null): Pick<Answer, 'live'> {
  if (live === null) return {};
  const units = unitsOnPath(explanation);
  return { live: { ...live, states: live.states.filter(({ unit }) => units.includes(unit)) } };
}

/** Some listener serves it, and those that do not have no such path: a server for all hosts of another port may say so. */
function isWell(answers: readonly Answer[]): boolean {
  return answers.some(isServed) && answers.every((one) => isServed(one) || one.status === 404);
}

/** A response generated by the gateway is an error, except for a redirect or a response about the gateway itself. */
function isServed(answer: Answer): boolean {
  const { status, pipeline, functions = [] } = answer;
  if (status !== null) return status < 400;
  const pools = pipeline?.upstreams ?? [];
  return pools.every((one) => one.usable || waitsFor(answer, one)) && functions.every(({ stopped }) => !stopped);
}

/** Requests wait for the instances of a function. */
function waitsFor({ functions = [] }: Answer, { name }: ExplainedUpstream): boolean {
  return functions.some(({ upstreams }) => upstreams.includes(name));
}

interface Place {
  readonly host: string;
  readonly port: number | null;
  readonly scheme: 'http' | 'https' | null;
  readonly target: string;
}

/** A host with a path, or a whole URL. The path stays as it was typed, since dots and escapes decide. */
function readPlace(text: string): Place {
  const read = /^(?:(https?):\/\/)?(\[[\da-fA-F:.]+\]|[^/:?#\s]+)(?::(\d{1,5}))?(\/[^#\s]*|\?[^#\s]*)?(?:#\S*)?$/i.exec(
    text,
  );
  const [, scheme, host, port, target = '/'] = read ?? [];
  if (host === undefined || hostName(host) === '')
    throw new SettingsError('missing HOST/PATH, as in `easegress explain a.test/path`');
  const named = scheme === undefined ? null : scheme.toLowerCase() === 'https' ? 'https' : 'http';
  return {
    // As a client sends it.
    host: hostName(host),
    port: port === undefined ? null : Number(port),
    scheme: named,
    target: target.startsWith('/') ? target : `/${target}`,
  };
}

export function readHeader(text: string): [name: string, value: string] {
  const [, name, value] = /^([!#$%&'*+.^_`|~\w-]+):\s*(.*)$/.exec(text) ?? [];
  if (name === undefined || value === undefined) {
    throw new SettingsError(`--header: ${JSON.stringify(text)} is invalid; expected a name and a value such as X-A:1`);
  }
  return [name, value];
}

/** As clients name it: a proxy may bind another one. */
function portOf({ name }: Unit<'listener'>): number {
  return Number(name.slice(name.lastIndexOf(':') + 1));
}

function suits(listener: Unit<'listener'>, { port, scheme }: Place): boolean {
  if (port !== null && portOf(listener) !== port) return false;
  return scheme === null || listener.content.protocol === scheme;
}

function byPort(a: Unit<'listener'>, b: Unit<'listener'>): number {
  return portOf(a) - portOf(b) || (a.name < b.name ? -1 : 1);
}

/** Findings of the objects behind the owner and the pipeline, and of those that these name: the fault may be there. */
function concerned({ origins, pipeline }: Explanation, findings: readonly PlacedFinding[]): PlacedFinding[] {
  const names = new Set(origins);
  const [, namespace, name] = pipeline?.name.split('/') ?? [];
  if (name !== undefined) names.add(`Pipeline ${namespace}/${name}`);
  const isAbout = ({ object }: PlacedFinding): boolean =>
    names.has(`${object.kind} ${object.namespace}/${object.name}`);
  for (const { message } of findings.filter(isAbout))
    for (const [named] of message.matchAll(/\b[A-Z][A-Za-z]+ [\w.-]+\/[\w.-]+/g)) names.add(named);
  return findings.filter(isAbout);
}

function textOf(answer: Answer, method: string, now: number): string {
  const { pipeline, before, after, functions = [] } = answer;
  const through = [before, pipeline?.name ?? null, after].filter((name) => name !== null);
  const rows: (readonly [what: string, said: string | null])[] = [
    ['answer', answer.answer],
    ['listener', answer.listener],
    ['owner', answer.owner === null ? null : `${answer.owner} (${answer.origins.join(', ')})`],
    ['TLS', certificateText(answer)],
    ['its hosts', answer.hosts.length === 0 ? null : someOf(answer.hosts).join(', ')],
    ['rule', answer.rule === null ? null : `${answer.rule}${answer.path === null ? '' : `, path ${answer.path}`}`],
    ['pipeline', pipeline === null ? null : through.join(' → ')],
    ['filters', pipeline === null ? null : pipeline.flow.join(' → ')],
    ['asks for', pipeline === null || pipeline.upstreams.length + functions.length === 0 ? null : targetText(answer)],
    ...functions.map((call) => ['function', callText(call)] as const),
    ...(pipeline?.upstreams ?? []).map((one) => ['upstream', upstreamText(one, waitsFor(answer, one))] as const),
  ];
  return lines([
    `${method} ${answer.url}`,
    ...rows.flatMap(([what, said]) => (said === null ? [] : [`  ${what.padEnd(10)}${said}`])),
    ...listed('live', liveLines(answer, now)),
    ...listed('considered', answer.considered),
    ...listed('others', answer.others),
    ...listed('findings', findingLines(answer.findings)),
  ]);
}

/** Filters do not run here. An Ingress only has others than its Proxy if annotations have added them. */
function targetText({ pipeline, target }: Answer): string | null {
  const filtered = pipeline !== null && pipeline.name.startsWith('pipeline/Ingress/') && pipeline.flow.length > 1;
  if (pipeline?.name.startsWith('pipeline/FunctionSpec/') === true && pipeline.flow.length > 1) {
    return `${target}, unless the filters before the function change or refuse the request`;
  }
  return filtered ? `${target}, unless its annotations rewrite, redirect or refuse the request` : target;
}

function liveLines({ live, pipeline }: Answer, now: number): string[] {
  if (live === undefined || pipeline === null) return [];
  if (live.proxies === 0) return ['no proxy has reported'];
  const states = stateLines(live, now);
  return states.length === 0 ? ['no proxy reports a problem on this path'] : states;
}

function certificateText({ certificate, url }: Answer): string | null {
  if (certificate === null) return null;
  const { name, fits } = certificate;
  if (fits) return name;
  const { host } = /^https:\/\/(?<host>\[[^\]]*\]|[^/:]*)/.exec(url)?.groups ?? {};
  const served = name === null ? 'a self-signed one' : name;
  return `there is no certificate for ${host}, so clients get ${served} and reject it; add one to \`tls\` of the Ingress, or in \`certificateRefs\` of the HTTPServer`;
}

function someOf(all: readonly string[]): readonly string[] {
  return all.length > 10 ? [...all.slice(0, 10), `and ${all.length - 10} more`] : all;
}

function upstreamText(
  { name, title, servers, endpoints, addresses, usable }: ExplainedUpstream,
  waits: boolean,
): string {
  if (waits && !usable) return `${name} (${title}): no instance is ready, so requests wait for one`;
  const where =
    [...servers, ...addresses].join(', ') || (endpoints === null ? 'no server' : 'no address in any EndpointSlice');
  const live = endpoints === null ? '' : ` of ${endpoints}`;
  return `${name} (${title}): ${where}${live}${usable ? '' : ', so it answers 503'}`;
}

function listed(title: string, entries: readonly string[]): string[] {
  return entries.length === 0 ? [] : [`  ${title}`, ...entries.map((entry) => `    ${entry}`)];
}
