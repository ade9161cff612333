// Turns the options of the controller's ConfigMap into values of the chart, with a verdict for each option.

import { catalogue } from '#operator/dialects/ingress/nginx/annotations/catalogue.ts';
import { configOptions, configVerdicts } from '#operator/dialects/ingress/nginx/annotations/config.ts';
import { differs, meaningless, unsupported, works } from '#operator/dialects/ingress/nginx/annotations/feature.ts';
import type { Annotations, KeyFacts } from '#operator/dialects/ingress/nginx/annotations/keys.ts';
import { configMapOptions } from '#operator/dialects/ingress/nginx/annotations/options.ts';
import {
  isNetwork,
  parseFlag,
  parseList,
  parseTime,
  quoted,
} from '#operator/dialects/ingress/nginx/annotations/values.ts';
import { unknownCiphers, unknownCurves } from '#proxy/common/primitives/crypto/key-pair.ts';
import { otherOption } from './other-options.ts';

export interface OptionVerdict {
  readonly option: string;
  readonly verdict: KeyFacts['support'];
  readonly message: string;
  /** The option may restrict access, and the values do not reproduce that. */
  readonly protectionMissing: boolean;
}

export interface ChartValues {
  readonly values: Record<string, unknown>;
  readonly config: Annotations;
  readonly snippets: boolean;
  readonly options: readonly OptionVerdict[];
}

/** The values under construction. `port` and `limits` apply to both ports. */
type Draft = Readonly<Record<'proxy' | 'port' | 'limits' | 'tls' | 'tracing', Record<string, unknown>>> & {
  readonly data: Annotations;
};
type Reader = (value: string, draft: Draft) => KeyFacts;

/** `nginxClass`: additional values under that key. */
export function chartValues(data: Annotations, nginxClass: Record<string, unknown> = {}): ChartValues {
  const names = Object.keys(data).toSorted();
  const config = Object.fromEntries(Object.entries(data).filter(([name]) => configOptions.has(name)));
  if (!isOn(data, 'use-forwarded-headers')) delete config['compute-full-forwarded-for'];
  const snippets = isOn(data, 'allow-snippet-annotations');
  const faults = configVerdicts(config, snippets);
  const draft: Draft = { data, proxy: {}, port: {}, limits: {}, tls: {}, tracing: {} };
  const factsOf = (name: string, value: string): KeyFacts => {
    const own = faults.filter(({ key }) => key === name);
    const fault = own.find(({ closes }) => closes) ?? own[0];
    if (fault?.verdict === 'differs') return differs(fault.message);
    if (fault?.closes === true) return unsupported(`all paths answer 503: ${fault.message}`, protects);
    if (fault !== undefined) return unsupported(fault.message);
    if (configOptions.has(name) && !readers.has(name)) return carried(name, value);
    if (value === '') return meaningless('its value is empty');
    return readers.get(name)?.(value, draft) ?? otherOption(name, value);
  };
  const options = names.map((option): OptionVerdict => {
    const facts = factsOf(option, data[option]?.trim() ?? '');
    const protectionMissing = facts.support === 'unsupported' && facts.protects === true;
    return { option, verdict: facts.support, message: facts.note, protectionMissing };
  });
  const values = {
    nginxClass: { enabled: true, ...nginxClass, ...filled({ config }) },
    metrics: { nginxNames: true },
    ...(snippets ? { nginxSnippets: true } : {}),
    ...(names.some((name) => /modsecurity|owasp/.test(name)) ? { waf: { enabled: true } } : {}),
    ...(configMapOptions.some((name) => name in config) ? { references: { configMaps: true } } : {}),
    ...filled({ proxy: proxyValues(draft) }),
  };
  return { values, config, snippets, options };
}

function carried(name: string, value: string): KeyFacts {
  const facts = catalogue.keys.get(name);
  if (facts !== undefined && facts.support !== 'works' && value !== '' && parseFlag(value) !== false) return facts;
  if (name === 'http-redirect-code' && value !== '308')
    return differs('it applies to `from-to-www-redirect`; redirects to HTTPS always have status 308');
  if (name === 'brotli-level' && Number(value) > 6) return differs('the highest level is 6');
  if (name === 'proxy-buffering' && parseFlag(value) === true) return differs('responses are always streamed');
  const keep = `; keep a ConfigMap ${value} when you uninstall ingress-nginx, or all paths answer 503`;
  if (name === 'add-headers' && value !== '')
    return differs(
      `the 404 for unknown hosts lacks these headers, unless an Ingress has only a \`defaultBackend\`${keep}`,
    );
  return works(`\`nginxClass.config\`${configMapOptions.includes(name) ? keep : ''}`);
}

