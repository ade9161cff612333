// Runs one test, and compares what the client and the stand-ins saw with what it expects.

import type { VerdictNotice } from '#proxy/common/contract/reports/firewall.ts';
import { messageOf } from '#proxy/common/primitives/errors.ts';
import { isMapping, tryJson } from '#proxy/common/primitives/mapping.ts';
import { splitHostPort } from '#proxy/common/primitives/net/address.ts';
import { abridged, counted, someOf } from '#proxy/common/primitives/text/wording.ts';
import type { Redacted } from '#proxy/telemetry/samples/redact.ts';
import { timeoutSignal } from '#proxy/common/process/timers.ts';
import type { Expectation, Script, Test } from './format.ts';
import { type TestGateway, until } from './gateway.ts';
import { type Jars, type Reply, send } from './send.ts';
import type { Call, Message, StandIns } from './stand-ins.ts';

interface Context {
  readonly gateway: TestGateway;
  readonly jars: Jars;
  readonly timeoutMs: number;
  /** Removes secrets from a text. */
  readonly hide: (text: string) => string;
}

/** How long a test waits for calls that may follow the response, such as those of a mirror. */
const maxLateMs = 2000;
const maxShown = 1000;
const usualStatus: Expectation = { text: '200', of: null, kind: 'status', name: '', value: '200' };

/**
 * Runs one test, which passes if the result has no differences. `shared` are the scripts that apply to the whole file.
 */
export async function runTest(
  test: Test,
  shared: readonly Script[],
  { gateway, jars, timeoutMs, hide }: Context,
): Promise<{ differences: string[]; record: Redacted | undefined }> {
  const { standIns, records } = gateway;
  const { request, expectations: written } = test;
  standIns.begin([...gateway.documents, ...test.scripts, ...shared]);
  records.clear();
  gateway.verdicts.length = 0;
  const signal = timeoutSignal(timeoutMs);
  let client = 0;
  let reply: Reply | string;
  try {
    const port = gateway.portFor(request.proxy ?? request.url);
    const token = test.token && (await gateway.tokens.sign(test.token));
    const session = test.login === undefined ? [] : gateway.sessions.cookiesOf(test.login);
    reply = await send(request, { port, token, session, jars, signal, connected: (own) => (client = own) });
  } catch (error) {
    reply = signal.aborted ? `no complete response within ${timeoutMs} ms (--timeout)` : messageOf(error).trim();
  }
  await until(() => client === 0 || records.has(client), maxLateMs);
  const record = records.get(client);
  if (typeof reply === 'string') return { differences: [reply], record };
  // A firewall that only detects has its verdict after the response.
  await Promise.all(gateway.detections.splice(0));
  const seen = {
    verdicts: gateway.verdicts.filter(({ clientPort }) => clientPort === client),
    reply,
    gateway,
    from: serverOf(
      record?.attempts.findLast(({ status }) => status > 0),
      gateway,
    ),
  };
  const all = written.some(({ kind }) => kind === 'status') ? written : [usualStatus, ...written];
  const unmet = (): Expectation[] => all.filter((each) => !compare(each, seen)[0]);
  await until(() => unmet().length === 0 || unmet().some(({ of }) => of === null), maxLateMs);
  const differences = unmet().flatMap((each) => [
    `expected: ${hide(each.text)}`,
    `     got: ${abridged(hide(compare(each, seen)[1]), maxShown).replaceAll('\n', '\\n')}`,
  ]);
  const names = [...test.scripts, ...written.flatMap(({ of }) => of ?? [])].map(({ server }) => server);
  return { differences: [...unknownServers(names, standIns), ...differences], record };
}

/**
 * Finds misspelt server names. A test that expects such a server to get nothing, or to be down, would pass by mistake.
 */
export function unknownServers(names: readonly string[], standIns: StandIns): string[] {
  return [...new Set(names)]
    .filter((name) => !standIns.hasName(name))
    .map(
      (name) =>
        `there is no server ${name}; the objects have ${someOf([...standIns.known.keys()], 10).join(', ') || 'none'}`,
    );
}

