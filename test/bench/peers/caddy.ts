// Caddy with one processor.

import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { installed, type Peer } from './peer.ts';

export const caddy: Peer = {
  name: 'caddy',
  isCompiled: true,
  prepare({ task, dir, port, upstreamPort, logFile }) {
    const { certificate, grpc } = task;
    const scheme = certificate === null ? 'http' : 'https';
    const file = path.join(dir, 'Caddyfile');
    writeFileSync(
      file,
      `{
  admin off
  persist_config off
  auto_https off
  default_bind 127.0.0.1
  fallback_sni bench.test
  log default {
    level ERROR
    exclude http.log.access
  }
  log access {
    include http.log.access
    output file ${logFile} {
      roll_disabled
    }
  }
  servers {
    protocols h1 h2 h2c
  }
}
${scheme}://:${port} {
  log
  ${certificate === null ? '' : `tls ${certificate.certificate} ${certificate.key}`}
  reverse_proxy ${grpc ? 'h2c' : 'http'}://127.0.0.1:${upstreamPort} {
    transport http {
      keepalive_idle_conns_per_host 1024
    }
  }
}
`,
    );
    const home = ['env', `HOME=${dir}`, `XDG_DATA_HOME=${dir}`, `XDG_CONFIG_HOME=${dir}`, 'GOMAXPROCS=1'];
    return [...home, caddyBinary(), 'run', '--config', file, '--adapter', 'caddyfile'];
  },
};

export const caddyBinary = (): string => installed('caddy-2.11.2/bin/caddy');
