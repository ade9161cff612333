// The sections of a BackendTrafficPolicy. Rate limits and error pages become filters, and the rest becomes a BackendPolicy.
// Defaults are those of Envoy Gateway 1.9, and are written out where ours differ.

import { unassignedStatus } from '#operator/dialects/gateway-api/compile/routes/rule-limits.ts';
import { parseQuantity } from '#operator/resources/builtin/quantity.ts';
import type { Mapping } from '#proxy/common/primitives/mapping.ts';
import { parseDuration } from '#proxy/common/primitives/schema/duration.ts';
import {
  addressCondition,
  hasOperator,
  headerVariableOf,
  inverted,
  oneOf,
  pathCondition,
  withholdCredential,
} from './conditions.ts';
import type { Field } from './field.ts';
import { type Part, rewriter, type Scope, type Section, type Step } from './sections.ts';

/** An empty `tcpKeepalive` needs no conversion, because proxies always send keep-alive probes to clients and to servers. */
export const keepAliveSection: Section = { path: 'tcpKeepalive', convert: (field) => (field.accept({}), {}) };

/** Proxies size their buffers and windows themselves. Policies for clients and for backends both have these fields. */
export const tuningSections = [
  'connection.bufferLimit',
  'connection.socketBufferLimit',
  'connection.maxAcceptPerSocketEvent',
  'http2.initialStreamWindowSize',
  'http2.initialConnectionWindowSize',
].map((path): Section => ({ path, convert: (field) => (field.ignore('tuning'), {}) }));

export const backendTrafficSections: readonly Section[] = [
  { path: 'mergeType', convert: merging },
  { path: 'rateLimit', protects: true, convert: rateLimits },
  { path: 'responseOverride', convert: errorPages },
  { path: 'timeout', convert: timeouts },
  { path: 'retry', convert: retry },
  { path: 'loadBalancer', convert: balancing },
  { path: 'healthCheck.active', convert: healthCheck },
  { path: 'healthCheck.passive', convert: outlierDetection },
  { path: 'compression', convert: compression },
  { path: 'compressor', convert: compression },
  {
    path: 'circuitBreaker',
    convert: (field) => ({ settings: { maxConcurrentRequests: field.at('maxParallelRequests').number() ?? 1024 } }),
  },
  { path: 'requestBuffer', protects: true, convert: requestBuffer },
  keepAliveSection,
  ...tuningSections,
];

function merging(field: Field): Part {
  field.accept('StrategicMerge', 'JSONMerge');
  return {
    difference: "where the Gateway's policy has the same section, check the merged settings with `easegress explain`",
  };
}

const periods = { Second: '1s', Minute: '1m', Hour: '1h', Day: '24h' };

interface Limit {
  readonly step: Step;
  /** Empty for a rule without selectors. */
  readonly when: readonly Mapping[];
  /** Requests per millisecond. */
  readonly rate: number;
}

function rateLimits(field: Field, scope: Scope): Part {
  field.at('type').accept('Global', 'Local');
  const [local = [], global = []] = ['local', 'global'].map((type) =>
    field
      .at(`${type}.rules`)
      .items()
      .flatMap((rule, index) =>
        rateLimit(rule, { name: `${type}-limit-${index + 1}`, isGlobal: type === 'global' }, scope),
      ),
  );
  // Envoy checks local rules from the lowest rate up. A local rule without selectors is the default, and only counts
  // the requests that no other local rule matches.
  const selective = local.filter(({ when }) => when.length > 0).toSorted((a, b) => a.rate - b.rate);
  const steps = [
    ...selective.flatMap((limit) => limitSteps(limit)),
    ...local.filter(({ when }) => when.length === 0).flatMap((limit) => limitSteps(limit, selective)),
    ...global.flatMap((limit) => limitSteps(limit)),
  ];
  const refill =
    local.length === 0 ? '' : '; a local limit is renewed whole after each period, where Envoy refills it steadily';
  const difference = `each rate limit counts all matching requests of all its routes, where Envoy counts each route rule apart${refill}`;
  return { steps, difference };
}

