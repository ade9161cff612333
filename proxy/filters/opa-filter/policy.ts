// Evaluates a compiled policy with `@open-policy-agent/opa-wasm`, which is loaded on first use. The module may come from a
// tenant, so its steps and its memory are limited.

import type { LoadedPolicy } from '@open-policy-agent/opa-wasm';
import { fuelName, ModuleError, withFuel } from '#proxy/wasm/fuel.ts';
import { BundleError, readBundle } from './bundle.ts';
import { hostFunctions } from './functions.ts';

const entrypoint = 'http/allow';
/** In pages of 64 KiB. The library starts with five. */
const memory = { initial: 5, maximum: 1024 };
/** Steps of a decision: a small policy takes a thousand, and five million take some 50 ms. */
const fuel = 5_000_000;
/** More for each byte that the policy has to read. */
const fuelPerByte = 20;
/** Functions of Rego that WebAssembly lacks and the library has. Its `regex.split` can take forever on some texts. */
const offered: ReadonlySet<string> = new Set([
  'json.is_valid',
  'sprintf',
  'yaml.is_valid',
  'yaml.marshal',
  'yaml.unmarshal',
  ...Object.keys(hostFunctions),
]);

/** What `data.http.allow` is for that input; undefined when the policy does not define it. Throws when it fails. */
export type Policy = (input: object) => unknown;

/** Rejects with a BundleError when the bundle is not a usable policy. */
export async function loadPolicy(bytes: Buffer): Promise<Policy> {
  const { module, data } = readBundle(bytes);
  // The name of an export. Without it the library would complain on the console.
  if (!module.includes('opa_wasm_abi_version')) {
    throw new BundleError('the WebAssembly module is not an OPA policy; build one with `opa build -t wasm`');
  }
  // The types of the library lack its default export.
  const { default: library } = (await import('@open-policy-agent/opa-wasm')) as unknown as {
    readonly default: Library;
  };
  const encoder = new TextEncoder();
  try {
    const compiled = await engine.compile(withFuel(module, fuel));
    for (const name of functionsOf(compiled)) {
      if (!offered.has(name))
        throw new BundleError(`the policy uses \`${name}\`, which is not supported; rewrite the rule without it`);
    }
    const open = (): LoadedPolicy => {
      const opened = library.loadPolicySync(compiled, { ...memory }, hostFunctions);
      if (data !== null) {
        fill(opened, data.length);
        opened.setData(new Uint8Array(data).buffer);
      }
      return opened;
    };
    let policy: LoadedPolicy | null = open();
    const known = Object.keys(policy.entrypoints as object);
    if (!known.includes(entrypoint)) {
      throw new BundleError(
        `the policy is compiled for ${known.join(', ')}; build it with \`-e ${entrypoint}\`, for package \`http\``,
      );
    }
    return (input) => {
      const text = encoder.encode(JSON.stringify(input));
      const asked = policy ?? open();
      // After a failure the memory of the instance is undefined, so it is replaced.
      policy = null;
      fill(asked, text.length);
      const answers = asked.evaluate(text.buffer, entrypoint) as readonly { readonly result: unknown }[];
      policy = asked;
      return answers[0]?.result;
    };
  } catch (error) {
    if (error instanceof BundleError) throw error;
    const reason = error instanceof ModuleError ? error.message : `the policy cannot be loaded: ${reasonOf(error)}`;
    throw new BundleError(reason, { cause: error });
  }
}

/** The parts of WebAssembly that are used here, which Node's types lack. */
interface Engine {
  compile(module: Uint8Array): Promise<Module>;
  readonly Instance: new (module: Module, imports: object) => { readonly exports: Exports };
  readonly Memory: new (descriptor: typeof memory) => { readonly buffer: ArrayBuffer };
}
type Library = typeof import('@open-policy-agent/opa-wasm');
type Module = Parameters<Library['loadPolicySync']>[0];
type Exports = Readonly<Record<string, (...args: number[]) => number>>;

const engine = (globalThis as unknown as { readonly WebAssembly: Engine }).WebAssembly;

function fill({ wasmInstance }: LoadedPolicy, bytes: number): void {
  const { exports } = wasmInstance as unknown as { readonly exports: Record<string, { value: number }> };
  (exports[fuelName] as { value: number }).value = fuel + fuelPerByte * bytes;
}

/** Names of the functions that the policy expects from its host. */
function functionsOf(module: Module): string[] {
  const ownMemory = new engine.Memory(memory);
  const missing = (): never => {
    throw new Error('it calls a host function during initialization');
  };
  const names = ['opa_abort', 'opa_println', ...[0, 1, 2, 3, 4].map((count) => `opa_builtin${count}`)];
  const env = { memory: ownMemory, ...Object.fromEntries(names.map((name) => [name, missing])) };
  const { exports } = new engine.Instance(module, { env });
  const start = exports['opa_json_dump']?.(exports['builtins']?.() ?? 0) ?? 0;
  const bytes = Buffer.from(ownMemory.buffer);
  return Object.keys(JSON.parse(bytes.toString('utf8', start, bytes.indexOf(0, start))) as object);
}

/** The library also throws texts and plain objects. */
export function reasonOf(error: unknown): string {
  if (typeof error === 'string') return error;
  const { message } = (error ?? {}) as { readonly message?: unknown };
  if (message === 'unreachable') return 'it took too many steps or too much memory';
  return typeof message === 'string' ? message : 'unknown error';
}
