import { expect, it } from 'vitest';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { accessLogSettings } from '#proxy/telemetry/access-log/access-log-settings.ts';
import { readProxySettings } from '#proxy/settings.ts';
import { policyOf } from './policy.ts';
import { proxyTracingOf } from './settings.ts';
import { TracedRequest } from './traced-request.ts';

function read(env: Record<string, string>, ...argv: string[]) {
  const settings = readProxySettings(argv, env);
  const logs = accessLogSettings(settings).accessLogTuning.otlp;
  return { tracing: proxyTracingOf(settings, 'p'), logs, ...settings.otel };
}

const vendor = {
  OTEL_EXPORTER_OTLP_ENDPOINT: 'https://otlp.test/otlp/',
  OTEL_EXPORTER_OTLP_HEADERS: 'Authorization=Basic%20YQ==',
};
const traces = { ...vendor, OTEL_TRACES_EXPORTER: 'otlp' };

it('exports spans and log records as configured by the variables of a vendor', () => {
  const { tracing, logs, unused } = read({
    ...traces,
    OTEL_LOGS_EXPORTER: 'otlp',
    OTEL_RESOURCE_ATTRIBUTES: 'service.name=other,deployment.environment.name=prod',
    OTEL_SERVICE_NAME: 'edge',
    OTEL_TRACES_SAMPLER: 'parentbased_traceidratio',
    OTEL_TRACES_SAMPLER_ARG: '0.25',
    OTEL_PROPAGATORS: 'baggage, b3multi',
    OTEL_BSP_SCHEDULE_DELAY: '100',
  });
  const headers = { authorization: 'Basic YQ==' };
  const attributes = { 'deployment.environment.name': 'prod' };
  expect(tracing).toMatchObject({
    collectors: [{ url: 'https://otlp.test/otlp/v1/traces', protocol: 'http/protobuf', headers }],
    serviceName: 'edge',
    sampleRate: 0.25,
    headerFormats: ['b3-multi'],
    attributes,
  });
  expect(logs).toMatchObject({
    collector: { url: 'https://otlp.test/otlp/v1/logs', headers },
    resource: { ...attributes, 'service.name': 'edge' },
  });
  expect(unused).toEqual(['OTEL_BSP_SCHEDULE_DELAY']);
});

it.each([
  [{ OTEL_EXPORTER_OTLP_TRACES_ENDPOINT: 'http://a.test/spans' }, 'http://a.test/spans', 'http/protobuf'],
  [{ OTEL_EXPORTER_OTLP_ENDPOINT: 'a.test:4317', OTEL_EXPORTER_OTLP_INSECURE: 'TRUE' }, 'http://a.test:4317/', 'grpc'],
])('finds the collector in %j', (env, url, protocol) => {
  expect(read({ ...traces, ...env }).tracing.collectors).toMatchObject([{ url, protocol }]);
});

it('exports nothing unless enabled, and names the variables that have no effect', () => {
  const { tracing, logs, unused } = read({ ...vendor, OTEL_RESOURCE_ATTRIBUTES: 'broken' });
  expect([tracing.collectors, logs]).toEqual([undefined, null]);
  expect(unused).toEqual([...Object.keys(vendor), 'OTEL_RESOURCE_ATTRIBUTES']);
  expect(read({ ...traces, OTEL_SDK_DISABLED: 'true' }).tracing.collectors).toBeUndefined();
});

it('gives flags precedence, and sends the headers to no other collector', () => {
  const flags = ['--tracing-endpoint=http://own.test', '--tracing-service-name=own'];
  const { tracing } = read({ ...traces, OTEL_SERVICE_NAME: 'edge' }, ...flags);
  expect(tracing.collectors?.[0]?.headers).toEqual({});
  expect(tracing).toMatchObject({ collectors: [{ url: 'http://own.test/' }], serviceName: 'own' });
});

it.each([
  ['OTEL_EXPORTER_OTLP_ENDPOINT', ''],
  ['OTEL_EXPORTER_OTLP_ENDPOINT', 'https://a:canary@otlp.test'],
  ['OTEL_EXPORTER_OTLP_HEADERS', 'canary'],
  ['OTEL_EXPORTER_OTLP_PROTOCOL', 'http'],
  ['OTEL_TRACES_SAMPLER', 'xray'],
])('starts without tracing for %s=%s, and says why', (name, value) => {
  const { tracing, mistakes } = read({ ...traces, [name]: value });
  expect(tracing.collectors).toBeUndefined();
  expect(mistakes).toEqual([expect.stringMatching(new RegExp(`^(?!.*canary).*${name}`))]);
});

