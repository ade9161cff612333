import { describe, expect, it } from 'vitest';
import { accessLogLimits, plainVariables } from '#proxy/common/contract/units/access-log.ts';
import { connectionRecord } from '#proxy/runtime/worker/connection-record.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { pageBytes, SeriesPages, threadCell } from '#proxy/common/process/metrics/series.ts';
import { formatJson, formatText, lineOf } from '#test/support/gateway/log-lines.ts';
import { AccessLog, type AccessLogOptions } from './access-log.ts';
import { LogExporter } from './access-log-export.ts';
import { encodeLogs } from './access-log-otlp.ts';
import type { RequestRecord } from '#proxy/telemetry/metrics/record.ts';

const peer = { address: '192.0.2.1', port: 1, localAddress: '192.0.2.2', localPort: 2 };

function record(facts: Partial<RequestRecord> = {}): RequestRecord {
  return {
    ...connectionRecord('listener/a', null, peer),
    method: 'GET',
    target: '/a?b=1',
    status: 200,
    time: Date.UTC(2026, 10, 24, 7, 5, 9, 4),
    durationMs: 12.34,
    requestHeaders: HeaderList.of(['X-Tenant', 'one'], ['x-tenant', 'two'], ['Authorization', 'Bearer canary']),
    ...facts,
  };
}

/** The log lines for these requests, with the random number fixed at 0.5. */
function logged(options: Partial<AccessLogOptions>, ...requests: Partial<RequestRecord>[]) {
  const lines: string[] = [];
  const cells = new SeriesPages(new SharedArrayBuffer(pageBytes)).thread;
  const writer: AccessLogOptions['writer'] = { line: (line) => void lines.push(line.toString()) };
  const log = new AccessLog({ format: 'json', writer, cells, random: () => 0.5, ...options });
  for (const facts of requests) log.done(record(facts));
  return { lines, sampledOut: cells.cells[cells.base + threadCell.logLinesSampledOut] };
}

describe('which requests are logged', () => {
  const none = { sampleRate: 0 };
  it.each<[string, AccessLogOptions['defaults'], Partial<RequestRecord>, boolean]>([
    ['all by default', undefined, {}, true],
    ['one inside the sample', { sampleRate: 0.6 }, {}, true],
    ['one outside the sample', { sampleRate: 0.5 }, {}, false],
    ['a server error', none, { status: 503 }, true],
    ['a client error', none, { status: 404, error: 'NoRoute' }, false],
    ['a response that broke off', none, { error: 'Internal' }, true],
    ['a download that the client ended', none, { error: 'ClientAbort' }, false],
    ['a listed status', { ...none, keepStatuses: [{ from: 400, to: 404 }] }, { status: 404 }, true],
    ['an error if no status is listed', { ...none, keepStatuses: [] }, { status: 503 }, false],
    ['a slow one', { ...none, keepSlowerThan: 10 }, {}, true],
    ['a fast one', { ...none, keepSlowerThan: 20 }, {}, false],
    ['the rate of the owner', none, { ownerLog: { sampleRate: 1 } }, true],
    ['the rate of the path', undefined, { ownerLog: { sampleRate: 1 }, pathLog: none }, false],
    ['settings from all three', none, { ownerLog: { keepSlowerThan: 10 }, pathLog: { keepStatuses: [] } }, true],
    ['an error of a disabled owner', undefined, { status: 503, ownerLog: { enabled: false } }, false],
    ['an enabled path of it', undefined, { ownerLog: { enabled: false }, pathLog: { enabled: true } }, true],
    ['one that a filter left out', undefined, { isLogged: false, pathLog: { enabled: true } }, false],
  ])('%s', (_, defaults, facts, isLogged) => {
    expect(logged({ defaults }, facts).lines.length).toBe(isLogged ? 1 : 0);
  });

  it('counts what sampling leaves out, and states the rate on sampled lines only', () => {
    const { lines, sampledOut } = logged({ defaults: { sampleRate: 0.75 } }, {}, { status: 500 }, { pathLog: none });
    expect(JSON.parse(lines[0] ?? '')).toMatchObject({ 'easegress.sample_rate': 0.75 });
    expect(lines[1]).not.toContain('sample_rate');
    expect(sampledOut).toBe(1);
  });
});

