// `node hack/dev/wasm-samples.ts`: builds the WebAssembly modules of the cookbook. They are committed, so that the samples run without
// a compiler, and a test builds them again to check that they match their sources.

import { readdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { bindingsText } from '#operator/commands/new/wasm-bindings.ts';

interface Compiler {
  main(
    argv: readonly string[],
    options: {
      readonly stderr: { write(text: string): void };
      readonly writeFile: (name: string, contents: Uint8Array) => void;
    },
  ): Promise<{ readonly error: Error | null }>;
}

// The types of the package would redeclare globals such as `console` for the whole project.
const asc = (await import(import.meta.resolve('assemblyscript/asc'))) as Compiler;

export const samplesFolder = path.join(import.meta.dirname, '../../config/samples/cookbook/wasm');
export const bindingsFile = 'easegress.ts';

export function sampleSources(): string[] {
  return readdirSync(samplesFolder).filter((name) => name.endsWith('.ts') && name !== bindingsFile);
}

/** Rejects with the compiler's messages. */
export async function buildModule(source: string): Promise<Buffer> {
  let module = Buffer.alloc(0);
  let messages = '';
  const { error } = await asc.main([source, '--baseDir', samplesFolder, '--optimize', '--outFile', 'module.wasm'], {
    stderr: { write: (text) => void (messages += text) },
    writeFile: (_name, contents) => void (module = Buffer.from(contents)),
  });
  if (error !== null) throw new Error(`${source}: ${error.message}\n${messages}`);
  return module;
}

if (import.meta.main) {
  writeFileSync(path.join(samplesFolder, bindingsFile), bindingsText);
  for (const source of sampleSources()) {
    writeFileSync(path.join(samplesFolder, source.replace(/ts$/, 'wasm')), await buildModule(source));
  }
}
