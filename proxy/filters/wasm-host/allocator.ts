// Allocates the values that the gateway returns to a module, normally with the module's `wasm_alloc`.
//
// In the Rust SDK of Easegress (0.1.0), that function frees the memory before it returns the address. Writing there
// corrupts the free list, and the module traps sooner or later. That SDK copies each value immediately and never calls
// `wasm_free`, so its modules get all values in one region that is unknown to their allocator.

import type { Memory } from '#proxy/toolkit/wasm/engine.ts';
import { pageBytes } from '#proxy/toolkit/wasm/fuel.ts';

type Allocate = (size: number) => number;

interface Exports {
  readonly memory: Memory;
  readonly wasm_alloc: Allocate;
}

/** The SDK exports all of its functions. */
const exportsOfRustSdk = ['get_unix_time_in_ms', 'add_tag', 'resp_get_all_header'];

export function allocatorOf(exports: Exports): Allocate {
  const { memory, wasm_alloc: allocate } = exports;
  if (!exportsOfRustSdk.every((name) => name in exports)) return allocate;
  const addresses = [allocate(64), allocate(64), allocate(64)];
  return new Set(addresses).size < addresses.length ? onePlace(memory) : allocate;
}

function onePlace(memory: Memory): Allocate {
  let address = 0;
  let pages = 0;
  return (size) => {
    if (size > pages * pageBytes) {
      pages = Math.max(pages * 2, Math.ceil(size / pageBytes));
      address = memory.grow(pages) * pageBytes;
    }
    return address;
  };
}
