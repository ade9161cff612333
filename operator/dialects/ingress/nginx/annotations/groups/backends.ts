// How requests reach the backend: protocol, timeouts, retries and mirrors.

import { differs, type Feature, meaningless, unsupported, works } from '../feature.ts';
import type { Keys } from '../keys.ts';
import type { Route } from '../route.ts';
import { parseCount } from '../values.ts';

const noFastCgi = 'there is no FastCGI; add a web server to the Pod';

export const backends: Feature = {
  title: 'Backends',
  keys: {
    'backend-protocol': works(),
    'fastcgi-index': unsupported(noFastCgi),
    'fastcgi-params-configmap': unsupported(noFastCgi),
    'service-upstream': differs(
      'requests go to the ready Pods, not to the cluster IP, so routing rules of a service mesh do not apply',
    ),
    'proxy-http-version': works(),
    'proxy-connect-timeout': works('', { global: true }),
    'proxy-read-timeout': works('', { global: true }),
    'proxy-send-timeout': meaningless('`proxy-read-timeout` also covers a backend that stops reading the request'),
    'proxy-next-upstream': works('', { global: true }),
    'proxy-next-upstream-tries': works('', { global: true }),
    'proxy-next-upstream-timeout': differs('all attempts together may take this time plus `proxy-read-timeout`', {
      global: true,
    }),
    'mirror-target': works(),
    'mirror-request-body': works(),
    'mirror-host': works(),
  },
  options: { 'retry-non-idempotent': 'false' },
  read(keys, route) {
    readProtocol(keys, route);
    const connect = timeout(keys, 'proxy-connect-timeout');
    if (connect !== undefined) route.pool.connectTimeout = `${connect}ms`;
    const read = timeout(keys, 'proxy-read-timeout');
    if (read !== undefined) route.pool = { ...route.pool, timeout: `${read}ms`, idleTimeout: `${read}ms` };
    readRetries(keys, route, read ?? 60_000);
    readMirror(keys, route);
  },
};

// gRPC servers may send the headers with the first message, hours later.
const grpc = { protocol: 'http2', timeout: '0s' };
const protocols = {
  HTTP: { serviceScheme: 'http', protocol: 'http1' },
  HTTPS: { serviceScheme: 'https', protocol: 'http1' },
  AUTO_HTTP: { serviceScheme: 'https', protocol: 'http1' },
  GRPC: { serviceScheme: 'http', ...grpc },
  GRPCS: { serviceScheme: 'https', ...grpc },
};

function readProtocol(keys: Keys, route: Route): void {
  const key = 'backend-protocol';
  // ingress-nginx ignores `appProtocol` of the Service.
  const name =
    keys.choice(key, ['HTTP', 'HTTPS', 'AUTO_HTTP', 'GRPC', 'GRPCS', 'FCGI']) ??
    (keys.context.isNginxClass ? 'HTTP' : null);
  if (name === 'FCGI') keys.setVerdict(key, 'unsupported', noFastCgi);
  else if (name !== null) Object.assign(route.pool, protocols[name]);
  if (keys.context.isNginxClass) route.proxy.followAccelRedirect = true;
  if (name === 'AUTO_HTTP') keys.setVerdict(key, 'differs', 'the backend always gets TLS; set `HTTP` if it has none');
  if (keys.choice('proxy-http-version', ['1.0', '1.1']) === '1.0')
    keys.setVerdict('proxy-http-version', 'differs', 'the backend gets HTTP/1.1');
}

/** The maximum delay of a timer. */
const maxTimerMs = 2 ** 31 - 1;

function timeout(keys: Keys, key: string): number | undefined {
  const ms = keys.time(key);
  if (ms === undefined || ms === 0) return undefined;
  if (parseCount(keys.text(key) ?? '') === null) {
    const seconds = Math.ceil(ms / 1000);
    keys.setVerdict(
      key,
      'differs',
      `ingress-nginx ignores a value with a unit, but here it applies; write \`"${seconds}"\` for both`,
    );
  }
  return Math.min(ms, maxTimerMs);
}

