// Every example of docs/tasks gives the response that its page shows, from the setup page alone.
// Isolated: the runner replaces the trusted CAs and DNS of this process.

import { load } from 'js-yaml';
import { afterAll, describe, expect, it } from 'vitest';
import { listOf, mappingOf, memberOf } from '#proxy/common/primitives/mapping.ts';
import { GatewayProcess } from '#test/support/gateway/gateway-process.ts';
import { outputPattern, readTaskPage, type TaskExample, taskExamples } from '#test/support/manual/task-pages.ts';
import { needsCluster, needsOwnAddress, type RunningExample, TaskRunner } from '#test/support/manual/task-runner.ts';

const examples = taskExamples();
const runner = await TaskRunner.start();
afterAll(() => runner[Symbol.asyncDispose]());

/** The only warning that an example may cause. Its page announces it. */
const announced: Record<string, string[]> = {
  'https-backend.md: Accept a self-signed certificate (insecure skip verify) (route)': ['TlsNotVerified'],
};

const cases = examples.flatMap((example) => [
  ...(needsCluster(example) ? [] : [[example.title, 'from a folder', example] as const]),
  ...(needsOwnAddress(example) ? [] : [[example.title, 'as in a cluster', example] as const]),
]);

it.each(cases)('%s, %s', async (title, place, example) => {
  await using running = await runner.serve(example, { asInCluster: place === 'as in a cluster' });
  expect(errorsAndWarnings(running)).toMatchObject((announced[title] ?? []).map((code) => ({ code })));
  for (const request of example.requests) {
    const send = () => running.shell(request.script);
    // Logs are written after the response. Other requests must succeed at the first attempt.
    if (request.script.startsWith('kubectl')) await expect.poll(send).toMatch(outputPattern(request));
    else expect(await send()).toMatch(outputPattern(request));
  }
});

function errorsAndWarnings({ world }: RunningExample) {
  const ofObjects = [...world.control.statuses.all.values()].flatMap(({ diagnostics }) => diagnostics);
  return [...world.fileFindings('example.yaml'), ...ofObjects].filter(({ severity }) => severity !== 'info');
}

it('serves the example of the setup page with `easegress run` and the flags of that page', async () => {
  const example = exampleUnder('Check the setup', 'route');
  const files = { 'example.yaml': await runner.manifestFile(example) };
  await using _ = await GatewayProcess.start(files, runner.gatewayFlags);
  for (const request of example.requests)
    await expect.poll(async () => (await runner.bash(request.script)).output).toMatch(outputPattern(request));
});

// A page can only show what its reader's curl gets within seconds. These cases edit an example to reach its other side.
describe.each([
  ['Allow only some IP', '192.0.2.0/24', '127.0.0.0/8', '/', /^HTTP.* 200/],
  ['Restrict one path', '192.0.2.0/24', '127.0.0.0/8', '/admin', /^HTTP.* 200/],
  ['Block some IP', '127.0.0.1', '192.0.2.1', '/', /^HTTP.* 200/],
  ['Skip the password', '192.0.2.0/24', '127.0.0.0/8', '/ -H X-AUTH-USER:forged', /^HTTP.* 200(?![^]*forged)/],
  ['Turn on maintenance mode', '192.0.2.0/24', '127.0.0.0/8', '/', /^HTTP.* 200/],
  ['Turn on maintenance mode', /"when":.*?}],/g, '', '/', /^HTTP.* 503/],
  [
    "Verify the backend's certificate",
    /(?<=(?:ssl-name|"hostname)":")app\.example\.com/g,
    'a.test',
    '/',
    /^HTTP.* 502/,
  ],
  ['Increase the request timeout', '"5m"', '"100ms"', '/?wait=30', /^HTTP.* 504/],
  ['Stream server-sent events', '"1h"', '"100ms"', '/events', /curl: \((18|56)\)/],
  [
    'Add or remove a trailing slash',
    /"match":.*?"\$1\/\$2"/g,
    slashRemoval(),
    '/docs/?a=1',
    /^Location: \/docs\?a=1$/m,
  ],
  ['Forward to an external URL', '', '', '/orders', /^Encrypted: true\n.*\nHost: partner\.example\.com:/m],
  ['Use a Service of type ExternalName', '', '', '/', /^Encrypted: true\n.*\nHost: partner\.example\.com$/m],
] as const)('"%s", with %s replaced by %s', (...row) => {
  const [heading, from, to, target, expected] = row;
  it.each(['ingress', 'route'])('for the %s', async (kind) => {
    const example = exampleUnder(heading, kind);
    const manifests = JSON.parse(JSON.stringify(example.manifests).replaceAll(from, () => to));
    await using running = await runner.serve({ ...example, manifests });
    expect(await running.shell(`curl -i http://app.example.com${target}`)).toMatch(expected);
  });
});