/** The limit does not count the requests that one of `except` matches. */
function limitSteps({ step, when }: Limit, except: readonly Limit[] = []): Step[] {
  const skip = [{ result: 'result0' }];
  const choice = [
    ...except.map((other) => ({ when: other.when, do: skip })),
    ...(when.length === 0 ? [] : [{ when, do: [{ result: '' }] }, { do: skip }]),
  ];
  return choice.length === 0 ? [step] : [{ ...rewriter(`${step.filter.name}-applies`, choice), skips: 'next' }, step];
}

function rateLimit(rule: Field, { name, isGlobal }: { name: string; isGlobal: boolean }, scope: Scope): Limit[] {
  const selectors = rule.at('clientSelectors').items();
  // Envoy Gateway enforces the local rule without selectors even in shadow mode.
  const mode = rule.at('shadowMode').flag() && (isGlobal || selectors.length > 0) ? 'log' : undefined;
  rule.at('shared').flag();
  const matches = selectors.flatMap((selector) => matchesOf(selector, scope));
  const [limitBy, ...others] = matches.flatMap(({ key }) => key ?? []);
  if (others.length > 0) rule.at('clientSelectors').refuse('a limit can only count by one `Distinct` value');
  const policy = {
    name: 'limit',
    limitForPeriod: rule.at('limit.requests').number() ?? 0,
    limitRefreshPeriod: rule.at('limit.unit').choice(periods) ?? '',
    timeoutDuration: '0s',
    scope: isGlobal ? 'fleet' : undefined,
    limitBy,
  };
  const isWhole = policy.limitForPeriod > 0 && rule.leaves().every(({ outcome }) => outcome.state !== 'refused');
  if (mode === 'log' && !isWhole) {
    rule.skip('this limit cannot be converted completely, but in shadow mode it refuses nothing');
    return [];
  }
  const urls = [{ url: { prefix: '/' }, policyRef: policy.name }];
  const step = { filter: { name, kind: 'RateLimiter', mode, policies: [policy], urls } };
  const rate = policy.limitForPeriod / (parseDuration(policy.limitRefreshPeriod) ?? 1);
  return [{ step, when: matches.map(({ condition }) => condition), rate }];
}

/** Converts a client selector to conditions. A match of type `Distinct` also has `key`, the `limitBy` of the RateLimiter. */
function matchesOf(selector: Field, scope: Scope): { condition: Mapping; key?: Mapping | undefined }[] {
  const [source, path, methods] = [selector.at('sourceCIDR'), selector.at('path'), selector.at('methods').items()];
  const headers = selector.at('headers').items();
  const matches: ReturnType<typeof matchesOf> = headers.map((header) => {
    const [name, value] = [header.at('name').text(), header.at('value')];
    withholdCredential(name, value);
    const text = value.text() ?? '';
    const type = header.at('type');
    const pattern = type.choice(
      { Exact: oneOf(value, [text]), RegularExpression: `^(?:${text})$`, Distinct: '.' },
      'Exact',
    );
    const condition = inverted(header, { value: headerVariableOf(header.at('name')), matches: pattern });
    return { condition, key: type.value === 'Distinct' ? { header: name } : undefined };
  });
  if (source.isSet) {
    const condition = inverted(source, addressCondition(source, [source.at('value').text()], scope));
    matches.push({ condition, key: source.at('type').choice({ Exact: undefined, Distinct: { clientAddress: true } }) });
  }
  if (path.isSet) matches.push({ condition: pathCondition(path) });
  if (methods.length > 0) {
    for (const method of methods) method.at('invert').accept(false);
    const names = methods.map((method) => method.at('value').text() ?? '');
    matches.push({ condition: { value: '$request_method', matches: oneOf(selector.at('methods'), names) } });
  }
  return matches;
}

