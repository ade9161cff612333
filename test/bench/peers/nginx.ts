import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { hostNames, type Peer, type PeerArgs } from './peer.ts';

// `proxy_max_temp_file_size 0`: a large response to a slow client waits in the origin, not in a file. That is cheaper
// for nginx, and it is what the other gateways do.
const httpLocation =
  'location / { proxy_pass http://origin; proxy_http_version 1.1; proxy_set_header Connection ""; proxy_set_header Host $http_host; proxy_max_temp_file_size 0; }';
const grpcLocation = 'location / { grpc_pass grpc://origin; }';

export const nginx: Peer = {
  name: 'nginx',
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
  server_names_hash_max_size 8192; server_names_hash_bucket_size 128;
  ${task.cached === true ? cache(dir) : ''}
  keepalive_requests 1000000000; keepalive_timeout 60s;
  upstream origin { server 127.0.0.1:${upstreamPort}; keepalive 1024; keepalive_requests 1000000000; }
  ${task.root === undefined ? '' : `root ${task.root}; sendfile on; tcp_nopush on; open_file_cache max=100;`}
  ${servers(args, task.root !== undefined ? '' : task.grpc ? grpcLocation : httpLocation)}
}
`,
    );
    return ['nginx', '-p', dir, '-c', file];
  },
};

/** `open_file_cache` saves nginx from opening the cached file for every hit. */
function cache(dir: string): string {
  return `proxy_cache_path ${dir}/cache keys_zone=bench:10m; proxy_cache bench; proxy_cache_valid 200 1h; proxy_cache_lock on;
  open_file_cache max=16; add_header Cache-Status $upstream_cache_status;`;
}

function servers({ task, port }: PeerArgs, location: string): string {
  const listen = `listen 127.0.0.1:${port}`;
  const protocol = task.certificate === null ? (task.grpc ? ' http2' : '') : ' ssl http2';
  if (task.hosts === 0) return `server { ${listen}${protocol} reuseport backlog=4096; ${tls(task)} ${location} }`;
  return [
    `server { ${listen} default_server reuseport backlog=4096; return 404; }`,
    ...hostNames(task.hosts).map((host) => `server { ${listen}; server_name ${host}; ${location} }`),
  ].join('\n');
}

function tls({ certificate }: PeerArgs['task']): string {
  if (certificate === null) return '';
  return `ssl_certificate ${certificate.certificate}; ssl_certificate_key ${certificate.key}; ssl_protocols TLSv1.2 TLSv1.3; ssl_session_cache shared:bench:10m;`;
}
