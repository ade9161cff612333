// The files of `easegress new filter NAME`: a filter in TypeScript.

import { jsonText, manifestAndTest } from './project.ts';

export function filterFiles(name: string): Readonly<Record<string, string>> {
  const packageJson = {
    name,
    private: true,
    type: 'module',
    scripts: { start: `easegress run -f ${name}.yaml`, test: 'node --test' },
  };
  const compilerOptions = {
    module: 'nodenext',
    target: 'es2024',
    strict: true,
    noEmit: true,
    erasableSyntaxOnly: true,
  };
  return {
    [`${name}.ts`]: moduleText,
    ...manifestAndTest(name, filterFields),
    'package.json': jsonText(packageJson),
    'tsconfig.json': jsonText({ compilerOptions, include: ['*.ts'] }),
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

const filterFields = `\
      kind: Custom
      module: NAME.ts
      spec:
        greeting: Good morning
`;
