// The origin of the bench: one nginx worker that serves files over HTTP/1.1, and nghttpd for gRPC over cleartext
// HTTP/2. nghttpd reads a call to its end and responds with a file and the trailers of a successful call.

import { mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { reservePort } from '#test/support/ports.ts';
import { grpcMessage } from './load.ts';
import { startPinned } from '../processes.ts';
import { annotatedPath, browserPath, functionPath } from '../peers/peer.ts';

const files = {
  '/': Buffer.from('x'.repeat(109) + '\n'),
  '/10k': Buffer.alloc(10_000, 'f'),
  '/1k': Buffer.from('k'.repeat(1023) + '\n'),
  [browserPath]: Buffer.alloc(2000, 'b'),
  '/text': Buffer.from(JSON.stringify(Array.from({ length: 1000 }, (_, id) => order(id))).slice(0, 65_536)),
  '/order-7': Buffer.from(JSON.stringify({ ...order(7), user: 12 })),
  '/user-12': Buffer.from(JSON.stringify({ id: 12, name: 'Ada', team: 3 })),
  '/team-3': Buffer.from(JSON.stringify({ id: 3, orders: [order(7), order(8)] })),
  '/10m': Buffer.from('z'.repeat(10_000_000 - 1) + '\n'),
  '/bench.Echo/Unary.call': grpcMessage('answer '.repeat(14)),
};

/** At this path the origin responds like an API: with 2 KB, and without headers such as `ETag` that files get. */
export const apiPath = '/api/things';

/** The bench compares responses with these. */
export const bodies = { ...files, [annotatedPath]: files['/'], [functionPath]: files['/'] };

/** Varied enough to compress like the response of an API. */
function order(id: number): object {
  const mixed = Math.imul(id + 1, 2_654_435_761) >>> 0;
  return {
    id,
    customer: mixed.toString(36),
    state: ['open', 'paid', 'shipped'][mixed % 3],
    total: (mixed % 99_991) / 100,
    url: `/orders/${id}`,
  };
}

export interface Origin extends AsyncDisposable {
  readonly port: number;
  readonly grpcPort: number;
}

export async function startOrigin(dir: string): Promise<Origin> {
  const www = path.join(dir, 'www');
  mkdirSync(path.join(www, 'bench.Echo'), { recursive: true });
  for (const [target, body] of Object.entries(files))
    writeFileSync(path.join(www, target === '/' ? 'index.html' : target), body);
  await using stack = new AsyncDisposableStack();
  const port = await reservePort();
  const nginx = ['nginx', '-p', dir, '-c', nginxFile(dir, www, port)];
  stack.use(await startPinned(nginx, '0', port, path.join(dir, 'nginx-stderr')));
  const grpcPort = await reservePort();
  stack.use(await startPinned(nghttpd(dir, www, grpcPort), '0', grpcPort, path.join(dir, 'nghttpd-stderr')));
  const running = stack.move();
  return { port, grpcPort, [Symbol.asyncDispose]: () => running.disposeAsync() };
}

function nginxFile(dir: string, www: string, port: number): string {
  const file = path.join(dir, 'origin.conf');
  writeFileSync(
    file,
    `daemon off; user root; worker_processes 1; pid ${dir}/origin.pid; error_log ${dir}/origin-error.log crit;
worker_rlimit_nofile 20000;
events { worker_connections 16384; }
http {
  access_log off; keepalive_requests 1000000000; keepalive_timeout 600s; default_type text/plain;
  client_body_temp_path ${dir}/o-body; proxy_temp_path ${dir}/o-proxy; fastcgi_temp_path ${dir}/o-f; uwsgi_temp_path ${dir}/o-u; scgi_temp_path ${dir}/o-s;
  open_file_cache max=16 inactive=600s; open_file_cache_valid 600s; open_file_cache_min_uses 1;
  server { listen 127.0.0.1:${port} backlog=4096; root ${www}; index index.html;
    location = ${apiPath} { return 200 "${'x'.repeat(2000)}"; } }
}
`,
  );
  return file;
}

/** nghttpd derives the content type only from the file extension, hence the odd name of the method. */
function nghttpd(dir: string, www: string, port: number): string[] {
  const kinds = path.join(dir, 'mime.types');
  writeFileSync(kinds, 'application/grpc call\n');
  const flags = ['--no-tls', '-a', '127.0.0.1', '-m', '1024', '-d', www, '--mime-types-file', kinds];
  return ['nghttpd', ...flags, '--trailer', 'grpc-status: 0', '--no-content-length', String(port)];
}
