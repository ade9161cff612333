// What the projects of `easegress new` have in common: a manifest that serves the filter, and a test that sends it a
// request through a real gateway. In all texts, `NAME` stands for the name of the project.

/** `fields` are the filter's lines in the manifest, after its name. */
export function manifestAndTest(name: string, fields: string): Readonly<Record<string, string>> {
  return {
    [`${name}.yaml`]: (manifestText + fields).replaceAll('NAME', name),
    [`${name}.test.js`]: testText.replaceAll('NAME', name),
  };
}

export function jsonText(value: object): string {
  return `${JSON.stringify(value, null, 2)}\n`;
}

const manifestText = `apiVersion: easegress.megaease.com/v1alpha1
kind: HTTPServer
metadata:
  name: NAME
spec:
  port: 8080
  rules:
    - paths:
        - pathPrefix: /
          backend: NAME
---
apiVersion: easegress.megaease.com/v1alpha1
kind: Pipeline
metadata:
  name: NAME
spec:
  filters:
    - name: NAME
`;

const testText = `// Sends requests to a gateway with the filter.

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createServer } from 'node:net';
import { after, before, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';

let gateway;
let url;

before(async () => {
  const port = await freePort();
  url = \`http://127.0.0.1:\${port}/\`;
  const flags = ['--port-offset', port - 8080, '--threads', 0, '--grace', '0s', '--log-level', 'warn'];
  const pages = ['--admin', '127.0.0.1:0', '--debug-port', 0];
  gateway = spawn('easegress', ['run', '-f', 'NAME.yaml', ...[...flags, ...pages].map(String)], {
    cwd: import.meta.dirname,
    stdio: ['ignore', 'ignore', 'inherit'],
  });
  const failed = once(gateway, 'exit').then(() => assert.fail('the gateway has ended'));
  await Promise.race([listening(), failed]);
});

after(() => gateway?.kill());

test('greets whoever asks', async () => {
  const response = await fetch(url, { headers: { 'X-Name': 'Ada' } });
  assert.equal(await response.text(), 'Good morning Ada');
});

async function freePort() {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address();
  server.close();
  await once(server, 'close');
  return port;
}

async function listening() {
  for (;;) {
    try {
      return await fetch(url);
    } catch {
      await sleep(50);
    }
  }
}
`;
