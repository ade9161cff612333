// The files of `easegress new wasm NAME`: a WebAssembly filter in AssemblyScript.

import { filterManifest, jsonText } from './project.ts';
import { bindingsText } from './wasm-bindings.ts';

/** The version that the tests build this project with. */
export const assemblyScriptVersion = '0.28.21';

export function wasmFiles(name: string): Readonly<Record<string, string>> {
  const packageJson = {
    name,
    private: true,
    type: 'module',
    scripts: {
      build: `asc assembly/index.ts --optimize --outFile ${name}.wasm`,
      start: `npm run build && easegress run -f ${name}.yaml`,
      test: 'npm run build && node --test',
    },
    devDependencies: { assemblyscript: `^${assemblyScriptVersion}` },
  };
  const tsconfig = { extends: 'assemblyscript/std/assembly.json', include: ['*.ts'] };
  return {
    'assembly/index.ts': moduleText,
    'assembly/easegress.ts': bindingsText,
    'assembly/tsconfig.json': jsonText(tsconfig),
    [`${name}.yaml`]: filterManifest(name, filterFields),
    [`${name}.test.js`]: testText.replaceAll('NAME', name),
    'package.json': jsonText(packageJson),
    '.gitignore': 'node_modules/\n*.wasm\n',
  };
}

const bindings = "'./easegress'";

const moduleText = `// While \`npm start\` runs, \`npm run build\` replaces the module for the next request.

import { parameter, request, response } from ${bindings};
export { wasm_alloc, wasm_free, wasm_init } from ${bindings};

/** 0 continues with the next filter. 1 to 9 are the results wasmResult1 to wasmResult9, which end the flow or jump. */
export function wasm_run(): i32 {
  const name = request.header('X-Name');
  response.setHeader('Content-Type', 'text/plain; charset=utf-8');
  response.setText(parameter('greeting', 'Hello') + ' ' + (name == '' ? 'world' : name));
  return 0;
}
`;

const filterFields = `\
      kind: WasmHost
      # In a cluster, run \`kubectl create configmap NAME --from-file=NAME.wasm\` and write
      #   code: { valueFrom: { configMapKeyRef: { name: NAME, key: NAME.wasm } } }
      code: NAME.wasm
      parameters:
        greeting: Good morning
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
