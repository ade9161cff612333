import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { type Answer, get } from '#test/support/answers.ts';
import { nginxIngress, type NginxWorld, seenBy, startNginxWorld } from '#test/support/nginx-world.ts';
import { snippetCases } from '#test/support/snippet-cases.ts';

const shared = `if ($http_user_agent ~* bot) { return 403; } location ~ /secret { deny all; }
  location /b/taken { return 200 taken; } location /b/diverted { proxy_pass http://app; } add_header T-A 1;`;
const guardedPath = { 'allowlist-source-range': '10.0.0.0/8' };

let gateway: NginxWorld;

beforeAll(async () => {
  const cases = Object.entries(snippetCases).map(([name, { server = '', location = '', path = '/' }]) =>
    nginxIngress(name, { 'server-snippet': server, 'configuration-snippet': location }, { paths: { [path]: 'app' } }),
  );
  const others = [
    nginxIngress('a', { 'server-snippet': shared }, { host: 'shared', paths: { '/a': 'app' } }),
    nginxIngress('b', {}, { host: 'shared', paths: { '/b': 'other' } }),
    nginxIngress('open', { 'configuration-snippet': 'rewrite ^/old(.*) $1 last;' }),
    nginxIngress('admin', guardedPath, { host: 'open', paths: { '/admin': 'app' } }),
    nginxIngress('unknown', { 'configuration-snippet': 'secure_link $arg_key;' }),
    nginxIngress('break', {
      ...guardedPath,
      'configuration-snippet': 'allow all; break;',
      'server-snippet': 'break; location /public { proxy_pass http://other; }',
    }),
    nginxIngress('switch', { 'configuration-snippet': 'if ($arg_w) { set $proxy_upstream_name default-other-80; }' }),
    nginxIngress(
      'target',
      { 'rewrite-target': '/$1', 'configuration-snippet': 'rewrite ^/a/keep /kept break;' },
      { paths: { '~/a/(.*)': 'app' } },
    ),
    nginxIngress('cache', {
      'configuration-snippet': 'proxy_cache zone; proxy_cache_valid 200 1h; proxy_cache_key $uri$http_team;',
    }),
  ];
  const config = {
    'server-snippet': 'location /.git { deny all; }',
    'location-snippet': 'more_set_headers "Site: 1";',
  };
  gateway = await startNginxWorld([...cases, ...others], {
    'nginx-snippets': 'true',
    'nginx-config': JSON.stringify(config),
  });
});

afterAll(() => gateway[Symbol.asyncDispose]());

async function outcome(host: string, request: string): Promise<string> {
  const [line = '', ...fields] = request.split('|');
  const [target = '', method = 'GET'] = line.split(' ').toReversed();
  return summary(await gateway.world.ask(gateway.http, get(target, host, ...fields).replace('GET', method)));
}

function summary(answer: Answer): string {
  const { status, headers, body } = answer;
  const seen = body.includes('"server":') ? seenBy(answer) : null;
  const start =
    seen === null ? [status, ...(headers.get('location') ?? (status === 200 ? [body] : []))] : [seen.server, seen.url];
  return [...start, ...marked('>', Object.entries(seen?.headers ?? {})), ...marked('<', [...headers])].join(' ');
}

function marked(sign: string, headers: [string, unknown][]): string[] {
  return headers
    .flatMap(([name, value]) => (name.startsWith('t-') ? [`${sign}${name.slice(2)}=${String(value)}`] : []))
    .toSorted();
}

describe('snippets', () => {
  it.each(Object.entries(snippetCases))('answer as nginx does: %s', async (host, { requests }) => {
    const found = await Promise.all(
      Object.keys(requests).map(async (request) => [request, await outcome(host, request)]),
    );
    expect(Object.fromEntries(found)).toEqual(requests);
  });

  it.each([
    ['apply to their own Ingress', 'shared', '/a', 'app /a <a=1'],
    ['refuse by location on other Ingresses of the host', 'shared', '/b/secret', '403'],
    ['refuse by condition on other Ingresses of the host', 'shared', '/b|User-Agent: Bot', '403'],
    ['do not answer for another Ingress', 'shared', '/b/taken', 'other /b/taken'],
    ['do not divert requests of another Ingress', 'shared', '/b/diverted', 'other /b/diverted'],
    ['rewrite within their route', 'open', '/old/a', 'app /a'],
    ['do not rewrite past the protection of another Ingress', 'open', '/old/admin/a', '404'],
    ['close the paths for an unknown directive', 'unknown', '/', '503'],
    ['do not skip address rules with break', 'break', '/', '403'],
    ['have locations to which annotations do not apply', 'break', '/public', 'other /public'],
    ['choose another Service', 'switch', '/?w=1', 'other /?w=1'],
    ['keep the Service otherwise', 'switch', '/', 'app /'],
    ['are followed by rewrite-target', 'target', '/a/b', 'app /b'],
    ['skip rewrite-target with break', 'target', '/a/keep', 'app /kept'],
    ['of the ConfigMap apply to all Ingresses', 'switch', '/.git/config', '403'],
  ])('%s', async (_, host, request, expected) => {
    expect(await outcome(host, request)).toBe(expected);
  });

  it('add the location-snippet of the ConfigMap', async () => {
    expect((await gateway.ask('shared', '/b')).headers.get('site')).toEqual(['1']);
  });

  it('cache by their key', async () => {
    await outcome('cache', '/|Team: a|T-N: 1');
    expect(await outcome('cache', '/|Team: a|T-N: 2')).toBe('app / >n=1');
    expect(await outcome('cache', '/|Team: b|T-N: 3')).toBe('app / >n=3');
  });
});
