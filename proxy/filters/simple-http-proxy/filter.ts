// SimpleHTTPProxy: a forward proxy. Requests with an absolute URL go to the server in that URL, and CONNECT opens a
// connection to its target. The allow list must permit the server, and the process must be allowed to connect to its
// address.

import { serverOf } from '#proxy/common/primitives/net/address.ts';
import { reject, rejection } from '#proxy/pipeline/answers.ts';
import { defineFilter } from '#proxy/pipeline/filter.ts';
import { durationMs } from '#proxy/common/primitives/schema/duration.ts';
import { Compression } from '#proxy/toolkit/compression/compression.ts';
import { failWithoutRequest, failuresOf, PoolCall } from '#proxy/toolkit/pools/pool-call.ts';
import { compileAllowed } from '#proxy/toolkit/pools/allowed-servers.ts';
import { simpleHttpProxySchema } from './schema.ts';
import type { ResultOf } from '#proxy/common/contract/filter-schema.ts';

type Result = ResultOf<typeof simpleHttpProxySchema>;

export const simpleHttpProxy = defineFilter({
  schema: simpleHttpProxySchema,
  create(spec, scope) {
    const { allow, timeout, serverMaxBodySize, maxIdleConns, maxIdleConnsPerHost } = spec;
    const mayReach = compileAllowed(allow);
    const upstream = scope.forwarder({
      title: `${scope.name}#forward`,
      timeout: timeout === undefined ? 0 : durationMs(timeout),
      serverMaxBodySize,
      maxIdleConns,
      maxIdleConnsPerHost,
    });
    const pool = { upstream, takes: null, failureCodes: failuresOf([]) };
    // The defaults are those of Easegress: gzip for everything, also without Accept-Encoding.
    const compression =
      spec.compression &&
      new Compression({ encodings: ['gzip'], contentTypes: ['*/*'], ...spec.compression }, scope, 'gzip');
    return {
      connects: true,
      handle(ctx) {
        const { request } = ctx;
        if (request === null) return failWithoutRequest(ctx);
        const { host, port } = serverOf(request.authority, request.method === 'CONNECT' ? 443 : 80);
        if (mayReach?.(host, port) !== true) {
          scope.count('refused');
          reject(ctx, rejection(scope, 403, `${host}:${port} is not in \`allow\``));
          return 'clientError';
        }
        for (const name of ownFields) request.headers.delete(name);
        if (request.method !== 'CONNECT') compression?.enable(ctx);
        return new PoolCall<Result>(ctx, pool, scope).begin(request);
      },
      dispose: () => upstream.dispose(),
    };
  },
});

/** Fields meant for the proxy, or that describe its clients and must not reach the internet. */
const ownFields = [
  'proxy-authorization',
  'forwarded',
  'x-forwarded-for',
  'x-forwarded-host',
  'x-forwarded-port',
  'x-forwarded-proto',
  'x-real-ip',
  'x-request-id',
];