const retryCases = /^((error|timeout|invalid_header|non_idempotent|off|http_(403|404|429|50[0234]))(\s+|$))+$/;
const attemptsLimit = 10;

function readRetries(keys: Keys, route: Route, readMs: number): void {
  const key = 'proxy-next-upstream';
  const configured = keys.matching(key, retryCases, 'cases such as `error timeout http_502`, or `off`');
  const tries = keys.count(`${key}-tries`);
  const limit = timeout(keys, `${key}-timeout`);
  const cases = (configured ?? 'error timeout').split(/\s+/);
  // An empty name keeps a BackendPolicy from adding retries.
  if (cases.includes('off') || tries === 1) route.pool.retryPolicy = '';
  if (cases.includes('off')) return keys.unused([`${key}-tries`, `${key}-timeout`], `\`${key}\` is \`off\``);
  if ((configured ?? tries ?? limit) === undefined || tries === 1) return;
  const isSelective = !cases.includes('error') || !cases.includes('timeout');
  if (isSelective)
    keys.setVerdict(key, 'differs', 'idempotent requests are retried after both errors and timeouts, and no others');
  const codes = cases.flatMap((one) => (one.startsWith('http_') ? [Number(one.slice(5))] : []));
  route.resilience.push({
    name: 'next-upstream',
    kind: 'Retry',
    maxAttempts: Math.min(tries === 0 ? attemptsLimit : (tries ?? 3), attemptsLimit),
    waitDuration: '0s',
    retryNonIdempotent:
      !isSelective && (cases.includes('non_idempotent') || keys.flag('retry-non-idempotent') === true),
  });
  // An empty list would mean all server errors, and 599 is not assigned.
  route.pool = {
    ...route.pool,
    retryPolicy: 'next-upstream',
    failureCodes: codes.length === 0 ? [599] : [...new Set(codes)],
  };
  if (limit === undefined) return;
  route.resilience.push({
    name: 'all-attempts',
    kind: 'TimeLimiter',
    timeoutDuration: `${Math.min(limit + readMs, maxTimerMs)}ms`,
  });
  route.pool.timeLimiterPolicy = 'all-attempts';
}

const mirrorTarget = /^(https?:\/\/([\w.-]{1,253})(?::[1-9]\d{0,4})?(?:\/[\w.~-]+)*)\/?(\$request_uri)?$/;

function readMirror(keys: Keys, route: Route): void {
  const parse = (text: string): string[] | null =>
    text.length <= 2048 && URL.canParse(text.replace('$', '/')) ? mirrorTarget.exec(text) : null;
  const [, url, host, rest] =
    keys.parsed('mirror-target', parse, 'a URL such as `https://test.example$request_uri`') ?? [];
  if (url === undefined) return keys.unused(['mirror-request-body', 'mirror-host'], 'it needs `mirror-target`');
  if (rest === undefined || route.rewriteTarget !== '')
    keys.setVerdict('mirror-target', 'differs', 'the path that the backend gets is added to the URL');
  const skipsBodies = keys.flag('mirror-request-body') === false;
  const methods = ['GET', 'HEAD', 'OPTIONS'] as const;
  const requests = { url: { prefix: '/' }, ...(skipsBodies && { methods: [...methods] }) };
  if (skipsBodies) keys.setVerdict('mirror-request-body', 'differs', 'only GET, HEAD and OPTIONS are mirrored');
  const wanted = keys.text('mirror-host') ?? host;
  const keepHost = wanted === '$host' || wanted === '$http_host';
  if (!keepHost && wanted !== host)
    keys.setVerdict('mirror-host', 'unsupported', 'the mirror gets the host of `mirror-target`; put the name there');
  route.proxy.mirrorPool = {
    servers: [{ url, keepHost }],
    setUpstreamHost: !keepHost,
    filter: { urls: [requests] },
  };
}
