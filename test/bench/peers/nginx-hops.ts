// Two nginx processes that do the basic work of two sidecars: client ─▶ caller ═ mutual TLS ═▶ receiver ─▶ origin.

import { mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { reservePort } from '#test/support/ports.ts';
import { makeCertificate } from '../compare/certificates.ts';
import { startPinned } from '../processes.ts';

export interface Hops {
  /** The port that clients call. */
  readonly port: number;
  readonly pids: readonly number[];
}

/** Both run on core 1. */
export async function startNginxHops(dir: string, originPort: number): Promise<Hops & AsyncDisposable> {
  const { certificate, key } = makeCertificate(dir);
  const tls = (prefix: string): string =>
    `${prefix}_certificate ${certificate}; ${prefix}_certificate_key ${key};
    ${prefix}_protocols TLSv1.3; ${prefix}_conf_command Ciphersuites TLS_AES_128_GCM_SHA256;`;
  const [port, between] = [await reservePort(), await reservePort()];
  await using stack = new AsyncDisposableStack();
  const start = async (name: string, own: number, next: number, server: string): Promise<number> => {
    const folder = path.join(dir, name);
    mkdirSync(folder);
    const file = path.join(folder, 'nginx.conf');
    writeFileSync(file, configuration(folder, next, server));
    return stack.use(await startPinned(['nginx', '-p', folder, '-c', file], '1', own, `${folder}/stderr`)).pid;
  };
  const receiver = `listen 127.0.0.1:${between} ssl; ${tls('ssl')}
    ssl_verify_client on; ssl_client_certificate ${certificate};
    location / { proxy_pass http://next; }`;
  const caller = `listen 127.0.0.1:${port}; ${tls('proxy_ssl')}
    proxy_ssl_verify on; proxy_ssl_trusted_certificate ${certificate}; proxy_ssl_name bench.test;
    location / { proxy_pass https://next; }`;
  const pids = [await start('receiver', between, originPort, receiver), await start('caller', port, between, caller)];
  const running = stack.move();
  return { port, pids, [Symbol.asyncDispose]: () => running.disposeAsync() };
}

function configuration(dir: string, nextPort: number, server: string): string {
  const temporary = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map(
    (use) => `${use}_temp_path ${dir}/${use};`,
  );
  return `daemon off; user root; worker_processes 1; pid ${dir}/nginx.pid; error_log ${dir}/error.log warn;
events { worker_connections 1024; }
http {
  access_log ${dir}/access.log combined buffer=64k flush=1s;
  ${temporary.join(' ')}
  keepalive_requests 1000000000; keepalive_timeout 600s;
  proxy_http_version 1.1; proxy_set_header Connection ""; proxy_set_header Host $http_host;
  upstream next { server 127.0.0.1:${nextPort}; keepalive 256; keepalive_requests 1000000000; }
  server {
    ${server}
  }
}
`;
}