it('trusts the authority of OTEL_EXPORTER_OTLP_CERTIFICATE for spans and for log records', () => {
  const env = { ...traces, OTEL_LOGS_EXPORTER: 'otlp', OTEL_EXPORTER_OTLP_CERTIFICATE: import.meta.filename };
  const ca = expect.stringContaining('trusts the authority');
  expect(read(env)).toMatchObject({ tracing: { collectors: [{ ca }] }, logs: { collector: { ca } }, unused: [] });
});

/** Begins to trace a request with these headers. */
function traced(env: Record<string, string>, sent: Record<string, string> = {}) {
  const { tracing, unused } = read({ ...traces, ...env });
  const headers = HeaderList.of(...Object.entries(sent));
  return { trace: new TracedRequest(policyOf({}, tracing), null, headers), headers, unused };
}

const low = '4bf92f3577b34da6a31e929d0e0e4736';
const high = '4bf92f3577b34da6a3ee929d0e0e4736';
const traceparent = (id: string, flags: string) => ({ traceparent: `00-${id}-00f067aa0ba902b7-${flags}` });

it.each([
  ['tracecontext,baggage', ['traceparent'], []],
  ['tracecontext, B3multi,b3', ['traceparent', 'b3', 'X-B3-TraceId', 'X-B3-SpanId', 'X-B3-Sampled'], []],
  ['b3,xray,jaeger', ['b3'], ['OTEL_PROPAGATORS=jaeger', 'OTEL_PROPAGATORS=xray']],
  ['xray', ['traceparent'], ['OTEL_PROPAGATORS=xray']],
  ['baggage', [], []],
  ['none', [], []],
])('with the propagators %s, servers get %j, and %j has no effect', (list, names, ignored) => {
  const { headers, unused } = traced({ OTEL_PROPAGATORS: list });
  expect({ names: headers.names, unused }).toEqual({ names, unused: ignored });
});

it.each([
  ['b3,tracecontext', low],
  ['tracecontext,b3', high],
])('with the propagators %s, continues the trace of the last one', (list, traceId) => {
  const sent = { ...traceparent(low, '01'), b3: `${high}-00f067aa0ba902b7-1` };
  expect(traced({ OTEL_PROPAGATORS: list }, sent).trace.traceId).toBe(traceId);
});

it("neither reads nor changes the client's headers without a propagator", () => {
  const sent = traceparent(low, '01');
  const { trace, headers } = traced({ OTEL_PROPAGATORS: 'none' }, sent);
  trace.passOn(headers);
  expect({ parentId: trace.parentId, values: headers.values }).toEqual({ parentId: '', values: [sent.traceparent] });
});

it.each([
  ['always_on', '', low, '00', '01'],
  ['always_off', '', high, '01', '00'],
  ['traceidratio', '0.5', low, '01', '00'],
  ['traceidratio', '0.5', high, '00', '01'],
  ['parentbased_always_on', '', low, '00', '00'],
  ['parentbased_always_off', '', low, '01', '01'],
  ['parentbased_traceidratio', '0.5', low, '01', '01'],
  ['parentbased_traceidratio', '0.5', high, '00', '00'],
])('the sampler %s %s continues the trace %s, and turns the flags %s into %s', (...row) => {
  const [sampler, argument, id, sent, flags] = row;
  const env = { OTEL_TRACES_SAMPLER: sampler, OTEL_TRACES_SAMPLER_ARG: argument };
  const { trace, headers, unused } = traced(env, traceparent(id, sent));
  expect({ values: headers.values, unused }).toEqual({ values: [`00-${id}-${trace.spanId}-${flags}`], unused: [] });
});

it.each([
  ['endpoint=http://jaeger.test:14250,initialSamplingRate=0.25', 0.25],
  ['', 0.001],
])("keeps the initial rate of Jaeger's remote sampler with the argument %j, and says so", (argument, sampleRate) => {
  expect(read({ ...traces, OTEL_TRACES_SAMPLER: 'jaeger_remote', OTEL_TRACES_SAMPLER_ARG: argument })).toMatchObject({
    tracing: { sampleRate },
    unused: ['OTEL_TRACES_SAMPLER=jaeger_remote'],
  });
});

it.each([
  ['OTEL_TRACES_EXPORTER', 'otlp,zipkin', 'zipkin'],
  ['OTEL_LOGS_EXPORTER', 'console', 'console'],
  ['OTEL_SDK_DISABLED', '1', '1'],
  ['OTEL_EXPORTER_OTLP_INSECURE', 'yes', 'yes'],
])('names the part of %s=%s that it cannot follow', (name, value, part) => {
  const { tracing, logs, unused } = read({ ...traces, [name]: value });
  expect([tracing.collectors?.length, logs, unused]).toEqual([1, null, [`${name}=${part}`]]);
});
