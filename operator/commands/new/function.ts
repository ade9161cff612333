// The files of `easegress new function NAME`: an inline function in TypeScript.

import { testImports, typeScriptFiles } from './typescript-project.ts';

export async function functionFiles(name: string): Promise<Readonly<Record<string, string>>> {
  return {
    'app.ts': moduleText.replace('NAME', name),
    'app.test.ts': testImports('callFunction', 'app', 'app.ts') + testText,
    [`${name}.yaml`]: manifestText.replace('NAME', name),
    ...(await typeScriptFiles(name)),
  };
}

const moduleText = `// \`npm start\` serves this at http://127.0.0.1:8080/fn/default/NAME, and reloads it when you save.

import type { Context } from 'easegress/function';

export default async (request: Request, context: Context): Promise<Response> => {
  const name = new URL(request.url).searchParams.get('name') ?? 'world';
  return new Response(\`\${context.env.GREETING} \${name}\`);
};
`;

const testText = `
test('greets whoever asks', async () => {
  const response = await callFunction(app, '/?name=Ada', { env: { GREETING: 'Hello' } });
  assert.equal(await response.text(), 'Hello Ada');
});
`;

const manifestText = `apiVersion: easegress.megaease.com/v1alpha1
kind: FunctionSpec
metadata:
  name: NAME
spec:
  runtime: inline
  source:
    file: app.ts
  env:
    - name: GREETING
      value: Good morning
`;