describe('the format of a line', () => {
  const ofOwner = { accessLogFormat: 'owner' };
  const ofPath = { ...ofOwner, pathLog: { format: 'path' } };

  it('comes from the path, else from the owner, else from the proxy', () => {
    const { lines } = logged({ format: 'text', defaults: { format: 'proxy' } }, {}, ofOwner, ofPath);
    expect(lines).toEqual(['proxy', 'owner', 'path']);
  });

  it('is JSON if the process logs JSON unless a route states a format, and always if the proxy requires JSON', () => {
    expect(logged({ format: 'logged' }, {}, ofOwner, ofPath).lines.map((line) => line[0])).toEqual(['{', 'o', 'p']);
    expect(logged({ format: 'json' }, ofOwner, ofPath).lines.map((line) => line[0])).toEqual(['{', '{']);
  });

  it('has the fields of proxy, owner and path, and follows a change of the owner', () => {
    const pathLog = { fields: { b: 'path', empty: '{{ReqHeader.None}}', 'url.path': '"\n' } };
    const { lines } = logged(
      { defaults: { fields: { tenant: '{{ReqHeader.X-Tenant}}' } } },
      { pathLog, ownerLog: { fields: { a: 'old', b: 'owner' } }, traceId: 'ab', spanId: 'cd' },
      { pathLog, ownerLog: { fields: { a: 'new' } } },
    );
    expect(JSON.parse(lines[0] ?? '')).toMatchObject({
      tenant: 'one, two',
      trace_id: 'ab',
      span_id: 'cd',
      'url.path': '/a',
      'easegress.field.a': 'old',
      'easegress.field.b': 'path',
      'easegress.field.url.path': '"\n',
    });
    expect(lines[0]).not.toContain('empty');
    expect(JSON.parse(lines[1] ?? '')).toMatchObject({ 'easegress.field.a': 'new' });
  });

  const call = { upstream: 'u', title: 't', error: null };
  const upstreams = [
    { ...call, endpoint: 'x:1', status: 503, durationMs: 1 },
    { ...call, endpoint: 'x:2', status: 200, durationMs: 0.05 },
  ];
  it.each([
    ['{{TimeCommon}} {{DurationMs}}', '24/Nov/2026:07:05:09 +0000 12.340'],
    ['{{Scheme}} {{Path}} {{Query}} {{Owner}}', 'http /a b=1 HTTPServer/default/web'],
    ['{{UpstreamAddr}} {{UpstreamStatus}} {{UpstreamDurationMs}} {{Attempts}}', 'x:2 200 0.050 2'],
    ['{{ReqHeader.authorization}}|{{RespHeader.Server}}|{{ReqHeader}}|{{constructor}}', '***|||'],
    ['a\tb\u001B[2J\u2028', 'a\tb\\x1b[2J\\u{2028}'],
  ])('renders %j', (format, line) => {
    expect(formatText(record({ upstreams, owner: 'owner/HTTPServer/default/web' }), format)).toBe(line);
  });

  it('names the current pipeline of a route', () => {
    const { lines } = logged({}, { rule: 'r', pipelineTitle: 'old' }, { rule: 'r', pipelineTitle: 'new' });
    expect(JSON.parse(lines[1] ?? '')).toMatchObject({ 'easegress.pipeline': 'new' });
  });

  it('follows a clock that jumps in either direction', () => {
    const times = ['2026-11-24T07:05:09.004Z', '1969-12-31T23:59:59.500Z', '2099-01-01T00:00:00.000Z'];
    const lines = times.map((time) => formatText(record({ time: Date.parse(time) }), '{{Time}}'));
    expect(lines).toEqual(times);
  });
});