function errorPages(field: Field): Part {
  const pages = field.items().flatMap((override) => {
    const response = override.at('response');
    response.at('body.type').accept('Inline');
    const codes = override.at('match.statusCodes').items();
    for (const code of codes) code.at('type').accept('Value', 'Range');
    const page = {
      codes: codes.map(
        (code) => code.at('value').number() ?? `${code.at('range.start').number()}-${code.at('range.end').number()}`,
      ),
      from: override.at('source').choice({ All: 'any', Local: 'gateway', Backend: 'backend' }),
      contentType: response.at('contentType').text() ?? 'text/plain',
      body: response.at('body.inline').text(),
    };
    if (!hasOperator(page.body) && override.leaves().every(({ outcome }) => outcome.state === 'carried')) return [page];
    override.skip('only a fixed inline body for a status is converted; see the filter ErrorPages');
    return [];
  });
  return pages.length === 0 ? {} : { steps: [{ filter: { name: 'error-pages', kind: 'ErrorPages', pages } }] };
}

function timeouts(field: Field): Part {
  const request = field.at('http.requestTimeout').text();
  const isLimited = request !== undefined && request !== '0s';
  return {
    settings: {
      connectTimeout: field.at('tcp.connectTimeout').text(),
      idleTimeout: field.at('http.streamIdleTimeout').text(),
      timeout: request,
      timeLimiter: isLimited ? { timeoutDuration: request } : undefined,
    },
    difference: isLimited ? '`requestTimeout` now ends when the response starts, not when it is complete' : undefined,
  };
}

/** The statuses that each trigger retries. Failed connections and resets are always retried. */
const triggerStatuses = new Map<string, readonly number[]>([
  ['5xx', Array.from({ length: 12 }, (_, index) => 500 + index)],
  ['gateway-error', [502, 503, 504]],
  ['retriable-4xx', [409]],
  ...['reset', 'reset-before-request', 'connect-failure', 'refused-stream', 'retriable-status-codes'].map(
    (trigger) => [trigger, []] as const,
  ),
]);

function retry(field: Field, { spec }: Scope): Part {
  field.accept({});
  const triggers = field.at('retryOn.triggers').list() ?? ['retriable-status-codes'];
  if (!triggers.every((trigger) => triggerStatuses.has(trigger)))
    field.at('retryOn.triggers').skip('the triggers for gRPC statuses are left out');
  const listed = field.at('retryOn').isSet ? (field.at('retryOn.httpStatusCodes').list() ?? []).map(Number) : [503];
  const codes = triggers.flatMap((name) =>
    name === 'retriable-status-codes' ? listed : (triggerStatuses.get(name) ?? []),
  );
  const settings = {
    retry: {
      maxAttempts: (field.at('numRetries').number() ?? 2) + 1,
      waitDuration: field.at('perRetry.backOff.baseInterval').text() ?? '25ms',
      backOffPolicy: 'exponential',
    },
    timeout: field.at('perRetry.timeout').text(),
    // An empty `failureCodes` would retry every status of 500 or above, so the list gets a status that no server sends.
    failureCodes: codes.length === 0 ? [unassignedStatus] : [...new Set(codes)],
  };
  const hasOutliers = spec.at('healthCheck.passive').isSet;
  return {
    settings,
    difference: hasOutliers ? 'outlier detection only counts the statuses that are retried' : undefined,
  };
}

