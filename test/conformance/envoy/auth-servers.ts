// Authorization servers for HTTP and for gRPC with the same rules. They refuse `/api/admin` and `Login: none`, and tell the
// backend in `X-Asked` what they were asked.

import { createServer, type Server } from 'node:http';
import { createServer as createHttp2Server, type Http2Server } from 'node:http2';
import { buffer } from 'node:stream/consumers';
import {
  bytesFields,
  encodeField,
  encodeNumber,
  grpcMessage,
  grpcPrefixBytes,
  lastField,
} from '#proxy/common/primitives/protobuf.ts';
import { listen } from '#test/support/ports.ts';

type Headers = Readonly<Record<string, string | string[] | undefined>>;

/** Returns the headers for the backend, or null to refuse. */
function judge(path: string, headers: Headers): Record<string, string> | null {
  if (path.startsWith('/api/admin') || headers['login'] === 'none') return null;
  const owned = Object.entries(headers).filter(([name]) => /^x-envoy-(?!expected-rq)|cert/.test(name));
  return {
    'x-user': String(headers['login'] ?? 'nobody'),
    'x-asked': [path, ...owned.map((pair) => pair.join('=')).toSorted()].join(' '),
  };
}

export function startHttpAuth() {
  return listening(
    createServer(({ url = '', headers }, response) => {
      const verdict = judge(url, headers);
      const removal = 'keep' in headers ? {} : { 'x-envoy-auth-headers-to-remove': 'authorization' };
      response.writeHead(verdict === null ? 403 : 200, verdict === null ? {} : { ...verdict, ...removal }).end();
    }),
  );
}

export function startGrpcAuth() {
  return listening(
    createHttp2Server((request, response) => {
      response.setHeader('content-type', 'application/grpc');
      response.addTrailers({ 'grpc-status': '0' });
      void buffer(request).then((call) => response.end(checkResponse(call.subarray(grpcPrefixBytes))));
    }),
  );
}

function checkResponse(call: Buffer): Buffer {
  // The field `attributes.request.http`.
  const http = [1, 4, 2].reduce(lastField, call);
  const headers = Object.fromEntries(
    bytesFields(http, 3).map((pair) => [1, 2].map((at) => String(lastField(pair, at)))),
  );
  const verdict = judge(String(lastField(http, 4)), headers);
  if (verdict === null) return grpcMessage(encodeField(1, encodeNumber(1, 7)));
  const header = (name: string, value: string, ...options: Buffer[]): Buffer =>
    encodeField(2, encodeField(1, encodeField(1, name), encodeField(2, value)), ...options);
  const withActions =
    'x-added' in headers
      ? [
          header('x-if-absent', 'server', encodeNumber(3, 1)),
          header('x-if-present', 'server', encodeNumber(3, 3)),
          header('x-never-present', 'server', encodeNumber(3, 3)),
          header('x-added', 'server', encodeField(2, encodeNumber(1, 1))),
        ]
      : [];
  const edits = Object.entries(verdict).map(([name, value]) => header(name, value));
  return grpcMessage(encodeField(3, ...edits, ...withActions, encodeField(5, 'authorization')));
}

async function listening(server: Server | Http2Server): Promise<AsyncDisposable & { readonly port: number }> {
  const port = await listen(server);
  return { port, [Symbol.asyncDispose]: () => server[Symbol.asyncDispose]() };
}
