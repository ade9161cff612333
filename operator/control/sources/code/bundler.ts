// Bundles a function or a filter with what it imports, into the form of contract/bundled-code.ts. Every file passes through
// `load`, which keeps imports inside the folder. esbuild runs in a child process, which ends when it is not needed.

import { realpath } from 'node:fs/promises';
import { builtinModules, isBuiltin } from 'node:module';
import path from 'node:path';
import { gzipSync } from 'node:zlib';
import { build, type BuildFailure, type BuildOptions, type Metafile, type OnLoadResult, stop } from 'esbuild-wasm';
import { maxBundleBytes, maxUnpackedBytes, sourceMapMark } from '#proxy/common/contract/bundled-code.ts';
import { messageOf } from '#proxy/common/primitives/errors.ts';
import { tryFileText } from '#proxy/common/primitives/text/file-text.ts';
import { sizeText } from '#proxy/common/primitives/text/wording.ts';
import { isInside, readInside, signatureOf } from '../manifest-folder.ts';
import { readTsconfigs, type Tsconfigs } from './tsconfigs.ts';
import { importsHttp, keepOtherPackages, requiresHttp } from './http-imports.ts';

/** A function has no files, but many packages compute a path while they load. */
const ownPlace = {
  __dirname: '"/"',
  __filename: '"/function.js"',
  'import.meta.dirname': '"/"',
  'import.meta.filename': '"/function.js"',
  'import.meta.url': '"file:///function.js"',
};

const targets = {
  // Builds for browsers use `fetch` instead of `node:http`, which functions lack.
  function: { conditions: ['browser'], define: ownPlace },
  filter: { external: ['easegress/filter'] },
  // Node loads the packages, so they can have native code and files of their own.
  'local filter': { packages: 'external' },
} satisfies Record<string, BuildOptions>;

/**
 * Also replaces files as the `browser` field of their package says, which axios needs. Such files may expect a `window`,
 * so this is only for a function that could not load otherwise.
 */
const withBrowserFiles: BuildOptions = {
  platform: 'browser',
  conditions: ['node'],
  external: ['node:*', ...builtinModules],
  // esbuild would replace it by a constant.
  define: { ...ownPlace, 'process.env.NODE_ENV': 'process.env.NODE_ENV' },
};

export type BundleTarget = keyof typeof targets;

export interface Bundled {
  /** Signatures by absolute path. The result holds until one of them changes. */
  readonly inputs: ReadonlyMap<string, string>;
  /** The bundle, or the first error with its file and line. */
  readonly result: Buffer | string;
  /** The code relies on where its files are, or imports from outside the folder. */
  readonly needsItsPlace: boolean;
}

const idleMs = 120_000;
const maxMs = 120_000;
let turn: Promise<unknown> = Promise.resolve();
let timer: NodeJS.Timeout | undefined;

// The child process of esbuild should end when its input closes, but it sometimes hangs. It would then hold our stderr
// open, and a program that reads our stderr through a pipe would wait forever.
process.once('exit', () => void stop());

export function bundle(root: string, entry: string, target: BundleTarget): Promise<Bundled> {
  const bundled = turn.then(() => new Build(root, entry, target).run());
  turn = bundled;
  return bundled;
}

/** Keeps a package's lines out of the source map, where they would add half to the size. esbuild ignores an empty map. */
const withoutMappings = sourceMapMark + btoa('{"version":3,"sources":["package"],"mappings":"AAAA"}');

class Build {
  private readonly root: string;
  private readonly entry: string;
  private readonly folder: string;
  private readonly target: BundleTarget;
  private readonly inputs = new Map<string, string>();
  /** Files that affect how imports resolve, and the folders (`/.`) where a missing import could appear. */
  private readonly searched = new Map<string, string>();
  private readonly tsconfigs: Tsconfigs = new Map();
  /** Where the `node_modules` of the searched folders lead. */
  private readonly packages = new Set<string>();
  /** Folder searches run one at a time, because each skips the folders that another has started on. */
  private searching = Promise.resolve();
  private needsItsPlace = false;
  private usesBrowserFiles = false;