function proxyValues({ proxy: own, port, limits, tls, tracing }: Draft): Record<string, unknown> {
  const proxy = { ...own, ...filled({ tracing }) };
  if (Object.keys({ ...port, ...limits, ...tls }).length === 0) return proxy;
  const ports = [
    { name: 'http', port: 80, ...port, ...filled({ limits }) },
    { name: 'https', port: 443, https: true, ...port, ...filled({ limits, tls }) },
  ];
  return { ...proxy, ports };
}

function filled(parts: Readonly<Record<string, Record<string, unknown>>>): Record<string, unknown> {
  return Object.fromEntries(Object.entries(parts).filter(([, part]) => Object.keys(part).length > 0));
}

const protects = { protects: true } as const;
const places = {
  proxy: 'proxy',
  port: 'proxy.ports[]',
  limits: 'proxy.ports[].limits',
  tls: 'proxy.ports[].tls',
  tracing: 'proxy.tracing',
};

function set(draft: Draft, part: keyof typeof places, field: string, value: unknown): KeyFacts {
  draft[part][field] = value;
  return works(`\`${places[part]}.${field}\``);
}

function ifOn(then: (draft: Draft) => KeyFacts): Reader {
  return (value, draft) => {
    const on = parseFlag(value);
    if (on === null) return unsupported(`is ${quoted(value)}; expected \`"true"\` or \`"false"\``);
    return on ? then(draft) : works('needs no value');
  };
}

function inSeconds(then: (seconds: number, draft: Draft) => KeyFacts): Reader {
  return (value, draft) => {
    const ms = parseTime(value);
    if (ms === null || ms > 86_400_000) return unsupported(`is ${quoted(value)}; expected at most 86400 seconds`);
    return then(Math.ceil(ms / 1000), draft);
  };
}

function isOn(data: Annotations, option: string): boolean {
  return parseFlag(data[option]?.trim() ?? '') === true;
}

/** Sets a list of peers to `proxy-real-ip-cidr`. `difference` says how we treat other peers, if ingress-nginx differs. */
function peers(draft: Draft, field: string, difference?: string): KeyFacts {
  const configured = parseList(draft.data['proxy-real-ip-cidr'] ?? '');
  if (!configured.every(isNetwork))
    return unsupported('`proxy-real-ip-cidr` is not a list of networks; correct it', protects);
  const { note } = set(draft, 'proxy', field, configured.length === 0 ? ['0.0.0.0/0'] : configured);
  if (configured.length === 0)
    return works(
      `${note}; as in ingress-nginx, any peer can set the client address, so narrow it to your load balancer`,
    );
  return difference === undefined
    ? works(note)
    : differs(`${note} must contain your load balancer, because ${difference}`);
}

/** With `use-forwarded-headers` or `use-proxy-protocol`, ingress-nginx ignores `enable-real-ip` for HTTP. */
function readRealIp(draft: Draft): KeyFacts {
  const other = ['use-forwarded-headers', 'use-proxy-protocol'].find((option) => isOn(draft.data, option));
  return other === undefined ? peers(draft, 'realIpFrom') : works(`\`${other}\` decides the client address`);
}

function readProtocols(value: string, draft: Draft): KeyFacts {
  const configured = value.split(/\s+/);
  const [lowest, other] = ['TLSv1.2', 'TLSv1.3'].filter((version) => configured.includes(version));
  const facts =
    lowest === undefined || other !== undefined
      ? works('needs no value')
      : set(draft, 'tls', lowest === 'TLSv1.3' ? 'minVersion' : 'maxVersion', lowest);
  return configured.every((version) => /^TLSv1\.[23]$/.test(version))
    ? facts
    : differs('clients need TLS 1.2 or newer');
}