const protecting = [
  'Allow only some IP',
  'Restrict one path',
  'Block some IP',
  'Protect a site with basic',
  'Protect only one path',
  'Exclude a path from auth',
  'Skip the password',
];

// The pages suggest these edits in a sentence. The page must have the new text, and the edited example must give `statuses`.
describe.each([
  ['Allow only some IP', 'ingress', 'allowlist-source-range', 'whitelist-source-range', [403]],
  ['Validate a JWT', 'both', '"jwt":{', 'scopes: [write]', [401, 403]],
  ['Validate a JWT', 'both', '"jwt":{', 'claims: { role: { values: [admin] } }', [401, 401]],
  ['Rate limit by IP', 'both', '"policies":[{', 'maxConcurrent: 20', 'as shown'],
  ['Rate limit by IP', 'both', '"policies":[{', 'scope: fleet', 'as shown'],
  ['Rate limit by IP', 'both', '"kind":"RateLimiter",', 'mode: log', [200]],
] as const)('"%s" (%s), at %s with `%s`', (...row) => {
  const [heading, kinds, place, text, statuses] = row;
  it.each(kinds === 'both' ? ['ingress', 'route'] : [kinds])('for the %s', async (kind) => {
    const example = exampleUnder(heading, kind);
    expect(readTaskPage(example.page)).toContain(`\`${text}\``);
    const edit = text.includes(':') ? `${place}${JSON.stringify(load(text)).slice(1, -1)},` : text;
    const edited = withText(example, place, edit);
    if (statuses === 'as shown') return await expectResponses(edited);
    await using running = await runner.serve(edited);
    const output = await running.shell(example.requests.map(({ script }) => script).join('\n'));
    expect(Array.from(output.matchAll(/^HTTP\S+ (\d{3})/gm), ([, status]) => Number(status))).toEqual(statuses);
  });
});

it.each(protecting)('"%s" gives the same responses in the class nginx', async (heading) => {
  const example = withText(exampleUnder(heading, 'ingress'), 'ClassName":"easegress"', 'ClassName":"nginx"');
  await expectResponses(example, { 'nginx-class': 'nginx' });
});

it.each(['ingress', 'route'])('other spellings of a protected path get no response from the %s', async (kind) => {
  await using running = await runner.serve(exampleUnder('Protect only one path', kind));
  for (const target of ['/admin/', '//admin', '/%61dmin', '/a/../admin', '/admin%2Fusers', '/admin;a'])
    expect(await running.shell(`curl -i --path-as-is 'http://app.example.com${target}'`)).toMatch(/^HTTP\S+ (?!200)/);
});

// The last paragraph of these pages says to put the same filter before the Proxy of an HTTPServer's Pipeline.
it.each([
  'Protect a site with basic',
  'Deny access to a path',
  'Block bots',
  'Return a fixed response',
  'Validate a JWT',
  'Require an API key',
  'Turn on maintenance mode',
  'Rate limit by IP',
])('the Pipeline of "%s" gives the same responses with an HTTPServer', async (heading) => {
  const example = exampleUnder(heading, 'route');
  const proxy = { name: 'proxy', kind: 'Proxy', pools: [{ service: { name: 'app', port: 80 } }] };
  const manifests = example.manifests.flatMap((one) => {
    if (one.kind !== 'Pipeline') return one.kind === 'HTTPRoute' ? [] : [one];
    const rules = [{ host: 'app.example.com', paths: [{ pathPrefix: '/', backend: one.metadata.name }] }];
    const filters = [...listOf(mappingOf(memberOf(one, 'spec'))['filters']), proxy];
    return [
      { ...one, spec: { filters } },
      { ...one, kind: 'HTTPServer', spec: { port: 80, rules } },
    ];
  });
  await expectResponses({ ...example, manifests });
});

async function expectResponses(example: TaskExample, operatorFlags = {}): Promise<void> {
  await using running = await runner.serve(example, { operatorFlags });
  for (const request of example.requests) expect(await running.shell(request.script)).toMatch(outputPattern(request));
}

/** `from` and `to` are parts of the manifests as JSON. */
function withText(example: TaskExample, from: string, to: string): TaskExample {
  const text = JSON.stringify(example.manifests);
  expect(text).toContain(from);
  return { ...example, manifests: JSON.parse(text.replaceAll(from, () => to)) };
}

function exampleUnder(heading: string, kind: string): TaskExample {
  const example = examples.find((each) => each.heading.startsWith(heading) && each.kind === kind);
  if (example === undefined) throw new Error(`no task has the heading "${heading}"`);
  return example;
}

/** The fields that redirect-urls.md gives in a sentence, as members of a JSON object. */
function slashRemoval(): string {
  const [, match, replacement] =
    /`match: '(.*?)'` and `replacement: (.*?)`/.exec(readTaskPage('redirect-urls.md')) ?? [];
  return JSON.stringify({ match, replacement }).slice(1, -1);
}
