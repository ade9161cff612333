// The files of `easegress new filter NAME`: a filter in TypeScript.

import { filterManifest } from './project.ts';
import { testImports, typeScriptFiles } from './typescript-project.ts';

export async function filterFiles(name: string): Promise<Readonly<Record<string, string>>> {
  return {
    [`${name}.ts`]: moduleText,
    [`${name}.test.ts`]: testImports('runFilter', 'filter', `${name}.ts`) + testText,
    [`${name}.yaml`]: filterManifest(name, filterFields),
    ...(await typeScriptFiles(name)),
  };
}

const moduleText = `// While \`npm start\` runs, a saved change is used for the next request.

import { defineFilter } from 'easegress/filter';

export default defineFilter({
  spec: { greeting: { type: 'string', default: 'Hello' } },
  create: ({ greeting }) => ({
    handle(ctx) {
      const name = ctx.request.headers.get('X-Name') ?? 'world';
      return ctx.respond({ body: \`\${greeting} \${name}\` });
    },
  }),
});
`;

const testText = `
test('greets whoever asks', async () => {
  const { result, response } = await runFilter(filter, '/', { headers: { 'X-Name': 'Ada' }, spec: { greeting: 'Hi' } });
  assert.equal(result, 'responded');
  assert.equal(await response.text(), 'Hi Ada');
});
`;

const filterFields = `\
      kind: Custom
      module: NAME.ts
      spec:
        greeting: Good morning
`;
