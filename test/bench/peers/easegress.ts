// Our own gateway as a user runs it: `easegress run -f FOLDER`, with a text access log in a file.

import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { hostNames, type Peer, type PeerArgs, type Task } from './peer.ts';

const cli = path.join(import.meta.dirname, '..', '..', '..', 'operator', 'cli.ts');

export const easegress: Peer = withThreads('easegress', 1);
export const easegressTwo: Peer = withThreads('easegress, 2 threads', 2);

function withThreads(name: string, threads: number): Peer {
  return {
    name,
    metrics: true,
    prepare(args) {
      const folder = path.join(args.dir, 'manifests');
      mkdirSync(folder, { recursive: true });
      const names = args.task.hosts === 0 ? [''] : hostNames(args.task.hosts);
      writeFileSync(
        path.join(folder, 'origin.yaml'),
        args.task.root === undefined ? pipeline(args) : fileServer(args.task.root),
      );
      for (const [i, host] of names.entries())
        writeFileSync(path.join(folder, `route-${i}.yaml`), server(`r${i}`, host, args));
      const admin = `127.0.0.1:${args.adminPort}`;
      const flags = ['--threads', String(threads), '--access-log', args.logFile, '--admin', admin, '--grace', '0s'];
      return [process.execPath, cli, 'run', '-f', folder, ...flags];
    },
  };
}

/** One HTTPServer, as a user would write it. As with the other gateways, all hosts share one upstream. */
function server(name: string, host: string, { port, task }: PeerArgs): string {
  return `apiVersion: easegress.megaease.com/v1alpha1
kind: HTTPServer
metadata: { name: ${name} }
spec:
  address: 127.0.0.1
  port: ${port}
  keepAliveTimeout: 60s
${tls(task)}  rules:
  - ${host === '' ? '' : `host: ${host}\n    `}paths:
    - pathPrefix: /
      backend: origin
`;
}

function tls({ certificate }: Task): string {
  if (certificate === null) return '';
  const base64 = (file: string): string => readFileSync(file).toString('base64');
  return `  https: true
  certBase64: ${base64(certificate.certificate)}
  keyBase64: ${base64(certificate.key)}
`;
}

function pipeline({ upstreamPort, task }: PeerArgs): string {
  return `apiVersion: easegress.megaease.com/v1alpha1
kind: Pipeline
metadata: { name: origin }
spec:
  filters:
  - name: proxy
    kind: Proxy${task.gzip === undefined ? '' : `\n    compression: { levels: { gzip: ${task.gzip} } }`}
${task.large ? '    serverMaxBodySize: -1\n' : ''}    pools:
    - servers: [{ url: "${task.grpc ? 'h2c' : 'http'}://127.0.0.1:${upstreamPort}" }]
${task.cached === true ? '      memoryCache: { expiration: 1h }\n' : ''}`;
}

function fileServer(root: string): string {
  return `apiVersion: easegress.megaease.com/v1alpha1
kind: Pipeline
metadata: { name: origin }
spec:
  filters: [{ name: files, kind: FileServer, root: ${JSON.stringify(root)} }]
`;
}