describe('hostile values', () => {
  const text = '"},\r\n{"forged":"\u001B[2J\\\u202E\uD800{{Method}}';
  const hostile = record({
    method: text,
    scheme: text,
    target: `/${text}?${text}`,
    authority: text,
    realIp: text,
    requestId: text,
    owner: text,
    pipelineTitle: text,
    tags: [text],
    traces: [{ pipeline: text, unit: text, steps: [{ node: text, result: text, durationMs: 1 }] }],
    requestHeaders: HeaderList.of(['User-Agent', text]),
    responseHeaders: HeaderList.of(['Server', text]),
    upstreams: [{ upstream: text, title: text, endpoint: text, status: 0, durationMs: 1, error: null }],
  });

  it.each([...plainVariables, 'ReqHeader.User-Agent', 'RespHeader.Server'])('stay text in %s', (name) => {
    expect(formatText(hostile, `{{${name}}}`)).toMatch(/^[ !#-~]*$/);
    const { lines } = logged({}, { ...hostile, pathLog: { fields: { a: `{{${name}}}` } } });
    for (const line of [...lines, formatText(hostile, `{"a": "{{${name}}}"}\n`)]) {
      expect(line).toMatch(/^[ -~]*$/);
      expect(JSON.parse(line)).not.toHaveProperty('forged');
    }
  });

  it('get the same default line as from its template', () => {
    const template =
      '[{{Time}}] [{{RemoteAddr}} {{RealIP}} {{Method}} {{URI}} {{Proto}} {{StatusCode}}] ' +
      '[{{Duration}} rx:{{ReqSize}}B tx:{{RespSize}}B] [{{Host}} "{{UserAgent}}"] [{{Tags}}]';
    for (const one of [record(), { ...hostile, version: '2' }])
      expect(formatText(one, '')).toBe(formatText(one, template));
  });

  it('cannot be multiplied by a template', () => {
    const large = { requestHeaders: HeaderList.of(['a', '"'.repeat(60_000)]) };
    const template = '{{ReqHeaders}}'.repeat(18);
    const fields = Object.fromEntries(Array.from({ length: 32 }, (_, i) => [`f${i}`, template]));
    const [json = ''] = logged({}, { ...large, pathLog: { fields } }).lines;
    expect(JSON.parse(json)).toHaveProperty(['easegress.field.f0']);
    expect(json.length).toBeLessThan(2 * accessLogLimits.line);
    expect(formatText(record(large), template.repeat(16)).length).toBeLessThan(2 * accessLogLimits.line);
  });
});

describe('the export', () => {
  it('keeps UTF-8 characters as they are, but escapes terminal control characters', () => {
    const agent = Buffer.from('Zoë\u009b\u202e\x1b').toString('latin1');
    const json = formatJson(record({ requestHeaders: HeaderList.of(['User-Agent', agent]), tags: ['\u2028'] }));
    const collector = { url: 'http://collector', protocol: 'http/json', headers: {}, gzip: false } as const;
    const sent = Buffer.from(encodeLogs([{ json, isSampled: false }], { collector, resource: {} })).toString();
    expect(sent).toContain(JSON.stringify('Zoë\\u009b\\u202e\\u001b'));
    expect(sent).toContain(JSON.stringify('\\u2028'));
  });

  it('holds a bounded number of bytes, keeps room for other owners, and counts every record as sent or dropped', async () => {
    const counts = { sent: 0, dropped: 0 };
    const exporter = new LogExporter({
      collector: { protocol: 'http/protobuf', url: 'http://collector.test', headers: {}, gzip: false },
      resource: {},
      client: { send: () => Promise.resolve(0), close: () => undefined },
      counted(sent, dropped) {
        counts.sent += sent;
        counts.dropped += dropped;
      },
      troubled: () => undefined,
    });
    const [line = ''] = logged({}, { tags: ['x'.repeat(100_000)] }).lines;
    for (let i = 0; i < 100; i++) exporter.add(record({ owner: 'noisy' }), lineOf(line));
    const { dropped } = counts;
    expect(((100 - dropped) * line.length) / accessLogLimits.exporting).toBeCloseTo(0.75, 1);
    exporter.add(record({ owner: 'quiet' }), lineOf(line));
    await exporter.close();
    expect(counts).toEqual({ sent: 101 - dropped, dropped });
  });
});
