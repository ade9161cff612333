import { readFileSync } from 'node:fs';
import path from 'node:path';
import { brotliDecompressSync } from 'node:zlib';
import { expect, it } from 'vitest';
import record from '#proxy/filters/waf/coraza/build.json' with { type: 'json' };
import { coreFiles } from '#proxy/filters/waf/rules/vocabulary.ts';
import { corazaDigests, corazaFolder } from './coraza-record.ts';

it("built the firewall's module from these sources; if not, run hack/build/coraza.sh", () => {
  expect(corazaDigests()).toEqual({ sources: record.sources, module: record.module });
});

it('embeds the rule files that the filter lists, and no path of the machine that built it', () => {
  const text = brotliDecompressSync(readFileSync(path.join(corazaFolder, 'coraza.wasm.br'))).toString('latin1');
  expect(new Set(text.match(/(?<=rules\/@owasp_crs_lts\/)REQUEST-[\w-]+\.conf/g))).toEqual(new Set(coreFiles));
  expect(text.includes('/pkg/mod/')).toBe(false);
});
