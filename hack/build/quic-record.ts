// Reads `cargo metadata` from stdin, and records what the QUIC module was built from: the digests of its sources and of the
// module itself, its crates, and their licenses.

import { globSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { digestsOf, licensesOf } from './module-record.ts';

export const quicFolder = path.join(import.meta.dirname, '../../proxy/features/http3/quic');

interface Crate {
  readonly id: string;
  readonly name: string;
  readonly version: string;
  readonly license: string | null;
  /** Null for our own crate. */
  readonly source: string | null;
  readonly manifest_path: string;
  readonly targets: readonly { readonly kind: readonly string[] }[];
}

interface Metadata {
  readonly packages: readonly Crate[];
  readonly resolve: {
    readonly root: string;
    readonly nodes: readonly {
      readonly id: string;
      readonly deps: readonly {
        readonly pkg: string;
        readonly dep_kinds: readonly { readonly kind: string | null }[];
      }[];
    }[];
  };
}

export function quicDigests(): { sources: string; module: string } {
  const sources = globSync(['**/*.rs', '**/Cargo.{toml,lock}', '*.patch'], { cwd: quicFolder }).toSorted();
  return digestsOf(quicFolder, [...sources, '../../../../hack/build/quic.sh'], 'quic.wasm');
}

/** Macros and build tools leave no code in the module. */
function linkedCrates({ packages, resolve }: Metadata): Crate[] {
  const libraries = packages.filter(({ targets }) => !targets.some(({ kind }) => kind.includes('proc-macro')));
  const linked = new Set([resolve.root]);
  for (const id of linked) {
    if (!libraries.some((crate) => crate.id === id)) continue;
    for (const { pkg, dep_kinds: kinds } of resolve.nodes.find((node) => node.id === id)?.deps ?? []) {
      if (kinds.some(({ kind }) => kind === null)) linked.add(pkg);
    }
  }
  return libraries.filter(({ id, source }) => linked.has(id) && source !== null);
}

if (import.meta.main) {
  const linked = linkedCrates(JSON.parse(readFileSync(0, 'utf8')) as Metadata);
  const crates = linked.map(({ name, version, license }) => ({ name, version, license }));
  writeFileSync(path.join(quicFolder, 'build.json'), `${JSON.stringify({ ...quicDigests(), crates }, null, 2)}\n`);
  const libraries = linked.map((crate) => ({ ...crate, folder: path.dirname(crate.manifest_path) }));
  writeFileSync(path.join(quicFolder, 'LICENSES.txt'), licensesOf(libraries, 'Rust'));
}
