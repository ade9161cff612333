// The sites for nginx, with the headers that ingress-nginx sets, but without its Lua code and metrics.

import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { corsHeaders, nginx } from '../peers/nginx.ts';
import type { Peer, PeerArgs } from '../peers/peer.ts';
import { allowedNetwork, allowedRate, hsts, type Site } from './sites.ts';

const hstsHeader = `add_header Strict-Transport-Security "${hsts.value}" always;`;
const loggedVariables = `time_iso8601 remote_addr host request status request_length body_bytes_sent request_time
  http_referer http_user_agent request_id proxy_host upstream_addr upstream_response_time`.split(/\s+/);
const logFormat = JSON.stringify(Object.fromEntries(loggedVariables.map((name) => [name, `$${name}`])));

export function nginxFor(sites: readonly Site[]): Peer {
  return {
    ...nginx,
    prepare(args) {
      const { dir, logFile } = args;
      const file = path.join(dir, 'nginx.conf');
      // A master process would share the configuration's memory with its worker, and that memory would count twice.
      writeFileSync(
        file,
        `daemon off; master_process off; pcre_jit on; pid ${dir}/nginx.pid; error_log stderr warn;
events { worker_connections 16384; }
http {
  log_format json escape=json '${logFormat}'; access_log ${logFile} json buffer=64k flush=1s;
  server_names_hash_max_size 8192; ssl_protocols TLSv1.3; ${hstsHeader}
  limit_req_zone $binary_remote_addr zone=rps:5m rate=${allowedRate}r/s;
  client_body_buffer_size 64k; proxy_max_temp_file_size 0; proxy_buffer_size 16k; proxy_buffers 8 16k;
  proxy_http_version 1.1; proxy_set_header Connection ""; proxy_set_header Host $host;
  proxy_set_header X-Request-ID $request_id; proxy_set_header X-Real-IP $remote_addr; proxy_set_header X-Forwarded-For $remote_addr;
  proxy_set_header X-Forwarded-Host $host; proxy_set_header X-Forwarded-Port $server_port; proxy_set_header X-Forwarded-Proto $scheme;
  proxy_set_header X-Forwarded-Scheme $scheme; proxy_set_header X-Scheme $scheme;
  ${defaultServer(sites, args)}
  ${sites.map((site) => blocksOf(site, args)).join('\n')}
}
`,
      );
      return ['nginx', '-p', dir, '-c', file];
    },
  };
}

/** nginx would give an unknown host to the first site. */
function defaultServer([first]: readonly Site[], { port }: PeerArgs): string {
  return `server { listen 127.0.0.1:${port} ssl http2 default_server; return 404;
    ssl_certificate ${first?.certificate.certificate}; ssl_certificate_key ${first?.certificate.key}; }`;
}

function blocksOf({ host, certificate, extra, routes }: Site, { port, upstreamPort }: PeerArgs): string {
  const upstreams = routes.map(({ service, pods }) => {
    const servers = pods.map((pod) => `server ${pod}:${upstreamPort};`);
    return `upstream ${service} { ${servers.join(' ')} keepalive 320; keepalive_requests 100000; }`;
  });
  const locations = routes.map(({ service, path: match }) => {
    const directives = {
      none: '',
      timeout: 'proxy_read_timeout 120s;',
      cors: `if ($request_method = OPTIONS) { return 204; } ${hstsHeader} ${corsHeaders}`,
      rewrite: `rewrite "(?i)${match}" /$2 break;`,
      guarded: `allow ${allowedNetwork.cidr}; deny all; limit_req zone=rps burst=${5 * allowedRate} nodelay;`,
    }[extra];
    return `location ${extra === 'rewrite' ? `~* "^${match}"` : match} { ${directives} proxy_pass http://${service}; }`;
  });
  return `${upstreams.join('\n')}
  server { listen 127.0.0.1:${port} ssl http2; server_name ${host};
    ssl_certificate ${certificate.certificate}; ssl_certificate_key ${certificate.key}; ${locations.join('\n')} }`;
}
