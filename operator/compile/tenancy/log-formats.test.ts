import { expect, it } from 'vitest';
import { formatText } from '#test/support/log-lines.ts';
import { rawObject } from '#test/support/objects.ts';
import { requestTo } from '#test/support/traffic.ts';
import { createCompiler } from '../compile.ts';
import { ingressOfFiles } from '../ingress/options.ts';
import type { Tenancy } from './options.ts';

const format = '{"agent":"{{Path}}"}';
const paths = [{ pathPrefix: '/', backend: 'p', accessLogFormat: format }];
const server = { port: 8080, accessLogFormat: format, rules: [{ host: 'a.test', paths }] };
const backend = { service: { name: 's', port: { number: 80 } } };
const ingress = {
  ingressClassName: 'easegress',
  rules: [{ host: 'b.test', http: { paths: [{ path: '/', pathType: 'Prefix', backend }] } }],
};
const annotations = { 'easegress.ingress.kubernetes.io/access-log-format': format };

/** One line for each format in the units. */
function lines(tenancy: Tenancy): string[] {
  const compiler = createCompiler({ portMode: 'files', ingress: ingressOfFiles, tenancy });
  const objects = [
    rawObject('HTTPServer', 'web', server, { namespace: 'shop' }),
    rawObject('Ingress', 'web', ingress, { namespace: 'shop', annotations }),
  ];
  compiler.update(objects.map((object) => ({ type: 'upsert', object })));
  const found: string[] = [];
  JSON.stringify(
    Array.from(compiler.units().values(), ({ unit }) => unit.content),
    (_, value: unknown) => {
      if (typeof value === 'string' && value.includes('{{Path}}')) found.push(value);
      return value;
    },
  );
  return found.map((one) => formatText(requestTo('a', { target: '/"' }), one));
}

it("starts the lines of a tenant's formats with its namespace", () => {
  const line = '{"agent":"/\\u0022"}';
  expect(lines('trusted')).toEqual([line, line, line]);
  expect(lines('strict')).toEqual([line, line, line].map((one) => `namespace=shop ${one}`));
});
