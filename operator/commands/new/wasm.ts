// The files of `easegress new wasm NAME`: a WebAssembly filter in AssemblyScript.

import { jsonText, manifestAndTest } from './project.ts';
import { bindingsText } from './wasm-bindings.ts';

/** The version that the tests build this project with. */
export const assemblyScriptVersion = '0.28.20';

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
    ...manifestAndTest(name, filterFields),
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