export function serverOf(attempt: { readonly endpoint: string } | undefined, { network }: TestGateway): string {
  if (attempt === undefined || !/:\d+$/.test(attempt.endpoint)) return attempt?.endpoint ?? '';
  const { host, port } = splitHostPort(attempt.endpoint);
  return network.serverAt(host, port);
}

type Verdict = readonly [isMet: boolean, found: string];

function compare(
  expected: Expectation,
  seen: { reply: Reply; from: string; gateway: TestGateway; verdicts: VerdictNotice[] },
): Verdict {
  const { of, kind, value } = expected;
  const { reply, from } = seen;
  const { standIns, background } = seen.gateway;
  if (kind === 'status') return [String(reply.status) === value, String(reply.status)];
  if (kind === 'from') return [standIns.isNamed(from, value), from ? `from server ${from}` : 'no server has answered'];
  if (kind === 'firewall') return compareFirewall(value, seen.verdicts);
  if (of === null) return compareMessage(expected, reply);
  const calls = standIns.calls.filter(
    (call) => standIns.selects(of, call) && !background.some((each) => standIns.selects(each, call)),
  );
  if (kind === 'count') return [calls.length === Number(value), counted(calls.length, 'request')];
  // Neither a login server nor a mirror may satisfy what is expected of the backend.
  const isLast = of.server === '' && of.path === '' && calls.some(({ server }) => server === from);
  const meant = isLast ? calls.filter(({ server }) => server === from) : calls;
  const verdicts = meant.map((call) => compareCall(expected, call));
  // A positive expectation needs one request that meets it. A negative one, such as `no body`, must hold for all.
  const deciding = verdicts.find(([isMet]) => isMet !== (kind === 'noHeader' || expected.text.endsWith('no body')));
  return deciding ?? verdicts.at(-1) ?? [false, 'no request'];
}

function compareFirewall(expected: string, verdicts: readonly VerdictNotice[]): Verdict {
  if (verdicts.length === 0) return [false, 'no firewall has inspected the request'];
  const outcome = verdicts.some(({ refuses }) => refuses) ? 'refuses' : 'passes';
  const facts = [outcome, ...verdicts.flatMap(({ rules }) => rules.map((rule) => `matches ${rule}`))];
  return [
    facts.includes(expected),
    [`firewall ${outcome}`, ...verdicts.flatMap(({ reason }) => reason || [])].join(': '),
  ];
}

function compareCall(expected: Expectation, call: Call): Verdict {
  const { kind, value } = expected;
  if (kind !== 'target' && kind !== 'version') return compareMessage(expected, call);
  const found = kind === 'target' ? `${call.method} ${call.url}` : `HTTP/${call.httpVersion.replace('2.0', '2')}`;
  return [found === value, found];
}

function compareMessage({ kind, name, value }: Expectation, { headers, body }: Message): Verdict {
  if (kind === 'size') return [body.length === Number(value), counted(body.length, 'byte')];
  if (name !== '') {
    const found = headers.get(name);
    if (found === undefined) return [kind === 'noHeader', `no ${name}`];
    return [kind === 'header' ? found === value : kind === 'headerPart' && found.includes(value), `${name}: ${found}`];
  }
  const text = body.toString().trimEnd();
  const shown = text === '' ? 'no body' : `body ${text}`;
  if (kind === 'json') return [includes(tryJson(text), tryJson(value)), shown];
  return [kind === 'body' ? text === value : text.includes(value), shown];
}

/** Whether the JSON value `found` matches `wanted`. Objects in `found` may have additional members. */
function includes(found: unknown, wanted: unknown): boolean {
  if (Array.isArray(wanted))
    return (
      Array.isArray(found) && found.length === wanted.length && wanted.every((each, i) => includes(found[i], each))
    );
  if (!isMapping(wanted)) return found === wanted;
  return isMapping(found) && Object.entries(wanted).every(([key, each]) => includes(found[key], each));
}
