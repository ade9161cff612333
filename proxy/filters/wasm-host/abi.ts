// What a module of the Easegress ABI must export and may import, and the check of a module against its ABI. The operator runs
// the check too, so a wrong module is reported when it is applied.

import { gunzipSync } from 'node:zlib';
import { sha256Hex } from '#proxy/common/primitives/crypto/digest.ts';
import { nearest } from '#proxy/common/primitives/text/nearest.ts';
import { sizeText } from '#proxy/common/primitives/text/wording.ts';
import { ModuleError, Sections } from '#proxy/toolkit/wasm/binary.ts';
import { engine } from '#proxy/toolkit/wasm/engine.ts';
import { type External, type Outline, outlineOf } from '#proxy/toolkit/wasm/outline.ts';
import { isToolchainImport } from '#proxy/toolkit/wasm/toolchain-imports.ts';
import { pluginModule, pluginSignatures, versionExport } from './proxy-wasm/abi.ts';

export const maxModuleBytes = 16 * 1024 * 1024;
export const hostModule = 'easegress.';

const [gets, sets, looksUp, setsPair] = ['() -> i32', '(i32)', '(i32) -> i32', '(i32, i32)'];

export const hostSignatures = {
  host_req_get_real_ip: gets,
  host_req_get_scheme: gets,
  host_req_get_proto: gets,
  host_req_get_method: gets,
  host_req_set_method: sets,
  host_req_get_host: gets,
  host_req_set_host: sets,
  host_req_get_path: gets,
  host_req_get_escaped_path: gets,
  host_req_get_normalized_path: gets,
  host_req_get_sent_target: gets,
  host_req_set_path: sets,
  host_req_get_query: gets,
  host_req_set_query: sets,
  host_req_get_fragment: gets,
  host_req_get_header: looksUp,
  host_req_get_all_header: gets,
  host_req_set_header: setsPair,
  host_req_set_all_header: sets,
  host_req_add_header: setsPair,
  host_req_del_header: sets,
  host_req_get_cookie: looksUp,
  host_req_get_all_cookie: gets,
  host_req_add_cookie: sets,
  // Some versions of the AssemblyScript SDK import host_resp_set_cookie under this name.
  host_req_set_cookie: sets,
  host_req_get_body: gets,
  host_req_set_body: sets,
  host_resp_get_status_code: gets,
  host_resp_set_status_code: sets,
  host_resp_get_header: looksUp,
  host_resp_get_all_header: gets,
  host_resp_set_header: setsPair,
  host_resp_set_all_header: sets,
  host_resp_add_header: setsPair,
  host_resp_del_header: sets,
  host_resp_set_cookie: sets,
  host_resp_get_body: gets,
  host_resp_set_body: sets,
  host_cluster_get_binary: looksUp,
  host_cluster_put_binary: setsPair,
  host_cluster_get_string: looksUp,
  host_cluster_put_string: setsPair,
  host_cluster_get_integer: '(i32) -> i64',
  host_cluster_put_integer: '(i32, i64)',
  host_cluster_add_integer: '(i32, i64) -> i64',
  host_cluster_get_float: '(i32) -> f64',
  host_cluster_put_float: '(i32, f64)',
  host_cluster_add_float: '(i32, f64) -> f64',
  host_cluster_count_key: looksUp,
  host_add_tag: sets,
  host_log: setsPair,
  host_get_unix_time_in_ms: '() -> i64',
  host_rand: '() -> f64',
} as const;
export type HostName = keyof typeof hostSignatures;

const requiredExports = { memory: 'memory', wasm_run: gets, wasm_alloc: looksUp, wasm_free: sets };
const allExports: Readonly<Record<string, string>> = { ...requiredExports, wasm_init: sets, _initialize: '()' };

export interface CheckedModule {
  readonly binary: Uint8Array;
  readonly outline: Outline;
  /** True if the module uses the proxy-wasm ABI, false if it uses that of Easegress. */
  readonly isPlugin: boolean;
}

