// Django on gunicorn and a Spring application behave behind the class `nginx` as they do behind real nginx.

import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { type Gateways, startGateways } from '#test/conformance/nginx/gateways.ts';
import { temporaryFolder } from '#test/conformance/tool.ts';
import { ask, get, KeptConnection } from '#test/support/clients/answers.ts';
import { reservePort } from '#test/support/ports.ts';
import { Program } from '#test/support/program.ts';

const running = new AsyncDisposableStack();
let gateways: Gateways;

function install(script: string, ...argv: string[]): string {
  const file = join(import.meta.dirname, '../../../hack/install/test-servers', script);
  return execFileSync('bash', [file, ...argv], { encoding: 'utf8' }).trim();
}

async function untilServing(program: Program, port: number): Promise<void> {
  while ((await ask(port, get('/self')).catch(() => null))?.status !== 200) {
    await program.check();
    await sleep(500);
  }
}

beforeAll(async () => {
  const logs = running.use(temporaryFolder()).path;
  const services = { django: await reservePort(), spring: await reservePort() };
  // gunicorn's default is one worker, which serves one request at a time.
  const gunicorn = [
    `PYTHONPATH=${install('django.sh')}:${import.meta.dirname}/applications`,
    'python3',
    '-B',
    '-m',
    'gunicorn',
  ];
  const django = new Program(
    'django',
    'env',
    [...gunicorn, `--bind=127.0.0.1:${services.django}`, 'site_of_django'],
    logs,
  );
  running.use(django);
  const java = [
    '-XX:TieredStopAtLevel=1',
    '-XX:+UseSerialGC',
    '-cp',
    install('spring.sh', 'web'),
    'example.WebApplication',
  ];
  // An absolute redirect shows which public URL the application has learnt.
  const settings = ['forward-headers-strategy=framework', 'tomcat.use-relative-redirects=false'];
  const server = ['address=127.0.0.1', `port=${services.spring}`, ...settings];
  const spring = running.use(new Program('spring', 'java', [...java, ...server.map((one) => `--server.${one}`)], logs));
  await Promise.all([untilServing(django, services.django), untilServing(spring, services.spring)]);
  const sites = Object.keys(services).map((host) => ({
    host,
    ingresses: [{ keys: { 'proxy-body-size': '8m' }, paths: { '/': host } }],
    requests: [],
  }));
  gateways = running.use(await startGateways(sites, { services, usesForwardedHeaders: true }));
}, 900_000);

afterAll(() => running.disposeAsync());

/** What a load balancer sends that ends TLS for `shop.example`. */
const balancer = [
  'X-Forwarded-For: 192.0.2.7',
  'X-Forwarded-Proto: https',
  'X-Forwarded-Host: shop.example',
  'X-Forwarded-Port: 443',
];

const put = (host: string, framing: string): string => `PUT /file HTTP/1.1\r\nHost: ${host}\r\n${framing}\r\n\r\n`;

describe.each([
  ['nginx', 'theirs'],
  ['the gateway', 'ours'],
] as const)('behind %s', (_, side) => {
  describe.each(['django', 'spring'])('%s', (host) => {
    it.each([100, 3_000_000])('gets all of %i bytes that are sent in chunks, and their length', async (bytes) => {
      const chunks = `${bytes.toString(16)}\r\n${'x'.repeat(bytes)}\r\n0\r\n\r\n`;
      const { body } = await ask(gateways[side].http, put(host, 'Transfer-Encoding: chunked') + chunks);
      expect(body).toBe(`${bytes} ${bytes}`);
    });

    it('knows its public URL and the client behind a load balancer that ends TLS', async () => {
      const { body } = await ask(gateways[side].http, get('/self', host, ...balancer));
      expect(body).toBe('https://shop.example/self 192.0.2.7 true');
    });

    it('redirects to its public URL', async () => {
      const { headers } = await ask(gateways[side].http, get('/account', host, ...balancer));
      expect(headers.get('location')).toEqual(['https://shop.example/login']);
    });
  });

  it("gunicorn's only worker serves others during a slow upload", async () => {
    await using upload = new KeptConnection(gateways[side].http);
    upload.raw.send(`${put('django', 'Expect: 100-continue\r\nContent-Length: 400000')}${'x'.repeat(200_000)}`);
    await upload.raw.untilReceived('100 Continue');
    expect((await ask(gateways[side].http, get('/self', 'django'))).status).toBe(200);
    expect((await upload.ask('x'.repeat(200_000))).body).toBe('400000 400000');
  });
});