/** OpenSSL's lists may have expressions such as `HIGH:!aNULL`; the chart only takes names. */
function namesOf(field: string, unknownOf: (names: readonly string[]) => readonly string[], limit: number): Reader {
  return (value, draft) => {
    if (value === 'auto') return works('needs no value');
    const names = value.split(/[\s:,]+/).filter((name) => name !== '');
    const unknown = unknownOf(names);
    const known = names.filter((name) => !unknown.includes(name));
    // Leaving out a name only narrows the list; leaving out an exclusion could widen it.
    if (known.length > 0 && known.length <= limit && unknown.every((name) => /^\w+(-\w+)+$/.test(name))) {
      const facts = set(draft, 'tls', field, known);
      return unknown.length === 0 ? facts : differs(`${facts.note}, without ${unknown.join(', ')}`);
    }
    return unsupported(
      `the defaults apply; to restrict them, list up to ${limit} names in \`${places.tls}.${field}\``,
      protects,
    );
  };
}

/** As in ingress-nginx, an Ingress is traced if `enable-opentelemetry` is set on it or globally. */
function readCollector(host: string, draft: Draft): KeyFacts {
  const option = (name: string, usual: string): string => draft.data[name]?.trim() || usual;
  const address = `${host}:${option('otlp-collector-port', '4317')}`;
  if (!/^[\w.-]+:\d+$/.test(address)) return unsupported(`${quoted(address)} is no host name with a port`);
  const sampler = option('otel-sampler', 'AlwaysOn');
  const ratio = Math.min(1, Math.max(0, Number(option('otel-sampler-ratio', '0.01')) || 0));
  Object.assign(draft.tracing, {
    protocol: 'grpc',
    routes: 'selected',
    serviceName: option('otel-service-name', 'nginx'),
    sampleRate: sampler === 'TraceIdRatioBased' ? ratio : Number(sampler !== 'AlwaysOff'),
  });
  return set(draft, 'tracing', 'endpoint', `http://${address}`);
}

const ofCollector: Reader = (_value, { data }) =>
  data['otlp-collector-host']?.trim() ? works('`proxy.tracing`') : meaningless('there is no `otlp-collector-host`');

const logLevels = new Map([
  ['debug', 'debug'],
  ['info', 'info'],
  ['notice', 'info'],
  ['warn', 'warn'],
]);
const noAccessLog = ifOn((draft) => set(draft, 'proxy', 'accessLog', 'off'));

const readers: ReadonlyMap<string, Reader> = new Map(
  Object.entries<Reader>({
    'allow-snippet-annotations': ifOn(() => works('`nginxSnippets`')),
    'use-forwarded-headers': ifOn((draft) =>
      peers(draft, 'trustedPeers', 'the `X-Forwarded-Proto` and `-Host` of other peers are ignored'),
    ),
    'compute-full-forwarded-for': ifOn(({ data }) =>
      isOn(data, 'use-forwarded-headers')
        ? works('`nginxClass.config`')
        : meaningless('it needs `use-forwarded-headers`'),
    ),
    'enable-real-ip': ifOn(readRealIp),
    'use-proxy-protocol': ifOn((draft) =>
      peers(draft, 'proxyProtocolFrom', 'a PROXY header from any other peer gets 400'),
    ),
    'proxy-real-ip-cidr': () =>
      works('the networks for `use-forwarded-headers`, `enable-real-ip` and `use-proxy-protocol`'),
    'ssl-protocols': readProtocols,
    'ssl-ciphers': namesOf('ciphers', unknownCiphers, 32),
    'ssl-ecdh-curve': namesOf('curves', unknownCurves, 16),
    'keep-alive': inSeconds((seconds, draft) =>
      seconds === 0 ? set(draft, 'port', 'keepAlive', false) : set(draft, 'port', 'keepAliveTimeout', `${seconds}s`),
    ),
    'client-header-timeout': inSeconds((seconds, draft) => set(draft, 'limits', 'headerTimeout', `${seconds || 1}s`)),
    'client-body-timeout': inSeconds((seconds, draft) => set(draft, 'limits', 'bodyTimeout', `${seconds || 1}s`)),
    'worker-shutdown-timeout': inSeconds((seconds, draft) => set(draft, 'proxy', 'deadlineSeconds', seconds)),
    'otlp-collector-host': readCollector,
    'otlp-collector-port': ofCollector,
    'otel-service-name': ofCollector,
    'otel-sampler': ofCollector,
    'otel-sampler-ratio': ofCollector,
    'otel-sampler-parent-based': (value) =>
      parseFlag(value) === true
        ? works('needs no value')
        : differs('the sampling decision of a trusted trace is followed'),
    'disable-access-log': noAccessLog,
    'disable-http-access-log': noAccessLog,
    'error-log-level': (value, draft) => set(draft, 'proxy', 'logLevel', logLevels.get(value) ?? 'error'),
  }),
);
