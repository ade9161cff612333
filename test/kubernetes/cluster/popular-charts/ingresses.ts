// Ingresses with the annotations and paths that the charts render when they are configured for ingress-nginx. Versions:
// harbor 1.4.0-dev, gitlab 8.3.0, keycloakx 7.1.11, grafana 9.2.10, argo-cd 10.1.1, kube-prometheus-stack 77.11.1 and
// nextcloud 9.2.4. Services are named after the ports of the stand-in.

import { nginxIngress } from '#test/support/gateway/nginx-world.ts';

export const challenge = '/.well-known/acme-challenge/Zm9v-YmFy_1';
export const challenged = ['prometheus', 'grafana', 'nextcloud', 'keycloak', 'argocd'];

const secured: typeof nginxIngress = (name, keys, more) => {
  const host = more?.host ?? `${name}.test`;
  return nginxIngress(name, keys, {
    ...more,
    host,
    spec: { tls: [{ hosts: [host], secretName: 'tls' }], ...more?.spec },
  });
};

const ofGitLab = {
  spec: { ingressClassName: 'gitlab-nginx' },
  annotations: { 'kubernetes.io/ingress.provider': 'nginx' },
};
const paths = { '/': 'main' };

const nextcloudSnippet = `
server_tokens off;
proxy_hide_header X-Powered-By;
${['webfinger', 'nodeinfo'].map((name) => `rewrite ^/.well-known/${name} /index.php/.well-known/${name} last;`).join('\n')}
rewrite ^/.well-known/host-meta /public.php?service=host-meta last;
rewrite ^/.well-known/host-meta.json /public.php?service=host-meta-json;
${['carddav', 'caldav'].map((name) => `location = /.well-known/${name} { return 301 $scheme://$host/remote.php/dav; }`).join('\n')}
location = /robots.txt { allow all; log_not_found off; access_log off; }
location ~ ^/(?:build|tests|config|lib|3rdparty|templates|data)/ { deny all; }
location ~ ^/(?:autotest|occ|issue|indie|db_|console) { deny all; }`;

export const ingresses = [
  secured(
    'harbor',
    { 'proxy-body-size': '0', 'ssl-redirect': 'true' },
    {
      annotations: { 'ingress.kubernetes.io/proxy-body-size': '0', 'ingress.kubernetes.io/ssl-redirect': 'true' },
      paths: { '/api/': 'main', '/service/': 'main', '/v2/': 'main', '/c/': 'main', '/': 'second' },
    },
  ),
  secured(
    'gitlab',
    {
      'proxy-body-size': '512m',
      'proxy-read-timeout': '600',
      'proxy-connect-timeout': '15',
      'service-upstream': 'true',
    },
    { ...ofGitLab, paths },
  ),
  secured(
    'registry',
    { 'proxy-body-size': '0', 'proxy-read-timeout': '900', 'proxy-request-buffering': 'off', 'proxy-buffering': 'off' },
    { ...ofGitLab, paths },
  ),
  secured(
    'kas',
    { 'proxy-buffering': 'off', 'custom-http-errors': '' },
    { ...ofGitLab, paths: { '/k8s-proxy/': 'second', '/': 'main' } },
  ),
  secured(
    'keycloak',
    {
      affinity: 'cookie',
      'proxy-buffer-size': '128k',
      'server-snippet': 'location ~* /auth/realms/[^/]+/metrics { return 403; }',
    },
    { paths: { '/auth/': 'main' } },
  ),
  secured(
    'keycloak-console',
    { 'whitelist-source-range': '192.0.2.0/24' },
    { host: 'keycloak.test', paths: { '/auth/admin': 'main' } },
  ),
  secured(
    'grafana',
    { 'rewrite-target': '/$1', 'use-regex': 'true' },
    {
      annotations: { 'kubernetes.io/ingress.class': 'nginx' },
      spec: { ingressClassName: undefined },
      paths: { '/grafana/?(.*)': 'main' },
    },
  ),
  secured('argocd', { 'force-ssl-redirect': 'true', 'backend-protocol': 'HTTP' }, { paths }),
  secured('grpc.argocd', { 'backend-protocol': 'GRPC' }, { paths: { '/': 'grpc' } }),
  secured('argocd-https', { 'backend-protocol': 'HTTPS' }, { paths: { '/': 'tls' } }),
  secured('argocd-passthrough', { 'force-ssl-redirect': 'true', 'ssl-passthrough': 'true' }, { paths: { '/': 'tls' } }),
  secured(
    'prometheus',
    { 'auth-type': 'basic', 'auth-secret': 'basic-auth', 'auth-realm': 'Authentication Required' },
    { paths: { '~/': 'main' } },
  ),
  secured(
    'nextcloud',
    {
      affinity: 'cookie',
      'enable-cors': 'true',
      'cors-allow-headers': 'X-Forwarded-For',
      'proxy-body-size': '4G',
      'server-snippet': nextcloudSnippet,
    },
    { paths },
  ),
];

/** cert-manager creates these at run time. The path is Exact since version 1.18, and was ImplementationSpecific before. */
export const solvers = challenged.map((name) =>
  nginxIngress(
    `cm-acme-http-solver-${name}`,
    { 'whitelist-source-range': '0.0.0.0/0,::/0' },
    { host: `${name}.test`, paths: { [`=${challenge}`]: 'second', [`~${challenge}-old`]: 'second' } },
  ),
);
