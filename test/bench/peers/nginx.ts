import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { workerdCommand } from '#test/support/servers/workerd.ts';
import { annotatedPath, functionCode, type Peer, type PeerArgs, secondHost } from './peer.ts';

// `proxy_max_temp_file_size 0`: a large response to a slow client waits in the origin, not in a file. That is cheaper
// for nginx, and it is what the other gateways do.
const httpLocation =
  'location / { proxy_pass http://origin; proxy_http_version 1.1; proxy_set_header Connection ""; proxy_set_header Host $http_host; proxy_max_temp_file_size 0; }';
const grpcLocation = 'location / { grpc_pass grpc://origin; }';

export const corsHeaders = `add_header Access-Control-Allow-Origin $http_origin; add_header Access-Control-Allow-Credentials true;
    add_header Access-Control-Allow-Methods "GET, PUT, POST, DELETE, PATCH, OPTIONS"; add_header Access-Control-Max-Age 1728000;
    add_header Access-Control-Allow-Headers "DNT,Keep-Alive,User-Agent,X-Requested-With,If-Modified-Since,Cache-Control,Content-Type,Range,Authorization";`;

/** What ingress-nginx makes of `tenAnnotations`, without its Lua code. */
const annotatedLocation = `location ~* "^/data(/|$)(.*)" {
  deny 203.0.113.0/24; limit_req zone=rps burst=5000000 nodelay; client_max_body_size 8m; proxy_read_timeout 600s;
  if ($http_origin ~* ^https://shop\\.example$) { set $cors true; }
  if ($request_method = OPTIONS) { set $cors \${cors}options; }
  if ($cors = trueoptions) { return 204; }
  if ($cors = true) {
    ${corsHeaders}
  }
  proxy_set_header Host shop.internal; proxy_set_header Connection ""; proxy_http_version 1.1;
  proxy_set_header X-Request-ID $request_id; proxy_set_header X-Real-IP $remote_addr; proxy_set_header X-Forwarded-For $remote_addr;
  proxy_set_header X-Forwarded-Host $http_host; proxy_set_header X-Forwarded-Port $server_port; proxy_set_header X-Forwarded-Proto $scheme;
  rewrite "(?i)/data(/|$)(.*)" /$2 break; proxy_pass http://origin;
}`;

export const workerdBehindNginx: Peer = {
  name: 'workerd behind nginx',
  prepare(args) {
    const workerd = workerdCommand(args.dir, functionCode, args.adminPort).join(' ');
    const front = nginx.prepare({ ...args, upstreamPort: args.adminPort }).join(' ');
    return ['sh', '-c', `setpriv --pdeathsig KILL ${workerd} & exec ${front}`];
  },
};

export const nginx: Peer = {
  name: 'nginx',
  isCompiled: true,
  prepare(args) {
    const { task, dir, upstreamPort, logFile } = args;
    const file = path.join(dir, 'nginx.conf');
    writeFileSync(
      file,
      `daemon off; user root; worker_processes 1; pid ${dir}/nginx.pid; error_log ${dir}/error.log warn;
worker_rlimit_nofile 20000;
events { worker_connections 16384; }
http {
  access_log ${logFile} combined buffer=64k flush=1s;
  client_body_temp_path ${dir}/body; proxy_temp_path ${dir}/proxy; fastcgi_temp_path ${dir}/fcgi; uwsgi_temp_path ${dir}/uwsgi; scgi_temp_path ${dir}/scgi;
  ${task.gzip === undefined ? '' : `gzip on; gzip_types text/plain; gzip_vary on; gzip_comp_level ${task.gzip};`}
  ${task.cached === true ? cache(dir) : ''}
  keepalive_requests 1000000000; keepalive_timeout 60s;
  ${task.large ? 'client_max_body_size 0;' : ''}
  upstream origin { server 127.0.0.1:${upstreamPort}; keepalive 1024; keepalive_requests 1000000000; }
  ${task.root === undefined ? '' : `root ${task.root}; sendfile on; tcp_nopush on; open_file_cache max=100;`}
  ${task.path === annotatedPath ? 'limit_req_zone $binary_remote_addr zone=rps:5m rate=1000000r/s; uninitialized_variable_warn off;' : ''}
  ${server(args, locationOf(task))}
  ${task.secondPort === undefined ? '' : secondServer(args)}
}
`,
    );
    return ['nginx', '-p', dir, '-c', file];
  },
};

function locationOf({ root, grpc, path: target }: PeerArgs['task']): string {
  if (root !== undefined) return '';
  return grpc ? grpcLocation : target === annotatedPath ? annotatedLocation : httpLocation;
}

/** `open_file_cache` saves nginx from opening the cached file for every hit. */
function cache(dir: string): string {
  return `proxy_cache_path ${dir}/cache keys_zone=bench:10m; proxy_cache bench; proxy_cache_valid 200 1h; proxy_cache_lock on;
  open_file_cache max=16; add_header Cache-Status $upstream_cache_status;`;
}

function server({ task, port }: PeerArgs, location: string): string {
  const listen = `listen 127.0.0.1:${port}`;
  const protocol = task.certificate === null ? (task.grpc ? ' http2' : '') : ' ssl http2';
  return `server { ${listen}${protocol} reuseport backlog=4096; ${tls(task)} ${location} }`;
}

function secondServer({ task, port }: PeerArgs): string {
  return `upstream second { server 127.0.0.1:${task.secondPort}; keepalive 1024; }
  server { listen 127.0.0.1:${port}; server_name ${secondHost}; ${tls(task)} ${httpLocation.replace('origin', 'second')} }`;
}

function tls({ certificate }: PeerArgs['task']): string {
  if (certificate === null) return '';
  return `ssl_certificate ${certificate.certificate}; ssl_certificate_key ${certificate.key}; ssl_protocols TLSv1.2 TLSv1.3; ssl_session_cache shared:bench:10m;`;
}
