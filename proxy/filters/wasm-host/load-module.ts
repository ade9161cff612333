// Turns the bytes of a module into compiled code with limits. Filters of one tenant share the code of equal modules for as long
// as one of them uses it.

import { sha256Hex } from '#proxy/common/primitives/crypto/digest.ts';
import { engine, type Module } from '#proxy/toolkit/wasm/engine.ts';
import { pageBytes, withLimits } from '#proxy/toolkit/wasm/fuel.ts';
import { checkModule, hexOf } from './abi.ts';

export interface LoadedModule {
  readonly module: Module;
  /** Each as `module.name`. */
  readonly imports: readonly string[];
  readonly isPlugin: boolean;
}

export interface ModuleUse {
  /** A digest alone must not give a tenant access to another tenant's module. */
  readonly tenant: string;
  readonly maxMemoryMiB: number;
  readonly digest?: string | undefined;
}

const loaded = new Map<string, WeakRef<LoadedModule>>();

/** Looks up a loaded module. Undefined if this thread does not have the module with that digest. */
export function loadedModule(use: ModuleUse): LoadedModule | undefined {
  return loaded.get(keyOf(use, hexOf(use.digest ?? '')))?.deref();
}

/** Rejects with a ModuleError if the module cannot be used. */
export async function loadModule(stored: Buffer, use: ModuleUse): Promise<LoadedModule> {
  const hex = sha256Hex(stored);
  const known = loaded.get(keyOf(use, hex))?.deref();
  if (known !== undefined && hexOf(use.digest || hex) === hex) return known;
  const { binary, outline, isPlugin } = checkModule(stored, use.digest);
  const module = await engine.compile(withLimits(binary, (use.maxMemoryMiB * 2 ** 20) / pageBytes));
  const made = { module, isPlugin, imports: outline.imports.map(({ name }) => name) };
  for (const [key, reference] of loaded) if (reference.deref() === undefined) loaded.delete(key);
  loaded.set(keyOf(use, hex), new WeakRef(made));
  return made;
}

function keyOf({ tenant, maxMemoryMiB }: ModuleUse, hex: string): string {
  return `${hex} ${maxMemoryMiB} ${tenant}`;
}