/** `stored` is a module: raw, gzipped or in base64. `digest` is its digest, or empty. Throws ModuleError. */
export function checkModule(stored: Buffer, digest = ''): CheckedModule {
  if (digest !== '' && sha256Hex(stored) !== hexOf(digest)) {
    const found = `the module has the digest sha256:${sha256Hex(stored)}, but \`digest\` is sha256:${hexOf(digest)}`;
    throw new ModuleError(`${found}; check that it is the module you meant, then correct \`code\` or \`digest\``);
  }
  const binary = unpacked(stored);
  if (!engine.validate(binary)) throw new ModuleError('the module is damaged or incomplete; build or copy it again');
  const outline = outlineOf(new Sections(binary));
  const isPlugin = outline.exports.some(({ name }) => name.startsWith(versionExport));
  (isPlugin ? checkPluginExports : checkExports)(outline.exports);
  const [module, signatures] = isPlugin ? [pluginModule, pluginSignatures] : [hostModule, hostSignatures];
  for (const one of outline.imports) checkImport(one, module, signatures);
  return { binary, outline, isPlugin };
}

export function hexOf(digest: string): string {
  return digest.slice(-64).toLowerCase();
}

/** Whether the text is a base64-encoded module or gzip file. */
export function isEncodedModule(text: string): boolean {
  return /^\s*(?:AGFzbQ|H4sI)/.test(text);
}

function unpacked(stored: Buffer): Buffer {
  let bytes = isEncodedModule(stored.toString('latin1', 0, 64)) ? Buffer.from(stored.toString(), 'base64') : stored;
  if (bytes[0] === 0x1f && bytes[1] === 0x8b) {
    try {
      bytes = gunzipSync(bytes, { maxOutputLength: maxModuleBytes });
    } catch (error) {
      throw new ModuleError(`the gzip data is damaged or has more than ${sizeText(maxModuleBytes)}`, {
        cause: error,
      });
    }
  }
  if (bytes.toString('latin1', 0, 4) !== '\0asm') {
    throw new ModuleError('it is not a WebAssembly module; use the .wasm file that the compiler wrote');
  }
  if (bytes[4] !== 1)
    throw new ModuleError('it is not a core module; build it for wasm32-wasip1 or wasm32-unknown-unknown');
  return bytes;
}

function checkPluginExports(exports: readonly External[]): void {
  const has = (...names: string[]): boolean => exports.some(({ name }) => names.includes(name));
  if (!has(`${versionExport}0_2_0`, `${versionExport}0_2_1`)) {
    throw new ModuleError('the module needs a version of proxy-wasm other than 0.2; build it with a current SDK');
  }
  if (!has('memory') || !has('proxy_on_memory_allocate', 'malloc')) {
    throw new ModuleError('the module does not export `memory` and `proxy_on_memory_allocate`; build it with an SDK');
  }
}

function checkExports(exports: readonly External[]): void {
  const names = new Set(exports.map(({ name }) => name));
  const missing = Object.keys(requiredExports).filter((name) => !names.has(name));
  if (missing.length > 0) {
    const list = missing.map((name) => `\`${name}\``).join(', ');
    throw new ModuleError(`the module does not export ${list}; add the exports, as \`easegress new wasm NAME\` shows`);
  }
  for (const { name, type } of exports) {
    if (Object.hasOwn(allExports, name) && type !== allExports[name]) {
      throw new ModuleError(`the export \`${name}\` is ${type.slice(0, 80)}; declare it as ${allExports[name]}`);
    }
  }
}

function checkImport({ name, type }: External, module: string, signatures: Readonly<Record<string, string>>): void {
  if (isToolchainImport(name) && type.startsWith('(')) return;
  const own = name.startsWith(module) ? name.slice(module.length) : '';
  const imported = `the module imports ${JSON.stringify(name.slice(0, 80))}`;
  if (!Object.hasOwn(signatures, own)) {
    if (module === pluginModule)
      throw new ModuleError(`${imported}, which the gateway lacks; build it without that call`);
    const known = Object.keys(signatures).map((one) => module + one);
    const near = nearest(name, known);
    const remedy =
      near === null ? 'it can import functions of `easegress` and of WASI preview 1' : `did you mean \`${near}\`?`;
    throw new ModuleError(`${imported}, which does not exist; ${remedy}`);
  }
  if (type !== signatures[own])
    throw new ModuleError(`the import \`${own}\` is ${type.slice(0, 80)}; declare it as ${signatures[own]}`);
}
