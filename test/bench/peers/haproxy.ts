// haproxy cannot log to a file by itself: it writes to a descriptor, which the bench points at the log file.

import { writeFileSync } from 'node:fs';
import path from 'node:path';
import type { Peer } from './peer.ts';

export const haproxy: Peer = {
  name: 'haproxy',
  isCompiled: true,
  prepare({ task, dir, port, upstreamPort, logFile }) {
    const ssl = task.certificate === null ? '' : ` ssl crt ${task.certificate.both} alpn h2,http/1.1`;
    const proto = task.grpc ? ' proto h2' : '';
    const file = path.join(dir, 'haproxy.cfg');
    writeFileSync(
      file,
      `global
  nbthread 1
  maxconn 8192
  log fd@1 format raw local0
defaults
  mode http
  log global
  option httplog
  timeout connect 10s
  timeout client 60s
  timeout server 60s
  timeout http-keep-alive 60s
frontend main
  bind 127.0.0.1:${port} backlog 4096${ssl}${proto}
  default_backend origin
backend origin
  http-reuse always
  server origin 127.0.0.1:${upstreamPort} pool-max-conn 1024${proto}
`,
    );
    return ['sh', '-c', `exec haproxy -db -f ${file} >> ${logFile}`];
  },
};
