import { expect, it } from 'vitest';
import { readableAnnotations, readIngressAnnotations } from '#operator/dialects/ingress/resources/annotations.ts';
import { explain } from '#proxy/runtime/explain/explain.ts';
import { manifest } from '#test/support/fixtures/manifests.ts';
import { nginxIngress } from '#test/support/gateway/nginx-world.ts';
import { runCommand } from '#test/support/gateway/run-command.ts';
import { explainCommand } from './explain/explain.ts';
import { migrateCommand } from './migrate/migrate.ts';
import { validate } from './validate.ts';

const passing = `
kind: Ingress
metadata: { name: a, annotations: { nginx.ingress.kubernetes.io/ssl-passthrough: 'true' } }
spec:
  ingressClassName: nginx
  rules:
    - host: a.test
      http: { paths: [{ path: /, pathType: Prefix, backend: { service: { name: app, port: { number: 443 } } } }] }
---
kind: Service
metadata: { name: app }
spec: { ports: [{ port: 443 }] }
`;
const endpoints = `---
kind: EndpointSlice
metadata: { name: app, labels: { kubernetes.io/service-name: app } }
addressType: IPv4
ports: [{ port: 8443 }]
endpoints: [{ addresses: [10.0.0.7] }]
`;
const explained = (url: string, objects: string) =>
  runCommand((argv, terminal) => explainCommand(argv, terminal, explain), [url, '--nginx-class', '-f', '-'], objects);

it('explains TLS passthrough instead of a pipeline and a certificate', async () => {
  const { code, out } = await explained('https://a.test/b', passing + endpoints);
  expect([code, out]).toEqual([0, expect.stringMatching(/answer +TLS passthrough.*10\.0\.0\.7:8443/)]);
  expect(out).not.toMatch(/^ {2}(pipeline|TLS) /m);
  expect((await explained('http://a.test/b', passing + endpoints)).out).not.toContain('TLS passthrough');
  expect((await explained('https://a.test/b', passing)).code).toBe(1);
});

it('names the flag that serves the class nginx', async () => {
  expect((await runCommand(validate, ['-f', '-'], passing)).out).toContain('`--nginx-class`');
});

it('reports a finding about a whole Ingress once, without an empty path', async () => {
  const twins = manifest(...['1m', '2m', '3m'].map((size) => nginxIngress('a', { 'proxy-body-size': size })));
  const { out } = await runCommand(migrateCommand, ['nginx', '-f', '-'], twins);
  expect(out.match(/^.*also exists/gm)).toEqual(['    the object also exists']);
});

it.each([
  ['false', {}, ['ForeignAnnotation']],
  ['true', {}, []],
  ['false', { 'easegress.ingress.kubernetes.io/ignore': 'kubernetes.io/ingress.allow-http' }, []],
  ['false', { 'easegress.ingress.kubernetes.io/ignore-foreign': 'true' }, []],
])('reads allow-http: %s with %j', (value, others, codes) => {
  const read = readIngressAnnotations(readableAnnotations({ 'kubernetes.io/ingress.allow-http': value, ...others }));
  expect([read.closed, read.findings.map(({ code }) => code)]).toEqual([false, codes]);
});