  constructor(root: string, entry: string, target: BundleTarget) {
    this.root = root;
    this.entry = entry;
    this.folder = path.dirname(entry);
    this.target = target;
  }

  async run(): Promise<Bundled> {
    const late = Promise.withResolvers<string>();
    clearTimeout(timer);
    timer = setTimeout(() => {
      late.resolve(`bundling took over ${maxMs / 1000} s; import fewer packages`);
      void stop();
    }, maxMs);
    const result = await Promise.race([this.build().catch((error: unknown) => this.explain(error)), late.promise]);
    clearTimeout(timer);
    timer = setTimeout(() => void stop(), idleMs).unref();
    const searched = [...this.searched].filter(([file]) => typeof result === 'string' || !file.endsWith('/.'));
    for (const [file, { signature }] of this.tsconfigs) searched.push([file, signature]);
    return { inputs: new Map([...searched, ...this.inputs]), result, needsItsPlace: this.needsItsPlace };
  }

  private pass({ plugins = [], ...options }: BuildOptions = {}) {
    this.usesBrowserFiles = options.platform === 'browser';
    return build({
      ...targets[this.target],
      absWorkingDir: this.folder,
      entryPoints: [this.entry],
      bundle: true,
      platform: 'node',
      ...options,
      keepNames: true,
      format: 'esm',
      target: 'node26',
      sourcemap: 'inline',
      sourcesContent: false,
      metafile: true,
      write: false,
      logLevel: 'silent',
      plugins: [
        ...plugins,
        { name: 'folder', setup: (on) => on.onLoad({ filter: /^\// }, (file) => this.load(file.path)) },
      ],
    });
  }

  /** Rebuilds with more and more of the packages' browser versions, until the bundle needs no HTTP module of Node. */
  private async withoutHttp() {
    let built = await this.pass();
    if (importsHttp(built.metafile)) built = await this.pass({ ...withBrowserFiles, mainFields: ['main', 'module'] });
    if (!importsHttp(built.metafile) && !requiresHttp(built.outputFiles[0]?.text ?? '')) return built;
    // The AWS SDK has browser files only among its ES modules. If this fails, loading the function names the package.
    const plugins = [keepOtherPackages(built.metafile, this.folder)];
    return this.pass({ ...withBrowserFiles, conditions: ['module', 'node'], plugins }).catch(() => built);
  }

  private async build(): Promise<Buffer | string> {
    await this.search(this.root);
    const { outputFiles, metafile } = await (this.target === 'function' ? this.withoutHttp() : this.pass());
    this.needsItsPlace ||= this.target === 'local filter' && this.importsOtherPackages(metafile);
    const name = path.basename(this.entry);
    if (!Object.values(metafile.outputs).some(({ exports }) => exports.includes('default'))) {
      return `${name} has no default export; add \`export default\` before the ${this.target === 'function' ? 'handler or the app' : 'filter'}`;
    }
    const code = outputFiles[0]?.contents ?? '';
    const packed = gzipSync(code);
    if (this.target === 'local filter' || (packed.length <= maxBundleBytes && code.length <= maxUnpackedBytes))
      return packed;
    const limits = `${sizeText(maxUnpackedBytes)} and ${sizeText(maxBundleBytes)}`;
    return `${name} has ${code.length} bytes with its imports, and ${packed.length} compressed; expected at most ${limits}; import less`;
  }

  private async load(file: string): Promise<OnLoadResult> {
    const name = path.relative(this.folder, file);
    const within = [this.root, ...this.packages].find((folder) => isInside(folder, file));
    this.needsItsPlace ||= within === undefined || file.endsWith('.node');
    if (within === undefined) {
      return { errors: [{ text: `${name} is not in the folder of manifests; move it there, or install it there` }] };
    }
    const isOwn = !name.split(path.sep).includes('node_modules');
    if (isOwn) await (this.searching = this.searching.then(() => this.search(path.dirname(file))));
    const { signature, contents } = await readInside(within, path.relative(within, file));
    this.inputs.set(file, signature);
    // esbuild also asks for a file that a `browser` field sets to `false`, by its unresolved path.
    if (contents === null && !isOwn && this.usesBrowserFiles) return { contents: '' };
    if (!Buffer.isBuffer(contents)) return { errors: [{ text: `${name}: ${contents?.message ?? 'it is gone'}` }] };
    if (!/\.(?:[cm]?[jt]sx?|json|txt)$/.test(file)) return { contents, loader: 'default' };
    const text = tryFileText(contents, name);
    if (typeof text !== 'string') {
      // Users cannot correct a package, and esbuild reads its bytes as Node would.
      return isOwn ? { errors: [{ text: text.message }] } : { contents, loader: 'default' };
    }
    if (this.target === 'local filter' && path.dirname(file) !== this.folder) {
      this.needsItsPlace ||= /\bimport(?:\.meta|\()|\brequire\b|__dirname|__filename/.test(text);
    }
    return { contents: isOwn || /\.(?:json|txt)$/.test(file) ? text : text + withoutMappings, loader: 'default' };
  }

  /** The signature of a folder changes with its entries. npm writes its hidden lockfile last. */
  private async search(from: string): Promise<void> {
    for (let at = from; isInside(this.root, at) && !this.searched.has(`${at}/.`); at = path.dirname(at)) {
      for (const name of ['.', 'package.json', 'node_modules', 'node_modules/.package-lock.json'])
        this.searched.set(`${at}/${name}`, await signatureOf(`${at}/${name}`));
      this.packages.add(await realpath(`${at}/node_modules`).catch(() => this.root));
    }
    await readTsconfigs(this.root, from, this.tsconfigs);
  }

  /** Node looks for all packages of a bundle from its entry, where those of another project are not found. */
  private importsOtherPackages({ inputs }: Metafile): boolean {
    return Object.entries(inputs).some(
      ([file, { imports }]) =>
        this.projectOf(path.resolve(this.folder, file, '..')) !== this.projectOf(this.folder) &&
        imports.some((one) => one.external && !isBuiltin(one.path) && !/^[.<]|^easegress\/filter$/.test(one.path)),
    );
  }

  /** The nearest searched folder that has packages of its own. */
  private projectOf(at: string): string {
    const isProject = Boolean(this.searched.get(`${at}/package.json`) || this.searched.get(`${at}/node_modules`));
    return isProject || at.length <= this.root.length ? at : this.projectOf(path.dirname(at));
  }

  private async explain(error: unknown): Promise<string> {
    const [first] = (error as Partial<BuildFailure>).errors ?? [];
    if (first === undefined) {
      await stop();
      this.needsItsPlace = true;
      return `the bundler failed (${messageOf(error)}); check that \`node\` is in the PATH, and save the file again`;
    }
    const { text, location } = first;
    if (location === null) return text;
    const problem = `${location.file}:${location.line}: ${text.slice(0, 300)}`;
    const missing = /^Could not resolve "(.*)"/.exec(text)?.[1];
    if (missing === undefined) return problem;
    if (!missing.startsWith('.')) {
      // esbuild silently ignores a configuration in UTF-16, and with it the `paths`.
      const ignored = [...this.tsconfigs].find(([, { bytes }]) => bytes.includes(0))?.[0];
      if (ignored !== undefined) return `${problem}; save ${path.relative(this.folder, ignored)} as UTF-8`;
      return `${problem}; install it in the folder with \`npm install\``;
    }
    const wanted = path.resolve(this.folder, path.dirname(location.file), missing);
    await this.search(wanted);
    return `${problem}; create the file or correct the path`;
  }
}