function balancing(field: Field): Part {
  const policies = {
    RoundRobin: 'roundRobin',
    Random: 'random',
    LeastRequest: 'leastRequest',
    ConsistentHash: 'consistentHash',
  };
  const hash = field.at('consistentHash');
  hash.at('type').accept('SourceIP', 'Header', 'Headers', 'Cookie', 'QueryParams');
  const named = (source: string, fields: readonly Field[]): Mapping[] =>
    fields.filter(({ isSet }) => isSet).map((one) => ({ source, name: one.at('name').text() }));
  const hashKey = [
    ...named('header', [hash.at('header'), ...hash.at('headers').items()]),
    ...named('cookie', [hash.at('cookie')]),
    ...named('query', hash.at('queryParams').items()),
  ];
  const loadBalance = {
    policy: field.at('type').choice(policies),
    hashKey: hashKey.length === 0 ? undefined : hashKey,
    slowStart: field.at('slowStart.window').text(),
  };
  const lbCookieExpire = hash.at('cookie.ttl').text();
  if (lbCookieExpire === undefined) return { settings: { loadBalance } };
  // With a `ttl`, Envoy sets the cookie if it is missing. A sticky cookie of the same name would replace the application's.
  const stickySession = { mode: 'DurationBased', lbCookieName: `lb-${hash.at('cookie.name').text()}`, lbCookieExpire };
  return {
    settings: { loadBalance: { ...loadBalance, stickySession } },
    difference:
      'the hashed cookie is never set; a second cookie, whose name begins with `lb-`, keeps a client on its Pod',
  };
}

function healthCheck(field: Field): Part {
  const isGrpc = field.at('type').accept('GRPC');
  if (!isGrpc && !field.at('type').accept('HTTP')) return {};
  const http = field.at('http');
  const host = http.at('hostname').text();
  const statusCodes = (http.at('expectedStatuses').list() ?? ['200']).map((code) => [Number(code), Number(code)]);
  const body = http.at('expectedResponse.type').accept('Text')
    ? { value: http.at('expectedResponse.text').text() }
    : undefined;
  const request = isGrpc
    ? { grpc: { service: field.at('grpc.service').text() } }
    : {
        uri: http.at('path').text(),
        method: http.at('method').text(),
        headers: host === undefined ? undefined : { Host: host },
        match: { statusCodes, body },
      };
  const schedule = {
    interval: field.at('interval').text() ?? '3s',
    timeout: field.at('timeout').text() ?? '1s',
    fails: field.at('unhealthyThreshold').number() ?? 3,
    passes: field.at('healthyThreshold').number() ?? 1,
  };
  // Envoy Gateway sends the hostname of the route, unless the check names a host.
  const destination = {
    port: field.at('overrides.port').number(),
    useRouteHost: host === undefined ? true : undefined,
  };
  return {
    settings: { healthCheck: { ...schedule, ...request, ...destination } },
    difference:
      'if all Pods are unhealthy, requests get 503, where Envoy by default uses all Pods once fewer than half are healthy (panic mode); set `healthCheck.failOpen` to use all Pods while none is healthy',
  };
}

function outlierDetection(field: Field): Part {
  field.accept({});
  field.at('splitExternalLocalOriginErrors').accept(false);
  const settings = {
    consecutiveFailures: field.at('consecutive5XxErrors').number(),
    ejectionTime: field.at('baseEjectionTime').text(),
    maxEjectionPercent: field.at('maxEjectionPercent').number() ?? 10,
  };
  return {
    settings: { outlierDetection: settings },
    difference:
      settings.maxEjectionPercent > 50
        ? 'ejected Pods stay out even if they are more than half, where Envoy by default then uses all Pods (panic mode)'
        : undefined,
  };
}

function compression(field: Field): Part {
  const compressors = field.items();
  for (const one of compressors) for (const name of ['gzip', 'brotli', 'zstd']) one.at(name).accept({});
  const encodings = compressors.flatMap(
    (one) => one.at('type').choice({ Gzip: 'gzip', Brotli: 'br', Zstd: 'zstd' }) ?? [],
  );
  const minLength = Math.max(30, ...compressors.map((one) => bytesOf(one.at('minContentLength')) ?? 0));
  return encodings.length === 0 ? {} : { settings: { compression: { encodings, minLength } } };
}

function requestBuffer(field: Field): Part {
  field.at('mode').accept('BufferAndLimit');
  const limit = rewriter('body-limit', [{ do: [{ maxBodySize: bytesOf(field.at('limit')) }] }]);
  return { steps: [limit], settings: { bufferRequests: true } };
}

function bytesOf(field: Field): number | undefined {
  const bytes = parseQuantity(field.value);
  return bytes !== null && field.accept(field.value) ? bytes : undefined;
}
