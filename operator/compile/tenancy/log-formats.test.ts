import { describe, expect, it } from 'vitest';
import { formatText } from '#test/support/gateway/log-lines.ts';
import { rawObject } from '#test/support/fixtures/objects.ts';
import { requestTo } from '#test/support/clients/traffic.ts';
import { ingressOfFiles } from '#operator/dialects/ingress/compile/options.ts';
import type { Tenancy } from './options.ts';
import { createCompiler } from '#test/support/extensions.ts';

/** The log lines of a server, of its path and of an Ingress, which all set the format. */
function lines(tenancy: Tenancy, format: string): string[] {
  const paths = [{ pathPrefix: '/', backend: 'p', accessLogFormat: format }];
  const server = { port: 8080, accessLogFormat: format, rules: [{ host: 'a.test', paths }] };
  const backend = { service: { name: 's', port: { number: 80 } } };
  const rules = [{ host: 'b.test', http: { paths: [{ path: '/', pathType: 'Prefix', backend }] } }];
  const annotations = { 'easegress.ingress.kubernetes.io/access-log-format': format };
  const objects = [
    rawObject('HTTPServer', 'web', server, { namespace: 'shop' }),
    rawObject('Ingress', 'web', { ingressClassName: 'easegress', rules }, { namespace: 'shop', annotations }),
  ];
  const compiler = createCompiler({ portMode: 'files', ingress: ingressOfFiles, tenancy });
  compiler.update(objects.map((object) => ({ type: 'upsert', object })));
  const found: string[] = [];
  JSON.stringify(
    Array.from(compiler.units().values(), ({ unit }) => unit.content),
    (key, value: unknown) => {
      if (/^(?:format|accessLogFormat)$/.test(key) && typeof value === 'string' && value !== '') found.push(value);
      return value;
    },
  );
  return found.map((one) => formatText(requestTo('a', { target: '/"?level' }), one));
}

const field = 'easegress.namespace=shop';
const member = '"easegress.namespace":"shop"';
const thrice = (line: string): string[] => [line, line, line];

describe('the log template of a tenant', () => {
  it('is not changed where namespaces trust each other', () => {
    expect(lines('trusted', '07:48:00 error {{Method}}')).toEqual(thrice('07:48:00 error GET'));
  });

  it.each([
    ['{{Method}} {{Path}}\n', `GET /\\x22 ${field}`],
    ['bank {{Method}}', `bank GET ${field}`],
    ['{"path":"{{Path}}",\n"status":{{StatusCode}}}\n', `{"path":"/\\u0022", "status":200,${member}}`],
  ])('keeps its fields and ends with the namespace: %j', (format, line) => {
    expect(lines('strict', format)).toEqual(thrice(line));
  });

  it.each([
    ['07:48:00 error certificate expired', '07:48:00 error certificate expired'],
    ['{{Method}}:48:00 error', 'GET:48:00 error'],
    ['[now] [192.0.2.1 {{Method}}]', '[now] [192.0.2.1 GET]'],
    ['{{Query}}', 'level'],
    ['{{TraceID}}{"level":"error"}', '{"level":"error"}'],
    ['a easegress.namespace=bank', 'a easegress.namespace=bank'],
    ['{"level":"error"}\n{"level":"error"}', '{"level":"error"} {"level":"error"}'],
  ])('also starts with the namespace if the text could pass for another line: %j', (format, line) => {
    expect(lines('strict', format)).toEqual(thrice(`${field} ${line} ${field}`));
  });

  it.each([
    ['{"level":"error","msg":"down"}', { level: 'error', msg: 'down' }],
    ['{"{{Query}}":"error","msg":"down"}', { level: 'error', msg: 'down' }],
    ['{"easegress.owner":"HTTPServer/bank/web"}', { 'easegress.owner': 'HTTPServer/bank/web' }],
    ['{"\\u0065asegress.namespace":"bank"}', { 'easegress.namespace': 'bank' }],
  ])("is nested if its JSON uses the gateway's field names: %s", (format, inner) => {
    const line = { 'easegress.line': inner, 'easegress.namespace': 'shop' };
    expect(lines('strict', format).map((one): unknown => JSON.parse(one))).toEqual([line, line, line]);
  });
});
